"""The subcommands. Each docstring is also the help text of its command."""

from __future__ import annotations

import argparse
import os
import time

from integrations.cli.src.api_client import Portal
from integrations.cli.src.artifacts import described, register, version_of
from integrations.cli.src.change_requests import (
    ask_for,
    find_request,
    find_request_with,
    hand_on,
    leave_on_hold,
    number_of,
)
from integrations.cli.src.ci import filled, run_id, this_ci
from integrations.cli.src.errors import NO, NOT_ALLOWED, NOT_TOLD, PENDING, WRONG_USE, YES, Stop
from integrations.cli.src.files import read_text
from integrations.cli.src.git import Checkout
from integrations.cli.src.releases import registered, seal
from integrations.cli.src.reports import send_reports
from integrations.cli.src.transport import fetch
from integrations.cli.src.verdicts import follow, standing


def do_register(client: Portal, args: argparse.Namespace) -> int:
    """Register an artifact by its digest."""
    artifact_version = register(client, args.reference, args)
    client.voice.result = artifact_version
    if args.report:
        client.voice.result["evidence"] = send_reports(client, artifact_version, args.report, args)
    return YES


def do_report(client: Portal, args: argparse.Namespace) -> int:
    """Upload reports for a registered artifact: tests, coverage, scans or metrics."""
    version = version_of(args)
    items = registered(client, version, [args.artifact] if args.artifact else [])
    if len(items) > 1:
        names = ", ".join(item["artifact"] for item in items)
        raise Stop(
            WRONG_USE,
            f"Version {version} has several artifacts: {names}. Select one with --artifact.",
        )
    client.voice.result["evidence"] = send_reports(client, items[0], args.files, args)
    return YES


def do_release(client: Portal, args: argparse.Namespace) -> int:
    """Create a release from the artifacts registered with this version."""
    version = version_of(args)
    notes = read_text(args.notes_file) if args.notes_file else ""
    client.voice.result = seal(client, version, registered(client, version, args.artifact), notes)
    return YES


def do_request(client: Portal, args: argparse.Namespace) -> int:
    """Submit a change request to deploy a release to an environment."""
    args.release_version = version_of(args)
    return after_asking(client, ask_for(client, args.release_version, args), args)


def after_asking(client: Portal, number: int, args: argparse.Namespace) -> int:
    """Export the change request, then wait for it or report its status."""
    hand_on(client, number, args)
    if args.hold:
        leave_on_hold(client, number, args)
    return follow(client, number, args) if args.wait else standing(client, number, args)


def do_ship(client: Portal, args: argparse.Namespace) -> int:
    """Run register, report, release and request in one command."""
    reports_by_artifact: dict[str, list[str]] = {}
    for flag, value in args.ordered_options or ():
        if flag == "--artifact":
            reports = reports_by_artifact.setdefault(value, [])
        elif reports_by_artifact:
            reports.append(value)
        else:
            raise Stop(WRONG_USE, "--report must follow the --artifact that it belongs to.")
    if not reports_by_artifact:
        raise Stop(
            WRONG_USE, "No artifact specified. Use --artifact IMAGE@sha256:… for each artifact."
        )
    items = []
    for reference, reports in reports_by_artifact.items():
        items.append(register(client, reference, args))
        if reports:
            send_reports(client, items[-1], reports, args)
    args.release_version = version_of(args)
    release = seal(client, args.release_version, items, "")
    return after_asking(client, ask_for(client, release["id"], args), args)


def do_wait(client: Portal, args: argparse.Namespace) -> int:
    """Wait for the verdict on a change request."""
    reference = args.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    number = number_of(reference) if reference else find_request(client, version_of(args))
    hand_on(client, number, args)
    return follow(client, number, args)


def do_finish(client: Portal, args: argparse.Namespace) -> int:
    """Report the result of the deployment that this run was cleared for."""
    body = {"run": run_id(args), "result": args.result, "comment": args.comment}
    if args.result == "failed" and not args.comment:
        body["comment"] = f"See {filled(this_ci().build) or 'the pipeline log'}."
    deployment = client.post(f"{client.project}environments/{args.environment}/gate/result/", body)
    client.voice.result = deployment
    client.voice.say(f"CR-{deployment['change_request']}: the deployment {deployment['state']}.")
    return YES


