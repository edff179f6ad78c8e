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


def do_register(portal: Portal, settings: argparse.Namespace) -> int:
    """Tell the portal what was built, by digest."""
    made = register(portal, settings.what, settings)
    portal.voice.result = made
    if settings.report:
        portal.voice.result["evidence"] = send_reports(portal, made, settings.report, settings)
    return YES


def do_report(portal: Portal, settings: argparse.Namespace) -> int:
    """Send reports about something that was registered: tests, coverage, scans, metrics."""
    version = version_of(settings)
    items = registered(portal, version, [settings.artifact] if settings.artifact else [])
    if len(items) > 1:
        names = ", ".join(item["artifact"] for item in items)
        raise Stop(
            WRONG_USE,
            f"What is it about? The version {version} has {names}: name one with --artifact.",
        )
    portal.voice.result["evidence"] = send_reports(portal, items[0], settings.files, settings)
    return YES


def do_release(portal: Portal, settings: argparse.Namespace) -> int:
    """Seal what is registered under the version as a release."""
    version = version_of(settings)
    notes = read_text(settings.notes_file) if settings.notes_file else ""
    portal.voice.result = seal(
        portal, version, registered(portal, version, settings.artifact), notes
    )
    return YES


def do_request(portal: Portal, settings: argparse.Namespace) -> int:
    """Ask for a release to be put on an environment."""
    settings.version_there = version_of(settings)
    return after_asking(portal, ask_for(portal, settings.version_there, settings), settings)


def after_asking(portal: Portal, number: int, settings: argparse.Namespace) -> int:
    """Hand the number on, and wait in the way that was chosen."""
    hand_on(portal, number, settings)
    if settings.hold:
        leave_on_hold(portal, number, settings)
    return follow(portal, number, settings) if settings.wait else standing(portal, number, settings)


def do_ship(portal: Portal, settings: argparse.Namespace) -> int:
    """Register, report, release and request in one call."""
    things: dict[str, list[str]] = {}
    for flag, value in settings.things or ():
        if flag == "--artifact":
            reports = things.setdefault(value, [])
        elif things:
            reports.append(value)
        else:
            raise Stop(WRONG_USE, "--report comes after the --artifact that it is about.")
    if not things:
        raise Stop(WRONG_USE, "Name what to ship: --artifact IMAGE@sha256:…, once for each.")
    items = []
    for what, reports in things.items():
        items.append(register(portal, what, settings))
        if reports:
            send_reports(portal, items[-1], reports, settings)
    settings.version_there = version_of(settings)
    release = seal(portal, settings.version_there, items, "")
    return after_asking(portal, ask_for(portal, release["id"], settings), settings)


def do_wait(portal: Portal, settings: argparse.Namespace) -> int:
    """Wait for the verdict about a change request."""
    named = settings.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    number = number_of(named) if named else find_request(portal, version_of(settings))
    hand_on(portal, number, settings)
    return follow(portal, number, settings)


def do_finish(portal: Portal, settings: argparse.Namespace) -> int:
    """Report how the deployment ended that this run was cleared for."""
    body = {"run": run_id(settings), "result": settings.result, "comment": settings.comment}
    if settings.result == "failed" and not settings.comment:
        body["comment"] = f"See {filled(this_ci().build) or 'the log of the pipeline'}."
    deployment = portal.post(
        f"{portal.project}environments/{settings.environment}/gate/result/", body
    )
    portal.voice.result = deployment
    portal.voice.say(f"CR-{deployment['change_request']}: the deployment {deployment['state']}.")
    return YES


def do_check(portal: Portal, settings: argparse.Namespace) -> int:
    """Check whether a release would pass the gates, and list freezes and locks; nothing is created."""
    body = {"release": version_of(settings), "environment": settings.environment}
    try:
        found = portal.post(f"{portal.project}check/", body)
    except Stop as stop:
        if stop.status != NOT_ALLOWED or stop.problem.get("status") != 404:
            raise
        portal.get(portal.project)  # says so if it is the project that cannot be seen
        raise Stop(NOT_TOLD, "This portal is too old for check: it has no such call.") from stop
    portal.voice.result = found
    portal.voice.say("It would pass." if found["would_pass"] else "It would not pass.")
    for gate in found.get("gates", ()):
        if gate["outcome"] not in ("pass", "waived"):
            portal.voice.item(f"{gate['name']}: {gate['detail']} {gate.get('satisfied_by', '')}")
    for reason in found.get("may_begin", {}).get("reasons", ()):
        portal.voice.item(f"It could not start now: {reason}")
    for rule in found.get("rules", ()):
        people = (
            ", ".join(person["name"] for person in rule.get("eligible", ())) or "nobody at present"
        )
        portal.voice.item(
            f"{rule.get('title') or rule['name']}: needs {rule['required']}; may sign: {people}."
        )
    return YES if found["would_pass"] is True else NO


