"""Run etcd, the API server, the controller manager and the scheduler on loopback.

Option reference: https://kubernetes.io/docs/reference/command-line-tools-reference/ and
https://etcd.io/docs/v3.4/op-guide/configuration/
"""

import json
import os
import secrets
import ssl
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import httpx
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from devkit.control_plane.binaries import API_SERVER, CONTROLLER_MANAGER, ETCD, SCHEDULER
from devkit.control_plane.startup import STARTUP_TIMEOUT_SECONDS, StartupError
from devkit.launcher.ports import free_port

_STOP_SECONDS: Final = 3.0
"""Shutdown timeout. The API server would otherwise wait for open watches to end."""
_NODE_GRACE_PERIOD: Final = "10000h"
"""Node grace period. The simulated node sends only one heartbeat."""

_ENVIRONMENT: Final = {"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL": "1s"}
"""The API server's caches need progress notifications.

etcd before 3.4.31 cannot send them on request.
"""


@dataclass
class ControlPlane:
    """The control plane processes, with disposable data in ``home``."""

    programs: dict[str, Path]
    home: Path
    port: int = field(default_factory=free_port)
    token: str = field(default_factory=lambda: secrets.token_urlsafe(32), repr=False)
    _etcd_url: str = field(default_factory=lambda: f"http://127.0.0.1:{free_port()}")
    _processes: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)

    @property
    def url(self) -> str:
        return f"https://127.0.0.1:{self.port}"

    @property
    def ca_certificate(self) -> Path:
        """The CA certificate, which the API server generates on its first start."""
        return self.home / "certificates" / "apiserver.crt"

    @property
    def kubeconfig(self) -> Path:
        """The path of a kubeconfig with cluster administrator credentials."""
        return self.home / "kubeconfig"

    @contextmanager
    def running(self) -> Iterator[ControlPlane]:
        """Start all processes and stop them on exit. Raise StartupError on failure."""
        with ExitStack() as stack:
            stack.callback(self._stop)
            self._write_credentials()
            self._write_egress_configuration()
            self._start(ETCD, *self._etcd_options())
            self._start(API_SERVER, *self._api_server_options())
            self._wait_until_ready()
            self._start(CONTROLLER_MANAGER, *self._controllers_options())
            self._start(SCHEDULER, *self._client_options())
            yield self

    def restart_api_server(self) -> None:
        """Restart the API server, as a control plane upgrade does."""
        self._stop_process(API_SERVER)
        self._start(API_SERVER, *self._api_server_options())
        self._wait_until_ready()

    def _write_credentials(self) -> None:
        key = ec.generate_private_key(ec.SECP256R1())
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())
        self._write_private_file("service-accounts.key", pem.decode())
        self._write_private_file("tokens.csv", f"{self.token},admin,admin,system:masters\n")
        self._write_private_file(
            self.kubeconfig.name,
            json.dumps(build_kubeconfig(self.url, self.ca_certificate, self.token)),
        )

    def _write_egress_configuration(self) -> None:
        """Make calls to webhooks and aggregated APIs fail at once, instead of leaving this machine.

        Pods are simulated, so their addresses are not theirs. Nothing listens on the socket.
        https://kubernetes.io/docs/tasks/extend-kubernetes/setup-konnectivity/
        """
        transport = {"uds": {"udsName": str(self.home / "no-network")}}
        connection = {"proxyProtocol": "HTTPConnect", "transport": transport}
        document = {
            "apiVersion": "apiserver.k8s.io/v1beta1",
            "kind": "EgressSelectorConfiguration",
            "egressSelections": [{"name": "cluster", "connection": connection}],
        }
        self._write_private_file("egress.json", json.dumps(document))

    def _write_private_file(self, name: str, text: str) -> None:
        path = self.home / name
        path.touch(mode=0o600)
        path.write_text(text, encoding="utf-8")

    def _etcd_options(self) -> list[str]:
        return [
            f"--data-dir={self.home / 'etcd'}",
            f"--listen-client-urls={self._etcd_url}",
            f"--advertise-client-urls={self._etcd_url}",
            "--listen-peer-urls=http://127.0.0.1:0",
            "--unsafe-no-fsync",
        ]

    def _api_server_options(self) -> list[str]:
        key = self.home / "service-accounts.key"
        return [
            f"--etcd-servers={self._etcd_url}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--secure-port={self.port}",
            f"--cert-dir={self.ca_certificate.parent}",
            f"--token-auth-file={self.home / 'tokens.csv'}",
            "--authorization-mode=RBAC",
            "--allow-privileged=true",
            "--service-account-issuer=https://kubernetes.default.svc",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-cluster-ip-range=10.0.0.0/24",
            f"--egress-selector-config-file={self.home / 'egress.json'}",
        ]

    def _client_options(self) -> list[str]:
        return [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]

    def _controllers_options(self) -> list[str]:
        return [
            *self._client_options(),
            f"--node-monitor-grace-period={_NODE_GRACE_PERIOD}",
            # Each test deletes a namespace, which takes one request per resource kind.
            "--kube-api-qps=1000",
            "--kube-api-burst=1000",
        ]

    def _start(self, name: str, *options: str) -> None:
        environment = {**os.environ, **_ENVIRONMENT}
        with self._log_path(name).open("ab") as log:
            self._processes[name] = subprocess.Popen(
                [self.programs[name], *options],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.home,
                env=environment,
                # Only the parent should receive Ctrl-C, so it can stop these in order.
                start_new_session=True,
            )

    def _log_path(self, name: str) -> Path:
        return self.home / f"{name}.log"

    def _wait_until_ready(self) -> None:
        deadline = time.monotonic() + STARTUP_TIMEOUT_SECONDS
        while not self._is_ready():
            for name, process in self._processes.items():
                if process.poll() is not None:
                    raise StartupError(f"{name} exited unexpectedly: {self._last_log_line(name)}")
            if time.monotonic() > deadline:
                raise StartupError(
                    f"{API_SERVER} did not become ready: {self._last_log_line(API_SERVER)}"
                )
            time.sleep(0.1)

    def _is_ready(self) -> bool:
        try:
            with self.client(timeout=5) as client:
                return client.get("/readyz").is_success
        except OSError, httpx.HTTPError:  # no certificate yet, or not listening yet
            return False

    def _last_log_line(self, name: str) -> str:
        lines = self._log_path(name).read_text("utf-8", "replace").splitlines()
        return lines[-1] if lines else "(no output)"

    def client(self, **options: Any) -> httpx.Client:
        """Return an HTTP client with cluster administrator credentials."""
        headers = {"Authorization": f"Bearer {self.token}"}
        ssl_context = ssl.create_default_context(cafile=self.ca_certificate)
        return httpx.Client(
            base_url=self.url, headers=headers, verify=ssl_context, trust_env=False, **options
        )

    def _stop(self) -> None:
        for name in reversed(list(self._processes)):
            self._stop_process(name)

    def _stop_process(self, name: str) -> None:
        process = self._processes.pop(name)
        process.terminate()
        try:
            process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def build_kubeconfig(server: str, authority: Path, token: str) -> dict[str, Any]:
    """Return a kubeconfig. It can be written as JSON, which is valid YAML."""
    name = "control-plane"
    return {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": name,
        "clusters": [
            {"name": name, "cluster": {"server": server, "certificate-authority": str(authority)}}
        ],
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "users": [{"name": name, "user": {"token": token}}],
    }
