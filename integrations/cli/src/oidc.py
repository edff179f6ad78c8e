"""OIDC identity tokens from CI systems."""

from __future__ import annotations

import json
import os
import time
from typing import TYPE_CHECKING

from integrations.cli.src.errors import (
    EXIT_FORBIDDEN,
    EXIT_UNKNOWN,
    UNEXPECTED_ERRORS,
    CommandError,
)
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run_process
from integrations.cli.src.transport import send_http_request

if TYPE_CHECKING:
    from collections.abc import Callable


IDENTITY_CLAIMS = (
    "repository_id", "repository_owner_id", "project_id", "namespace_id", "oidc.circleci.com/org-id",
    "oidc.circleci.com/project-id", "oidc.circleci.com/vcs-origin", "organization_id", "pipeline_id", "sub",
    "prj_id", "def_id", "rpo_ref",
)  # fmt: skip
"""The claims that identify a job, across all supported CI systems."""


def describe_identity(identity: str) -> str:
    """Describe the claims needed to trust this job, without revealing the token."""
    from base64 import urlsafe_b64decode

    try:
        claims = json.loads(urlsafe_b64decode(identity.split(".")[1] + "=="))
    except (ValueError, IndexError):
        return "unknown (the token cannot be decoded)"
    identifying = [f"{name} {claims[name]}" for name in IDENTITY_CLAIMS if claims.get(name)]
    return ", ".join([f"issuer {claims.get('iss')}", *identifying])


class IdentityTokenError(CommandError):
    """The CI system issued no token. Gatehouse is up, so this is no outage for ``--fail-open``."""

    def __init__(self, source: str, reason: str, *, is_refusal: bool = True) -> None:
        super().__init__(
            EXIT_FORBIDDEN if is_refusal else EXIT_UNKNOWN,
            f"Cannot get an identity token from {source}: {reason}.",
            {"code": "identity_not_issued"} if is_refusal else None,
        )
        self.is_outage = False


class IdentityProvider:
    """A CI system's way of providing identity tokens."""

    def __init__(self, job_key: str, token: Callable[[str], str]) -> None:
        self.job_key = job_key
        """A value that is unique to the job. Only its hash is written to disk."""
        self._fetch = token

    def get_token(self, audience: str) -> str:
        try:
            return self._fetch(audience)
        except UNEXPECTED_ERRORS as error:  # such as a variable that is not set
            raise IdentityTokenError("the CI system", f"{type(error).__name__}: {error}") from error


def detect_identity_provider() -> IdentityProvider | None:
    """Return the job's identity token provider, or None if OIDC is unavailable."""
    env = os.environ
    if id_token := env.get("GATEHOUSE_ID_TOKEN"):  # GitLab's id_tokens, Jenkins' withCredentials
        return IdentityProvider(id_token, lambda _: id_token)
    if path := env.get("GATEHOUSE_ID_TOKEN_FILE"):  # Kubernetes renews the file
        return IdentityProvider(path, lambda _: read_text(path).strip())
    fetchers = {
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": fetch_github_token,
        "CIRCLE_WORKFLOW_JOB_ID": fetch_circleci_token,
        "BUILDKITE_JOB_ID": fetch_buildkite_token,
        "SYSTEM_ACCESSTOKEN": fetch_azure_token,
    }
    return next(
        (
            IdentityProvider(env[name], fetcher)
            for name, fetcher in fetchers.items()
            if env.get(name)
        ),
        None,
    )


def fetch_github_token(audience: str) -> str:
    """Request a token from the GitHub runner (docs.github.com, "OpenID Connect reference")."""
    from urllib.parse import quote

    url = f"{os.environ['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience={quote(audience, safe='')}"
    return fetch_identity_token(
        url, "GET", os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN", ""), "value"
    )


def fetch_azure_token(_audience: str) -> str:
    """Request a token as azure-identity's AzurePipelinesCredential does. The audience is fixed."""
    from urllib.parse import quote

    url = f"{os.environ['SYSTEM_OIDCREQUESTURI']}?api-version=7.1"
    if connection := os.environ.get("GATEHOUSE_SERVICE_CONNECTION_ID"):
        url += f"&serviceConnectionId={quote(connection, safe='')}"
    return fetch_identity_token(url, "POST", os.environ["SYSTEM_ACCESSTOKEN"], "oidcToken")


def fetch_identity_token(url: str, method: str, bearer: str, field: str) -> str:
    """Request an identity token from the CI system's token endpoint, with retries."""
    headers = {"Authorization": f"Bearer {bearer}", "X-TFS-FedAuthRedirect": "Suppress"}
    body = b"" if method == "POST" else None
    for delay in (1, 3, 0):
        try:
            response = send_http_request(method, url, headers=headers, body=body)
            if response.status < 300:
                return str(response.json()[field])
            reason = f"HTTP {response.status}"
            if response.status < 500 and response.status not in (408, 429):
                raise IdentityTokenError("the CI system", f"{reason}. Check the job's permissions")
        except (OSError, KeyError, TypeError) as error:
            reason = str(error)
        time.sleep(delay)
    raise IdentityTokenError("the CI system", reason, is_refusal=False)


def fetch_circleci_token(audience: str) -> str:
    """Request a token from the CircleCI agent. Only the audience can be customized."""
    return run_token_command(
        "circleci", "run", "oidc", "get", "--claims", json.dumps({"aud": audience})
    )


def fetch_buildkite_token(audience: str) -> str:
    """Request a token from the Buildkite agent, which includes the IDs only on request."""
    options = (
        "--audience",
        audience,
        "--lifetime",
        "300",
        "--claim",
        "organization_id,pipeline_id",
    )
    return run_token_command("buildkite-agent", "oidc", "request-token", *options)


def run_token_command(*command: str) -> str:
    """Run a CI agent command and return the token that it prints."""
    process = run_process(*command)
    if process is None or process.returncode or not process.stdout.strip():
        reason = process.stderr.strip() if process else "it is not installed"
        raise IdentityTokenError(command[0], reason)
    return str(process.stdout).strip()
