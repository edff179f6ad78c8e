"""OIDC identity tokens from CI systems."""

from __future__ import annotations

import json
import os
import time
from typing import TYPE_CHECKING

from integrations.cli.src.errors import NOT_TOLD, Stop
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run
from integrations.cli.src.transport import fetch

if TYPE_CHECKING:
    from collections.abc import Callable


IDENTIFYING = (
    "repository_id", "repository_owner_id", "project_id", "namespace_id", "oidc.circleci.com/org-id",
    "oidc.circleci.com/project-id", "oidc.circleci.com/vcs-origin", "organization_id", "pipeline_id", "sub",
)  # fmt: skip
"""The claims that identify a job, across all supported CI systems."""


def spoken_of(identity: str) -> str:
    """Describe the claims needed to trust this job, without revealing the token."""
    from base64 import urlsafe_b64decode

    try:
        claims = json.loads(urlsafe_b64decode(identity.split(".")[1] + "=="))
    except (ValueError, IndexError):
        return "unknown (the token cannot be decoded)"
    identifying = [f"{name} {claims[name]}" for name in IDENTIFYING if claims.get(name)]
    return ", ".join([f"issuer {claims.get('iss')}", *identifying])


class Identity:
    """A CI system's way of providing identity tokens."""

    def __init__(self, job_key: str, token: Callable[[str], str]) -> None:
        self.of_job = job_key
        """A value that is unique to the job. Only its hash is written to disk."""
        self.token = token


def identity_source() -> Identity | None:
    """Return the job's identity token provider, or None if OIDC is unavailable."""
    env = os.environ
    if id_token := env.get("GATEHOUSE_ID_TOKEN"):  # GitLab's id_tokens, Jenkins' withCredentials
        return Identity(id_token, lambda _: id_token)
    if path := env.get("GATEHOUSE_ID_TOKEN_FILE"):  # Kubernetes renews the file
        return Identity(path, lambda _: read_text(path).strip())
    fetchers = {
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": of_github,
        "CIRCLE_WORKFLOW_JOB_ID": of_circleci,
        "BUILDKITE_JOB_ID": of_buildkite,
        "SYSTEM_ACCESSTOKEN": of_azure,
    }
    return next(
        (Identity(env[name], fetcher) for name, fetcher in fetchers.items() if env.get(name)), None
    )


def of_github(audience: str) -> str:
    """Request a token from the GitHub runner (docs.github.com, "OpenID Connect reference")."""
    from urllib.parse import quote

    url = f"{os.environ['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience={quote(audience, safe='')}"
    return asked_for(url, "GET", os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN", ""), "value")


def of_azure(_audience: str) -> str:
    """Request a token as azure-identity's AzurePipelinesCredential does. The audience is fixed."""
    from urllib.parse import quote

    url = f"{os.environ['SYSTEM_OIDCREQUESTURI']}?api-version=7.1"
    if connection := os.environ.get("GATEHOUSE_SERVICE_CONNECTION_ID"):
        url += f"&serviceConnectionId={quote(connection, safe='')}"
    return asked_for(url, "POST", os.environ["SYSTEM_ACCESSTOKEN"], "oidcToken")


def asked_for(url: str, method: str, bearer: str, field: str) -> str:
    """Request an identity token from the CI system's token endpoint, with retries."""
    headers = {"Authorization": f"Bearer {bearer}", "X-TFS-FedAuthRedirect": "Suppress"}
    body = b"" if method == "POST" else None
    for delay in (1, 3, 0):
        try:
            response = fetch(method, url, headers=headers, body=body)
            if response.status < 300:
                return str(response.document()[field])
            reason = f"HTTP {response.status}"
        except (OSError, KeyError, TypeError) as error:
            reason = str(error)
        time.sleep(delay)
    raise Stop(NOT_TOLD, f"Cannot get an identity token from the CI system: {reason}.")


def of_circleci(audience: str) -> str:
    """Request a token from the CircleCI agent. Only the audience can be customized."""
    return said_by("circleci", "run", "oidc", "get", "--claims", json.dumps({"aud": audience}))


def of_buildkite(audience: str) -> str:
    """Request a token from the Buildkite agent, which includes the IDs only on request."""
    options = (
        "--audience",
        audience,
        "--lifetime",
        "300",
        "--claim",
        "organization_id,pipeline_id",
    )
    return said_by("buildkite-agent", "oidc", "request-token", *options)


def said_by(*command: str) -> str:
    """Run a CI agent command and return the token that it prints."""
    process = run(*command)
    if process is None or process.returncode or not process.stdout.strip():
        reason = process.stderr.strip() if process else "it is not installed"
        raise Stop(NOT_TOLD, f"Cannot get an identity token from {command[0]}: {reason}.")
    return str(process.stdout).strip()
