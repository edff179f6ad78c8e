"""Run a kubeconfig's exec plugin, and cache its token.

The Python client's runner has no timeout, hides failures and ignores a 401. The protocol is at
https://kubernetes.io/docs/reference/access-authn-authz/authentication/#client-go-credential-plugins.
"""

import base64
import errno
import json
import os
import re
import signal
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from pathlib import Path
from typing import Any, Final

from deployments.clients.cluster import ClusterRejected, ClusterUnavailable

TIMEOUT_SECONDS: Final = 20
RENEWAL_MARGIN: Final = timedelta(minutes=1)
_NEVER: Final = datetime.max.replace(tzinfo=UTC)
_MAX_DETAIL_LENGTH: Final = 500
_MAX_LINK_DEPTH: Final = 3
_SECRET_NAME: Final = re.compile(r"(secret|password|token|key)$", re.IGNORECASE)
_SECRET_TEXT: Final = re.compile(
    r"eyJ[\w.-]+|[\w+=~-]{32,}|Bearer\s+\S+|(?<=://)[^/\s]+(?=@)"
    r"|(?i:secret|password|token|key|signature)(?:=|\": ?)\S+"
)
"""JWTs, long opaque values, and values that are labeled as credentials."""


class CredentialPlugin:
    """An exec plugin. It is also the client's ``refresh_api_key_hook``.

    Its methods raise ``ClusterRejected`` if the plugin is not installed. Any other failure is a
    ``ClusterUnavailable``, because plugins call a token service.
    """

    def __init__(self, spec: dict[str, Any], cluster: dict[str, Any], kubeconfig: Path) -> None:
        self._command = [str(part) for part in (spec["command"], *(spec.get("args") or ()))]
        self._kubeconfig = kubeconfig
        request: dict[str, Any] = {"interactive": False}
        if spec.get("provideClusterInfo"):
            extensions = {e["name"]: e["extension"] for e in cluster.get("extensions") or ()}
            config = extensions.get("client.authentication.k8s.io/exec")
            request["cluster"] = {**cluster, "config": config}
        info = {"apiVersion": spec["apiVersion"], "kind": "ExecCredential", "spec": request}
        self._variables = {entry["name"]: str(entry["value"]) for entry in spec.get("env") or ()}
        self._variables["KUBERNETES_EXEC_INFO"] = json.dumps(info)
        self._lock = threading.Lock()
        self._authorization = ""
        self._expires_at = _NEVER

    def __call__(self, configuration: Any) -> None:
        """Give the client a token that is not about to expire."""
        with self._lock:
            if self._expires_at - datetime.now(UTC) <= RENEWAL_MARGIN:
                self.fetch_credentials()
            configuration.api_key["BearerToken"] = self._authorization

    def replace_token(self, rejected: str) -> bool:
        """Renew the token that got a 401, unless another thread has. Return whether it changed."""
        with self._lock:
            if self._authorization == rejected:
                self.fetch_credentials()
            return self._authorization != rejected

    def fetch_credentials(self) -> dict[str, str]:
        """Run the plugin, and return its credentials as the fields of a kubeconfig's user."""
        output = self._run()
        with suppress(AttributeError, KeyError, TypeError, ValueError):
            status = json.loads(output)["status"]
            if not (token := status.get("token")):
                return {
                    "client-certificate-data": _encode(status["clientCertificateData"]),
                    "client-key-data": _encode(status["clientKeyData"]),
                }
            expiry = status.get("expirationTimestamp")
            self._expires_at = datetime.fromisoformat(expiry).astimezone(UTC) if expiry else _NEVER
            self._authorization = f"Bearer {token}"
            return {"token": token}
        raise self._build_error("returned no valid ExecCredential.")

    def _run(self) -> bytes:
        variables = os.environ | self._variables
        try:
            with (
                _provide_home(variables.get("HOME", "")) as home,
                subprocess.Popen(  # noqa: S603 -- from a mounted kubeconfig
                    self._command,
                    cwd=self._kubeconfig.parent,
                    env=variables | {"HOME": home},
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                    start_new_session=True,
                ) as process,
            ):
                try:
                    output, errors = process.communicate(timeout=TIMEOUT_SECONDS)
                except BaseException:  # also a task's time limit
                    with suppress(OSError):
                        os.killpg(process.pid, signal.SIGKILL)
                    raise
        except subprocess.TimeoutExpired:
            raise self._build_error(f"did not finish within {TIMEOUT_SECONDS} seconds.") from None
        except OSError as error:
            if error.filename != self._command[0] or error.errno == errno.ENOMEM:
                raise self._build_error(f"could not be started: {error.strerror}.") from error
            raise ClusterRejected(
                f"The kubeconfig {self._kubeconfig.name} needs the credential plugin "
                f"{self._command[0]}, which is not installed ({error.strerror}). Add it to the "
                "image of the worker and watcher, or use a service account token."
            ) from error
        if process.returncode:
            detail = self._redact(errors.decode(errors="replace"), variables) or "no error message"
            raise self._build_error(f"failed with exit code {process.returncode}: {detail}")
        return output

    def _redact(self, text: str, variables: dict[str, str]) -> str:
        """Remove the secrets that the plugin was given and anything like a token, and shorten it."""
        named = list(variables.items())
        for argument, following in pairwise([*self._command, ""]):
            if argument.startswith("-"):
                name, _, value = argument.partition("=")
                named.append((name, value or following))
        secrets = {value for name, value in named if _SECRET_NAME.search(name) and value}
        for secret in sorted(secrets, key=len, reverse=True):
            text = text.replace(secret, "[removed]")
        text = " ".join(_SECRET_TEXT.sub("[removed]", text).split())
        text, half = "".join(filter(str.isprintable, text)), _MAX_DETAIL_LENGTH // 2
        return text if len(text) <= _MAX_DETAIL_LENGTH else f"{text[:half]} … {text[-half:]}"

    def _build_error(self, problem: str) -> ClusterUnavailable:
        return ClusterUnavailable(
            f"The credential plugin {self._command[0]} of the kubeconfig {self._kubeconfig.name} "
            f"{problem}"
        )


def _encode(pem: str) -> str:
    return base64.b64encode(pem.encode()).decode()


@contextmanager
def _provide_home(home: str) -> Iterator[str]:
    """Yield a writable home directory. The AWS CLI fails without one (aws/aws-cli#9075).

    A missing or read-only one is replaced by a temporary one, with links to its configuration.
    """
    if os.access(home, os.W_OK):
        yield home
        return
    with tempfile.TemporaryDirectory(prefix="gatehouse-plugin-") as private:
        for entry in Path(home).glob(".*") if home else ():
            _link(entry, Path(private, entry.name), _MAX_LINK_DEPTH)
        yield private


def _link(source: Path, target: Path, depth: int) -> None:
    """Link to a file or writable directory. Recreate a read-only directory, to allow new files."""
    with suppress(PermissionError):
        if depth and source.is_dir() and not os.access(source, os.W_OK):
            target.mkdir()
            for entry in source.iterdir():
                _link(entry, target / entry.name, depth - 1)
        else:
            target.symlink_to(source)
