"""Waiting for the verdict or clearance of a change request."""

from __future__ import annotations

import argparse
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient, parse_retry_after, with_query
from integrations.cli.src.ci import get_run_id
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_PENDING,
    EXIT_SUCCESS,
    EXIT_UNKNOWN,
    CommandError,
)
from integrations.cli.src.git import get_checked_out_commit
from integrations.cli.src.output import Console

if TYPE_CHECKING:
    from collections.abc import Mapping


LONG_POLL_SECONDS = 25
"""How long the server keeps a verdict request open."""
MAX_GATE_POLL_SECONDS = 10.0
"""Seconds between two calls to the gate, at most."""


def wait_for_verdict(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit code. Each reason is printed once."""
    if args.wait_for == "clearance":
        return wait_for_clearance(client, number, args)
    deadline = time.monotonic() + args.timeout
    printed: set[str] = set()
    etag, verdict = "", {}
    while True:
        remaining = deadline - time.monotonic()
        try:
            wait = f"{max(min(LONG_POLL_SECONDS, remaining), 0):.0f}"
            response = client.request(
                "GET", with_query(f"change-requests/{number}/verdict/", {"wait": wait}), etag=etag
            )
        except CommandError as error:
            if error.status != EXIT_UNKNOWN or remaining <= 0:
                raise
            client.console.warn(f"{error.message} Retrying.")
            continue
        if response.status != 304:
            verdict, etag = response.json(), response.headers.get("etag", "")
            printed = print_verdict(client.console, verdict, printed)
        client.console.result.update(verdict)
        status = get_exit_code(verdict, args)
        if status != EXIT_PENDING or time.monotonic() >= deadline:
            return status
        time.sleep(parse_retry_after(response.headers.get("retry-after")))


def wait_for_clearance(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Poll the environment's gate until it clears this run, which uses up the approval."""
    deadline = time.monotonic() + args.timeout
    request = client.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    body = {"run": get_run_id(args), "change_request": f"CR-{number}", **get_checked_out_commit()}
    summary, delay = "", 1.0
    while True:
        try:
            response = client.post(gate, body)
            verdict = client.get(f"change-requests/{number}/verdict/")
        except CommandError as error:
            if error.status != EXIT_UNKNOWN or time.monotonic() >= deadline:
                raise
            client.console.warn(f"{error.message} Retrying.")
            continue
        client.console.result.update(verdict, clearance=response["decision"], run=body["run"])
        if response["summary"] != summary:
            summary = response["summary"]
            client.console.info(summary)
        if response["decision"] != "pending":
            return EXIT_SUCCESS if response["decision"] == "approved" else EXIT_FAILURE
        if get_exit_code(verdict, args) == EXIT_FAILURE:
            return EXIT_FAILURE
        if (remaining := deadline - time.monotonic()) <= 0:
            return EXIT_PENDING
        time.sleep(min(delay, remaining))
        delay = min(2 * delay, MAX_GATE_POLL_SECONDS)


def print_verdict(console: Console, verdict: Mapping[str, Any], printed: set[str]) -> set[str]:
    """Print the parts of a verdict that are new, and return all of its lines."""
    lines = {str(verdict["state"]), *verdict["reasons"]}
    if verdict["state"] not in printed:
        decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
        console.info(decision if decision == state else f"{decision} ({state})")
    for reason in verdict["reasons"]:
        if reason not in printed:
            console.item(reason)
    return lines


def get_exit_code(verdict: Mapping[str, Any], args: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    if decision == "deployed" or (decision == "approved" and args.wait_for == "approved"):
        return EXIT_SUCCESS
    if verdict["done"]:
        return EXIT_FAILURE
    return EXIT_FAILURE if decision == "blocked" and not args.through_blocks else EXIT_PENDING


def report_current_verdict(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Print the current verdict. Succeeds unless the request has already failed."""
    verdict = client.get(f"change-requests/{number}/verdict/")
    client.console.result.update(verdict)
    print_verdict(client.console, verdict, set())
    return EXIT_FAILURE if get_exit_code(verdict, args) == EXIT_FAILURE else EXIT_SUCCESS
