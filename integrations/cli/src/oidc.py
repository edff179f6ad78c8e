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
"""Claims by which portals trust jobs, of every CI."""


def spoken_of(identity: str) -> str:
    """Return by which claims a portal can trust this job; the token itself is shown to nobody."""
    from base64 import urlsafe_b64decode

    try:
        claims = json.loads(urlsafe_b64decode(identity.split(".")[1] + "=="))
    except (ValueError, IndexError):
        return "not known by a token that can be read"
    identifying = [f"{name} {claims[name]}" for name in IDENTIFYING if claims.get(name)]
    return ", ".join([f"issuer {claims.get('iss')}", *identifying])


class Identity:
    """How a CI vouches for a job."""

    def __init__(self, of_job: str, token: Callable[[str], str]) -> None:
        self.of_job = of_job
        """What is another in every job; only its hash is written anywhere."""
        self.token = token


def identity_source() -> Identity | None:
    """Return how this CI gives identity tokens, None where it gives none to this job."""
    env = os.environ
    if given_one := env.get("GATEHOUSE_ID_TOKEN"):  # GitLab's id_tokens, Jenkins' withCredentials
        return Identity(given_one, lambda _: given_one)
    if path := env.get("GATEHOUSE_ID_TOKEN_FILE"):  # Kubernetes renews the file
        return Identity(path, lambda _: read_text(path).strip())
    asked = {
        "ACTIONS_ID_TOKEN_REQUEST_TOKEN": of_github,
        "CIRCLE_WORKFLOW_JOB_ID": of_circleci,
        "BUILDKITE_JOB_ID": of_buildkite,
        "SYSTEM_ACCESSTOKEN": of_azure,
    }
    return next((Identity(env[name], ask) for name, ask in asked.items() if env.get(name)), None)


def of_github(audience: str) -> str:
    """Ask GitHub's runner; docs.github.com: "OpenID Connect reference", the two request variables."""
    from urllib.parse import quote

    url = f"{os.environ['ACTIONS_ID_TOKEN_REQUEST_URL']}&audience={quote(audience, safe='')}"
    return asked_for(url, "GET", os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN", ""), "value")


def of_azure(_audience: str) -> str:
    """Ask Azure Pipelines, as azure-identity's AzurePipelinesCredential does; the audience is fixed there."""
    from urllib.parse import quote

    url = f"{os.environ['SYSTEM_OIDCREQUESTURI']}?api-version=7.1"
    if connection := os.environ.get("GATEHOUSE_SERVICE_CONNECTION_ID"):
        url += f"&serviceConnectionId={quote(connection, safe='')}"
    return asked_for(url, "POST", os.environ["SYSTEM_ACCESSTOKEN"], "oidcToken")


def asked_for(url: str, method: str, bearer: str, member: str) -> str:
    """Return the identity token that the CI's own server gives."""
    headers = {"Authorization": f"Bearer {bearer}", "X-TFS-FedAuthRedirect": "Suppress"}
    body = b"" if method == "POST" else None
    for pause in (1, 3, 0):
        try:
            answer = fetch(method, url, headers=headers, body=body)
            if answer.status < 300:
                return str(answer.document()[member])
            why = f"it answered {answer.status}"
        except (OSError, KeyError, TypeError) as error:
            why = str(error)
        time.sleep(pause)
    raise Stop(NOT_TOLD, f"The CI gave no identity token: {why}.")


def of_circleci(audience: str) -> str:
    """Ask CircleCI's agent; only the audience of a token can be chosen."""
    return said_by("circleci", "run", "oidc", "get", "--claims", json.dumps({"aud": audience}))


def of_buildkite(audience: str) -> str:
    """Ask Buildkite's agent; the ids are only in the token when they are asked for."""
    wanted = ("--audience", audience, "--lifetime", "300", "--claim", "organization_id,pipeline_id")
    return said_by("buildkite-agent", "oidc", "request-token", *wanted)


def said_by(*command: str) -> str:
    """Return what a program of the CI prints."""
    done = run(*command)
    if done is None or done.returncode or not done.stdout.strip():
        why = done.stderr.strip() if done else "it is not installed"
        raise Stop(NOT_TOLD, f"{command[0]} gave no identity token: {why}.")
    return str(done.stdout).strip()