def do_verify(portal: Portal, settings: argparse.Namespace) -> int:
    """Ask whether an image or a file is approved for an environment now."""
    thing = described(settings.what, settings)
    digest, there = thing["digest"], settings.environment
    now = portal.get(f"{portal.project}environments/{there}/")
    portal.voice.result = {"digest": digest, "environment": there, "approved": False}
    known = portal.get(f"{portal.project}artifact-versions/", digest=digest)["results"]
    if not known:
        raise Stop(NO, f"{digest} was never registered in this project.")
    if any(version["barred"] for version in known):
        raise Stop(NO, f"{digest} was found to be bad: {portal.url}/bars/ says why.")
    by = next(
        (each["change_request"] for each in now["should_run"] if each["digest"] == digest), None
    )
    reasons = []
    if by is None:
        by = find_request_with(portal, there, digest)
        if by is None:
            raise Stop(NO, f"Nothing that is approved for {there} has {digest}.")
        reasons = portal.get(f"change-requests/{by}/clearance/")["reasons"]
    portal.voice.result.update(approved=not reasons, change_request=by)
    portal.voice.say(
        f"CR-{by} {'asks for it and may not begin yet' if reasons else 'approves it'} on {there}."
    )
    for reason in reasons:
        portal.voice.item(reason)
    return PENDING if reasons else YES


def do_status(portal: Portal, settings: argparse.Namespace) -> int:
    """Show what runs on an environment and what is on its way there."""
    place = f"{portal.project}environments/{settings.environment}/"
    now = portal.get(place)
    portal.voice.result = now
    since = f" since {now['since']}, by CR-{now['change_request']}" if now["change_request"] else ""
    portal.voice.say(f"{settings.environment}: {now['release'] or 'nothing yet'}{since}")
    reasons = {entry["artifact"]: entry["reason"] for entry in now.get("verification", ())}
    for each in now["should_run"]:
        line = f"{each['artifact']} {each['version']} {each['digest'][:19]}…"
        portal.voice.item(f"{line} {reasons.get(each['artifact'], '')}".rstrip())
    for doubt in now["doubts"]:
        portal.voice.item(doubt)
    return YES


def do_withdraw(portal: Portal, settings: argparse.Namespace) -> int:
    """Take back a change request that has not begun."""
    number = number_of(settings.change_request)
    body = {"comment": settings.comment} if settings.comment else {}
    portal.voice.result = portal.post(f"change-requests/{number}/withdraw/", body)
    portal.voice.say(f"CR-{number} is withdrawn.")
    return YES


def do_doctor(portal: Portal, settings: argparse.Namespace) -> int:
    """Say what works from here: address, clock, CI, history, token, project."""
    say, checkout = portal.voice.say, Checkout()
    say(f"Portal: {portal.url}")
    answer = fetch("GET", f"{portal.url}/livez", ca_file=portal.ca_file)
    if answer.status != 200:
        raise Stop(NOT_TOLD, f"{portal.url} answered {answer.status}, not as Gatehouse does.")
    if skew := clock_skew(answer.headers.get("date")):
        say(f"Clock: {skew:.0f} seconds away from the portal's; identity tokens may be refused.")
    ci = this_ci()
    say(f"CI: {ci.name}")
    say(f"Commit: {checkout.commit or checkout.why_not}")
    if checkout.commit and checkout.git("rev-parse", "--is-shallow-repository") == "true":
        say("History: a shallow clone. It may hide authors; fetch all of it.")
    me = portal.get("me/")
    token = me.get("token") or {}
    portal.voice.result = {"me": me, "ci": ci.name}
    say(
        f"Account: {me['username']}, {', '.join(token.get('scopes', ()))}, until {token.get('expires_at')}"
    )
    environments = [each["name"] for each in portal.pages(f"{portal.project}environments/")]
    say(f"Project: {settings.project}, with {', '.join(environments) or 'no environments'}")
    return YES


def clock_skew(date: str | None) -> float:
    """Return how many seconds the clocks differ, if it is worth telling."""
    from email.utils import parsedate_to_datetime

    if not date:
        return 0.0
    skew = time.time() - parsedate_to_datetime(date).timestamp()
    return skew if abs(skew) > 10 else 0.0
