"""Waiting for the verdict or clearance of a change request."""

from __future__ import annotations

import argparse
import math
import os
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient, PollCutError, parse_retry_after, with_query
from integrations.cli.src.artifacts import get_build_version
from integrations.cli.src.ci import get_run_id
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_PENDING,
    EXIT_SUCCESS,
    CommandError,
)
from integrations.cli.src.git import get_checked_out_commit
from integrations.cli.src.output import Console
from integrations.cli.src.transport import HttpResponse

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence


LONG_POLL_SECONDS = 55
"""How long the server is asked to hold a poll. nginx and AWS load balancers allow 60 seconds."""
SHORTENED_POLLS = 20
"""Polls with a shorter hold after one was cut. The cause may have been a crash, not a proxy's limit."""
MAX_JITTER_SECONDS = 0.5
"""Added to Retry-After at random, so that pipelines that start together drift apart."""
GATE_RECHECK_SECONDS = 60.0
"""Seconds between two calls to the gate while the verdict does not change."""
SHORT_GATE_RECHECK_SECONDS = 3.0
"""The same, if the verdict does not show what the gate is waiting for."""
LONG_GATE_RECHECK_SECONDS = 900.0
"""The same, before the approval. The run has no place in the queue to keep yet."""


EXPLAINED_STATES = ("blocked", "awaiting_approval", "scheduled")


class VerdictPoller:
    """Keeps the latest verdict of a change request."""

    def __init__(self, client: ApiClient, number: int) -> None:
        self.client = client
        self.path = f"change-requests/{number}/verdict/"
        self.verdict: dict[str, Any] = {}
        self.etag = ""
        self._short_hold = 0
        self._short_polls_left = 0

    def wait_for_change(self, until: float) -> bool:
        """Poll at least once, and return whether the verdict changed before the monotonic time."""
        while True:
            response = self._poll(until)
            if response.status != 304 and response.json() != self.verdict:
                self.verdict, self.etag = response.json(), response.headers.get("etag", "")
                return True
            if (remaining := until - time.monotonic()) <= 0:
                return False
            if pause := parse_retry_after(response.headers.get("retry-after")):
                pause += MAX_JITTER_SECONDS * os.urandom(1)[0] / 255
            # The server does not hold requests for a final verdict.
            self.client.pause(remaining if self.verdict["done"] else min(pause, remaining))

    def _poll(self, until: float) -> HttpResponse:
        """Request the verdict, and repeat the request with a shorter hold if a proxy cuts it."""
        while True:
            limit = self._short_hold if self._short_polls_left > 0 else LONG_POLL_SECONDS
            hold = min(limit, math.ceil(max(until - time.monotonic(), 0))) if self.verdict else 0
            path = with_query(self.path, {"wait": str(hold)})
            self._short_polls_left -= 1
            try:
                return self.client.request("GET", path, etag=self.etag, hold=hold)
            except PollCutError as cut:
                # A limit of 30 seconds gives 25. Halving covers a proxy that tries several servers.
                self._short_hold = max(1, int(min(cut.seconds * 5 / 6, hold / 2)))
                self._short_polls_left = SHORTENED_POLLS


