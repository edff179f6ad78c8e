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


def ask_for(portal: Portal, release: int | str, settings: argparse.Namespace) -> int:
    """Open a change request and return its number; one that is on its way already is followed."""
    wanted = str(settings.version_there)
    now = portal.get(f"{portal.project}environments/{settings.environment}/")
    if now["release"] == wanted and now["change_request"] and not now["doubts"]:
        portal.voice.say(f"{wanted} is on {settings.environment} already.")
        return int(now["change_request"])
    build = filled(this_ci().build)
    body = {
        "release": release,
        "environment": settings.environment,
        "kind": settings.change_kind,
        "reason": settings.reason or f"Release {wanted}" + (f", built by {build}" if build else ""),
    }
    for name in ("not_before", "when", "ticket", "incident"):
        if getattr(settings, name):
            body[name] = getattr(settings, name)
    try:
        made = portal.post(f"{portal.project}change-requests/", body)
    except Stop as stop:
        if "change_request" not in stop.problem:
            raise
        return int(stop.problem["change_request"])
    return int(made["number"])


def number_of(text: str) -> int:
    """Return the number of CR-42."""
    found = re.fullmatch(r"(?:CR-)?(\d{1,18})", text, re.IGNORECASE)
    if found is None:
        raise Stop(WRONG_USE, f"{text!r} is no change request. Write it as CR-42.")
    return int(found[1])


def hand_on(portal: Portal, number: int, settings: argparse.Namespace) -> None:
    """Tell the address, and leave the number for later steps of the pipeline."""
    url = f"{portal.url}/change-requests/CR-{number}/"
    portal.voice.say(f"CR-{number}: {url}")
    portal.voice.result.update(change_request=number, url=url)
    for path, names in (
        (os.environ.get("GITHUB_OUTPUT"), ("change-request", "url")),
        (settings.dotenv, ("GATEHOUSE_CHANGE_REQUEST", "GATEHOUSE_CHANGE_REQUEST_URL")),
    ):
        if path:
            with open(path, "a", encoding="utf-8") as file:
                file.write(f"{names[0]}=CR-{number}\n{names[1]}={url}\n")


def leave_on_hold(portal: Portal, number: int, settings: argparse.Namespace) -> None:
    """Let the portal approve the approval job behind this one; nothing runs until then."""
    body = {
        "system": "circleci",
        "run": os.environ["CIRCLE_WORKFLOW_ID"],
        "job": settings.hold,
        "change_request": f"CR-{number}",
    }
    portal.post(f"{portal.project}environments/{settings.environment}/gate/", body)
    portal.voice.say(f"{settings.hold} goes on as soon as CR-{number} may begin.")


def find_request(portal: Portal, version: str) -> int:
    """Return the release's only open change request, or its newest if all have ended."""
    requests = list(portal.pages(f"{portal.project}change-requests/", release=version))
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


def find_request_with(portal: Portal, environment: str, digest: str) -> int | None:
    """Return the most advanced request that is not blocked and brings the digest to the environment."""
    path = f"{portal.project}change-requests/"
    for state in UNFINISHED[:-1]:
        for request in reversed(list(portal.pages(path, environment=environment, state=state))):
            release = portal.get(f"releases/{request['release']['id']}/")
            if any(item["digest"] == digest for item in release["items"]):
                return int(request["number"])
    return None
