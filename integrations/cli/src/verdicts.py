"""Waiting for the verdict or clearance of a change request."""

from __future__ import annotations

import argparse
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import Portal, seconds_in, with_query
from integrations.cli.src.ci import run_id
from integrations.cli.src.errors import NO, NOT_TOLD, PENDING, YES, Stop
from integrations.cli.src.git import checked_out_commit
from integrations.cli.src.output import Voice

if TYPE_CHECKING:
    from collections.abc import Mapping


HOLD = 25
"""Seconds that the portal holds a call for the verdict."""
MAX_GATE_PAUSE = 10.0
"""Seconds between two calls to the gate, at most."""


def follow(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit status; a reason is printed when it is a new one."""
    if settings.wait_for == "clearance":
        return wait_for_clearance(portal, number, settings)
    until = time.monotonic() + settings.timeout
    said: set[str] = set()
    known, verdict = "", {}
    while True:
        left = until - time.monotonic()
        try:
            hold = f"{max(min(HOLD, left), 0):.0f}"
            answer = portal.ask(
                "GET", with_query(f"change-requests/{number}/verdict/", {"wait": hold}), known=known
            )
        except Stop as stop:
            if stop.status != NOT_TOLD or left <= 0:
                raise
            portal.voice.warn(f"{stop.sentence} Asking again.")
            continue
        if answer.status != 304:
            verdict, known = answer.document(), answer.headers.get("etag", "")
            said = tell(portal.voice, verdict, said)
        portal.voice.result.update(verdict)
        status = meaning_of(verdict, settings)
        if status != PENDING or time.monotonic() >= until:
            return status
        time.sleep(seconds_in(answer.headers.get("retry-after")))


def wait_for_clearance(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Ask the environment's gate until it clears this run, which uses up the approval."""
    until = time.monotonic() + settings.timeout
    request = portal.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    body = {"run": run_id(settings), "change_request": f"CR-{number}", **checked_out_commit()}
    summary, pause = "", 1.0
    while True:
        try:
            answer = portal.post(gate, body)
            verdict = portal.get(f"change-requests/{number}/verdict/")
        except Stop as stop:
            if stop.status != NOT_TOLD or time.monotonic() >= until:
                raise
            portal.voice.warn(f"{stop.sentence} Asking again.")
            continue
        portal.voice.result.update(verdict, clearance=answer["decision"], run=body["run"])
        if answer["summary"] != summary:
            summary = answer["summary"]
            portal.voice.say(summary)
        if answer["decision"] != "pending":
            return YES if answer["decision"] == "approved" else NO
        if meaning_of(verdict, settings) == NO:
            return NO
        if (left := until - time.monotonic()) <= 0:
            return PENDING
        time.sleep(min(pause, left))
        pause = min(2 * pause, MAX_GATE_PAUSE)


def tell(voice: Voice, verdict: Mapping[str, Any], said: set[str]) -> set[str]:
    """Print what is new in a verdict, and return all that it says."""
    lines = {str(verdict["state"]), *verdict["reasons"]}
    if verdict["state"] not in said:
        decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
        voice.say(decision if decision == state else f"{decision} ({state})")
    for reason in verdict["reasons"]:
        if reason not in said:
            voice.item(reason)
    return lines


def meaning_of(verdict: Mapping[str, Any], settings: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    if decision == "deployed" or (decision == "approved" and settings.wait_for == "approved"):
        return YES
    if verdict["done"]:
        return NO
    return NO if decision == "blocked" and not settings.through_blocks else PENDING


def standing(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Say how a request stands; having asked is a yes unless the answer is a no already."""
    verdict = portal.get(f"change-requests/{number}/verdict/")
    portal.voice.result.update(verdict)
    tell(portal.voice, verdict, set())
    return NO if meaning_of(verdict, settings) == NO else YES