def wait_for_verdict(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Wait for the verdict and return the exit code. Each reason is printed once."""
    if client.fail_open:
        request = client.get(f"change-requests/{number}/")
        name = request["environment"]
        client.check_fail_open(request, name)
        client.check_fail_open(
            client.get(f"projects/{request['project']}/environments/{name}/"), name
        )
    if args.wait_for == "clearance":
        return wait_for_clearance(client, number, args)
    deadline = time.monotonic() + args.timeout
    poller = VerdictPoller(client, number)
    printed: set[str] = set()
    while True:
        client.retry(deadline, poller.wait_for_change, deadline)
        printed = print_verdict(client.console, poller.verdict, printed)
        client.console.result.update(poller.verdict)
        status = get_exit_code(poller.verdict, args)
        if args.wait_for == poller.verdict["state"] == "queued":
            announce_run(client, number)
        if status != EXIT_PENDING or time.monotonic() >= deadline:
            return status


def announce_run(client: ApiClient, number: int) -> None:
    """Keep Gatehouse from starting another run. Older servers and read-only tokens refuse this."""
    from contextlib import suppress

    with suppress(CommandError):
        client.request("POST", f"change-requests/{number}/pipeline-run/waiting/")


def wait_for_clearance(
    client: ApiClient,
    number: int,
    args: argparse.Namespace,
    check: Callable[[], object] = lambda: None,
) -> int:
    """Wait until the environment's gate clears this run, which uses up the approval.

    A call to the gate costs the server far more than a verdict, so this waits for the verdict to
    change between calls. ``check`` runs before each call, and can raise to leave the approval unused.
    """
    deadline = time.monotonic() + args.timeout
    gate, body = client.retry(deadline, build_gate_call, client, number, args)
    poller = VerdictPoller(client, number)
    summary, next_call = "", 0.0
    printed: set[str] = set()

    def call_gate() -> tuple[Any, bool]:
        check()
        return client.post(gate, body), poller.wait_for_change(0)

    while True:
        client.retry(deadline, poller.wait_for_change, min(next_call, deadline))
        response, changed_during_call = client.retry(deadline, call_gate)
        verdict = poller.verdict
        client.console.result.update(verdict, clearance=response["decision"], run=body["run"])
        # The verdict explains these states in more detail than the gate's summary.
        if response["decision"] == "pending" and verdict["state"] in EXPLAINED_STATES:
            printed = print_verdict(client.console, verdict, printed)
        elif response["summary"] != summary:
            summary = response["summary"]
            client.console.info(summary)
        if response["decision"] == "approved":
            return EXIT_SUCCESS
        if response["decision"] != "pending" or get_exit_code(verdict, args) == EXIT_FAILURE:
            print_verdict(client.console, verdict, printed)
            return EXIT_FAILURE
        if time.monotonic() >= deadline:
            return EXIT_PENDING
        next_call = 0.0 if changed_during_call else time.monotonic() + get_gate_interval(verdict)


def build_gate_call(
    client: ApiClient, number: int, args: argparse.Namespace
) -> tuple[str, dict[str, Any]]:
    """Return the path and body with which this run calls the gate."""
    request = client.get(f"change-requests/{number}/")
    gate = f"projects/{request['project']}/environments/{request['environment']}/gate/"
    is_reused = is_built_by_earlier_runs(client, request["release"])
    source = {} if is_reused else get_checked_out_commit()
    body: dict[str, Any] = {"run": get_run_id(args), "change_request": f"CR-{number}", **source}
    if getattr(args, "no_downgrade", False):
        body["no_downgrade"] = True
    return gate, body


def get_gate_interval(verdict: Mapping[str, Any]) -> float:
    """Return the seconds until the next call to the gate, unless the verdict changes earlier."""
    if verdict.get("may_deploy") or verdict["done"]:
        return SHORT_GATE_RECHECK_SECONDS
    if verdict["state"] == "awaiting_approval":
        return LONG_GATE_RECHECK_SECONDS
    return GATE_RECHECK_SECONDS


def is_built_by_earlier_runs(client: ApiClient, release: Mapping[str, Any]) -> bool:
    """Return whether this job's tag or commit names the release, and all its artifacts are reused.

    The job then belongs to the release, although no artifact has its commit.
    """
    if release["version"] != get_build_version():
        return False
    items = client.get(f"releases/{release['id']}/")["items"]
    return all(item["version"] != release["version"] for item in items)


def print_verdict(console: Console, verdict: Mapping[str, Any], printed: set[str]) -> set[str]:
    """Print the parts of a verdict that are new, and return all of its lines."""
    if verdict["state"] not in printed:
        console.info(describe_decision(verdict))
    primary = [reason for reason in verdict.get("reason_details", ()) if reason["is_primary"]]
    lines = format_reasons(primary) or verdict["reasons"]
    for line in lines:
        if line not in printed:
            console.item(line)
    return {str(verdict["state"]), *lines}


def describe_decision(verdict: Mapping[str, Any]) -> str:
    decision, state = str(verdict["decision"]), str(verdict["state"]).replace("_", " ")
    if state == "scheduled":
        return "approved, but cannot start yet"
    decision = "report-only" if verdict.get("report_only") else decision
    return decision if decision == state else f"{decision} ({state})"


def format_reasons(reasons: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return each message with its next step, then a link to the reference for the first."""
    lines = []
    for reason in reasons:
        message, step = reason["message"], reason["next_step"]
        if reason["effect"] == "approval" and reason["code"] != "missing_approvals":
            message, step = f"Needs approval: {message}", ""  # the missing approvals have the step
        elif reason["who"]:
            step = f"Next step for {reason['who']}: {step}"
        message += "." if step and message[-1:] not in ".!?\u201d" else ""
        lines.append(" ".join(filter(None, [message, step, *reason["urls"]])))
    return lines + [f"Help: {reason['help_url']}" for reason in reasons[:1] if reason["who"]]


def get_exit_code(verdict: Mapping[str, Any], args: argparse.Namespace) -> int:
    """Return the exit status of a verdict."""
    decision = verdict["decision"]
    is_queued = verdict["state"] in ("queued", "deploying", "verifying")
    is_enough = (
        args.wait_for == "approved"
        or (args.wait_for == "queued" and is_queued)
        or verdict.get("report_only")
    )
    if decision == "deployed" or (decision == "approved" and is_enough):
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
