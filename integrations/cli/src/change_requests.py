"""Submitting and finding change requests."""

from __future__ import annotations

import argparse
import os
import re

from integrations.cli.src.api_client import Portal
from integrations.cli.src.ci import filled, this_ci
from integrations.cli.src.errors import WRONG_USE, Stop

UNFINISHED = (
    "deploying", "verifying", "queued", "scheduled", "approved", "awaiting_approval", "checking",
    "submitted", "blocked",
)  # fmt: skip
"""States of a change request, the most advanced first."""


def ask_for(client: Portal, release: int | str, args: argparse.Namespace) -> int:
    """Submit a change request and return its number. Reuses one that is already open."""
    version = str(args.release_version)
    current = client.get(f"{client.project}environments/{args.environment}/")
    if current["release"] == version and current["change_request"] and not current["doubts"]:
        client.voice.say(f"{version} is already deployed to {args.environment}.")
        return int(current["change_request"])
    build = filled(this_ci().build)
    body = {
        "release": release,
        "environment": args.environment,
        "kind": args.change_kind,
        "reason": args.reason or f"Release {version}" + (f", built by {build}" if build else ""),
    }
    for name in ("not_before", "when", "ticket", "incident"):
        if getattr(args, name):
            body[name] = getattr(args, name)
    try:
        created = client.post(f"{client.project}change-requests/", body)
    except Stop as error:
        if "change_request" not in error.problem:
            raise
        return int(error.problem["change_request"])
    return int(created["number"])


def number_of(text: str) -> int:
    """Parse a reference such as CR-42 into its number."""
    match = re.fullmatch(r"(?:CR-)?(\d{1,18})", text, re.IGNORECASE)
    if match is None:
        raise Stop(WRONG_USE, f"Invalid change request {text!r}. Use the format CR-42.")
    return int(match[1])


def hand_on(client: Portal, number: int, args: argparse.Namespace) -> None:
    """Print the change request's URL and export its number for later pipeline steps."""
    url = f"{client.url}/change-requests/CR-{number}/"
    client.voice.say(f"CR-{number}: {url}")
    client.voice.result.update(change_request=number, url=url)
    for path, names in (
        (os.environ.get("GITHUB_OUTPUT"), ("change-request", "url")),
        (args.dotenv, ("GATEHOUSE_CHANGE_REQUEST", "GATEHOUSE_CHANGE_REQUEST_URL")),
    ):
        if path:
            with open(path, "a", encoding="utf-8") as file:
                file.write(f"{names[0]}=CR-{number}\n{names[1]}={url}\n")


def leave_on_hold(client: Portal, number: int, args: argparse.Namespace) -> None:
    """Ask Gatehouse to approve the next CircleCI approval job once the change is cleared."""
    body = {
        "system": "circleci",
        "run": os.environ["CIRCLE_WORKFLOW_ID"],
        "job": args.hold,
        "change_request": f"CR-{number}",
    }
    client.post(f"{client.project}environments/{args.environment}/gate/", body)
    client.voice.say(f"Job {args.hold} will be approved when CR-{number} is cleared to deploy.")


def find_request(client: Portal, version: str) -> int:
    """Return the release's only open change request, or its newest if all have ended."""
    requests = list(client.pages(f"{client.project}change-requests/", release=version))
    if not requests:
        raise Stop(WRONG_USE, f"Release {version} has no change request. Run gatehouse request.")
    unfinished = [request for request in requests if request["state"] in UNFINISHED]
    if len(unfinished) > 1:
        names = ", ".join(f"CR-{cr['number']} ({cr['environment']})" for cr in unfinished)
        raise Stop(
            WRONG_USE,
            f"Release {version} has several open change requests: {names}. Name one, for example "
            f"gatehouse wait CR-{unfinished[0]['number']}.",
        )
    return int((unfinished or requests)[0]["number"])


def find_request_with(client: Portal, environment: str, digest: str) -> int | None:
    """Return the most advanced unblocked request that deploys the digest to the environment."""
    path = f"{client.project}change-requests/"
    for state in UNFINISHED[:-1]:
        for request in reversed(list(client.pages(path, environment=environment, state=state))):
            release = client.get(f"releases/{request['release']['id']}/")
            if any(item["digest"] == digest for item in release["items"]):
                return int(request["number"])
    return None
