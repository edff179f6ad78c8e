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
"""How long the server keeps a verdict request open."""
MAX_GATE_PAUSE = 10.0
"""Seconds between two calls to the gate, at most."""


def follow(client: Portal, number: int, args: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit code. Each reason is printed once."""
    if args.wait_for == "clearance":
        return wait_for_clearance(client, number, args)
    deadline = time.monotonic() + args.timeout
    printed: set[str] = set()
    etag, verdict = "", {}
    while True:
        remaining = deadline - time.monotonic()
        try:
            wait = f"{max(min(HOLD, remaining), 0):.0f}"
            response = client.ask(
                "GET", with_query(f"change-requests/{number}/verdict/", {"wait": wait}), known=etag
            )
        except Stop as error:
            if error.status != NOT_TOLD or remaining <= 0:
                raise
            client.voice.warn(f"{error.sentence} Retrying.")
            continue
        if response.status != 304:
            verdict, etag = response.document(), response.headers.get("etag", "")
            printed = tell(client.voice, verdict, printed)
        client.voice.result.update(verdict)
        status = meaning_of(verdict, args)
        if status != PENDING or time.monotonic() >= deadline:
            return status
        time.sleep(seconds_in(response.headers.get("retry-after")))


def wait_for_clearance(client: Portal, number: int, args: argparse.Namespace) -> int:
    """Poll the environment's gate until it clears this run, which uses up the approval."""
    deadline = time.monotonic() + args.timeout
    request = client.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    body = {"run": run_id(args), "change_request": f"CR-{number}", **checked_out_commit()}
    summary, delay = "", 1.0
    while True:
        try:
            response = client.post(gate, body)
            verdict = client.get(f"change-requests/{number}/verdict/")
        except Stop as error:
            if error.status != NOT_TOLD or time.monotonic() >= deadline:
                raise
            client.voice.warn(f"{error.sentence} Retrying.")
            continue
        client.voice.result.update(verdict, clearance=response["decision"], run=body["run"])
        if response["summary"] != summary:
            summary = response["summary"]
            client.voice.say(summary)
        if response["decision"] != "pending":
            return YES if response["decision"] == "approved" else NO
        if meaning_of(verdict, args) == NO:
            return NO
        if (remaining := deadline - time.monotonic()) <= 0:
            return PENDING
        time.sleep(min(delay, remaining))
        delay = min(2 * delay, MAX_GATE_PAUSE)


def tell(console: Voice, verdict: Mapping[str, Any], printed: set[str]) -> set[str]:
    """Print the parts of a verdict that are new, and return all of its lines."""
    lines = {str(verdict["state"]), *verdict["reasons"]}
    if verdict["state"] not in printed:
        decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
        console.say(decision if decision == state else f"{decision} ({state})")
    for reason in verdict["reasons"]:
        if reason not in printed:
            console.item(reason)
    return lines


def meaning_of(verdict: Mapping[str, Any], args: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    if decision == "deployed" or (decision == "approved" and args.wait_for == "approved"):
        return YES
    if verdict["done"]:
        return NO
    return NO if decision == "blocked" and not args.through_blocks else PENDING


def standing(client: Portal, number: int, args: argparse.Namespace) -> int:
    """Print the current verdict. Succeeds unless the request has already failed."""
    verdict = client.get(f"change-requests/{number}/verdict/")
    client.voice.result.update(verdict)
    tell(client.voice, verdict, set())
    return NO if meaning_of(verdict, args) == NO else YES