def do_check(client: Portal, args: argparse.Namespace) -> int:
    """Check whether a release would pass the gates, and list freezes and locks; nothing is created."""
    body = {"release": version_of(args), "environment": args.environment}
    try:
        result = client.post(f"{client.project}check/", body)
    except Stop as error:
        if error.status != NOT_ALLOWED or error.problem.get("status") != 404:
            raise
        client.get(client.project)  # raises if the 404 was for the project
        raise Stop(
            NOT_TOLD,
            "This Gatehouse server does not support the check command. Upgrade the server.",
        ) from error
    client.voice.result = result
    client.voice.say("Dry run passed." if result["would_pass"] else "Dry run failed.")
    for gate in result.get("gates", ()):
        if gate["outcome"] not in ("pass", "waived"):
            client.voice.item(f"{gate['name']}: {gate['detail']} {gate.get('satisfied_by', '')}")
    for reason in result.get("may_begin", {}).get("reasons", ()):
        client.voice.item(f"Cannot start now: {reason}")
    for rule in result.get("rules", ()):
        approvers = ", ".join(approver["name"] for approver in rule.get("eligible", ())) or "none"
        client.voice.item(
            f"{rule.get('title') or rule['name']}: needs {rule['required']}; eligible approvers: {approvers}."
        )
    return YES if result["would_pass"] is True else NO


def do_verify(client: Portal, args: argparse.Namespace) -> int:
    """Check whether an image or file is currently approved for an environment."""
    description = described(args.reference, args)
    digest, environment = description["digest"], args.environment
    current = client.get(f"{client.project}environments/{environment}/")
    client.voice.result = {"digest": digest, "environment": environment, "approved": False}
    versions = client.get(f"{client.project}artifact-versions/", digest=digest)["results"]
    if not versions:
        raise Stop(NO, f"{digest} is not registered in this project.")
    if any(version["barred"] for version in versions):
        raise Stop(NO, f"{digest} is quarantined. See {client.url}/bars/ for the reason.")
    number = next(
        (item["change_request"] for item in current["should_run"] if item["digest"] == digest), None
    )
    reasons = []
    if number is None:
        number = find_request_with(client, environment, digest)
        if number is None:
            raise Stop(NO, f"No approved change request for {environment} contains {digest}.")
        reasons = client.get(f"change-requests/{number}/clearance/")["reasons"]
    client.voice.result.update(approved=not reasons, change_request=number)
    client.voice.say(
        f"CR-{number} "
        f"{'contains this digest but is not yet cleared' if reasons else 'approves this digest'} "
        f"for {environment}."
    )
    for reason in reasons:
        client.voice.item(reason)
    return PENDING if reasons else YES


def do_status(client: Portal, args: argparse.Namespace) -> int:
    """Show the release and artifacts deployed to an environment."""
    path = f"{client.project}environments/{args.environment}/"
    current = client.get(path)
    client.voice.result = current
    since = (
        f" since {current['since']}, by CR-{current['change_request']}"
        if current["change_request"]
        else ""
    )
    client.voice.say(f"{args.environment}: {current['release'] or 'nothing deployed'}{since}")
    reasons = {entry["artifact"]: entry["reason"] for entry in current.get("verification", ())}
    for item in current["should_run"]:
        line = f"{item['artifact']} {item['version']} {item['digest'][:19]}…"
        client.voice.item(f"{line} {reasons.get(item['artifact'], '')}".rstrip())
    for warning in current["doubts"]:
        client.voice.item(warning)
    return YES


def do_withdraw(client: Portal, args: argparse.Namespace) -> int:
    """Withdraw a change request that has not started deploying."""
    number = number_of(args.change_request)
    body = {"comment": args.comment} if args.comment else {}
    client.voice.result = client.post(f"change-requests/{number}/withdraw/", body)
    client.voice.say(f"CR-{number} was withdrawn.")
    return YES


def do_doctor(client: Portal, args: argparse.Namespace) -> int:
    """Check the connection, clock, CI system, Git history, token and project."""
    info, checkout = client.voice.say, Checkout()
    info(f"Server: {client.url}")
    response = fetch("GET", f"{client.url}/livez", ca_file=client.ca_file)
    if response.status != 200:
        raise Stop(
            NOT_TOLD,
            f"{client.url} returned HTTP {response.status}. Check that it is a Gatehouse server.",
        )
    if skew := clock_skew(response.headers.get("date")):
        info(
            f"Clock: differs from the server by {skew:.0f} seconds. Identity tokens may be rejected."
        )
    ci = this_ci()
    info(f"CI: {ci.name}")
    info(f"Commit: {checkout.commit or checkout.why_not}")
    if checkout.commit and checkout.git("rev-parse", "--is-shallow-repository") == "true":
        info("History: shallow clone. Fetch the full history so that all authors are found.")
    me = client.get("me/")
    token = me.get("token") or {}
    client.voice.result = {"me": me, "ci": ci.name}
    info(
        f"Account: {me['username']}, {', '.join(token.get('scopes', ()))}, until {token.get('expires_at')}"
    )
    environments = [item["name"] for item in client.pages(f"{client.project}environments/")]
    info(f"Project: {args.project}, with {', '.join(environments) or 'no environments'}")
    return YES


def clock_skew(date: str | None) -> float:
    """Return the clock difference in seconds, or 0 if it is negligible."""
    from email.utils import parsedate_to_datetime

    if not date:
        return 0.0
    skew = time.time() - parsedate_to_datetime(date).timestamp()
    return skew if abs(skew) > 10 else 0.0
