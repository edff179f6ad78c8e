"""The subcommands for change requests. Each docstring is also the help text of its command."""

from __future__ import annotations

import argparse
import json
import os
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.artifacts import resolve_version
from integrations.cli.src.change_requests import (
    export_change_request,
    find_request,
    parse_request_number,
    print_warnings,
    register_approval_job,
    submit_change_request,
)
from integrations.cli.src.ci import detect_ci, expand_variables, get_run_id
from integrations.cli.src.detach import request_and_detach
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_PENDING,
    EXIT_SUCCESS,
    EXIT_USAGE,
    CommandError,
)
from integrations.cli.src.manual_fixes import warn_about_manual_fixes
from integrations.cli.src.releases import identify_release
from integrations.cli.src.reruns import skip_if_outdated
from integrations.cli.src.verdicts import (
    report_current_verdict,
    wait_for_verdict,
)

ROLLBACK_WARNINGS = ("skipped_versions", "partial_rollback", "uncertain_state")


def handle_request(client: ApiClient, args: argparse.Namespace) -> int:
    """Submit a change request to deploy a release to an environment."""
    args.release_version = resolve_version(args)
    return request_release(client, identify_release(client, args.release_version), args)


def request_release(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    if args.no_downgrade and args.wait and args.wait_for in ("approved", "clearance"):
        raise CommandError(
            EXIT_USAGE,
            f"--no-downgrade cannot be used with --for {args.wait_for}, because a skipped build "
            "also exits with 0. Use --for queued, then gatehouse deploy --no-downgrade.",
        )
    if args.detach:
        return skip_if_outdated(client, args, lambda: request_and_detach(client, release, args))
    return skip_if_outdated(
        client,
        args,
        lambda: track_change_request(client, submit_change_request(client, release, args), args),
    )


def handle_rollback(client: ApiClient, args: argparse.Namespace) -> int:
    """Request a rollback to the last good state, or to the named one."""
    if args.version and args.version != os.environ.get("GATEHOUSE_VERSION"):
        raise CommandError(
            EXIT_USAGE,
            "To roll back to a given version, use --to.",
        )
    path = f"{client.project_path}environments/{args.environment}/rollback/"
    body = {"reason": args.reason}
    if args.to:
        body["to"] = args.to
    if args.everywhere:
        body["everywhere"] = True
    try:
        created = client.post(path, body)
    except CommandError as error:
        if "change_request" not in error.problem:
            raise
        created = client.get(f"change-requests/{error.problem['change_request']}/")
        if created["kind"] != "rollback":
            raise
    print_rollback(client, created, args)
    if not args.to:
        warn_about_manual_fixes(client, args.environment)
    return track_rollbacks(client, created, args)


def track_rollbacks(client: ApiClient, created: dict[str, Any], args: argparse.Namespace) -> int:
    """Return the worst status, and end with the other environments that are still pending."""
    others = created.get("elsewhere", [])
    statuses = [track_other_rollback(client, row, args) for row in others]
    pending = [row for row, status in zip(others, statuses) if status == EXIT_PENDING]
    if args.everywhere:
        client.console.result["elsewhere"] = created["elsewhere"]
    statuses.append(track_change_request(client, int(created["number"]), args))
    for row in pending:
        client.console.warn(
            f"{row['environment']} is not rolled back yet. To follow it, run gatehouse wait "
            f"CR-{row['change_request']}."
        )
    return EXIT_FAILURE if EXIT_FAILURE in statuses else max(statuses)


def track_other_rollback(
    client: ApiClient, result: dict[str, Any], args: argparse.Namespace
) -> int:
    name, number = result["environment"], result["change_request"]
    if number is None:
        client.console.warn(f"{name} was not rolled back. {result['error']}")
        return EXIT_FAILURE
    rollback = client.get(f"change-requests/{number}/")
    version = rollback["release"]["version"]
    client.console.info(f"CR-{number} requests the rollback of {name} to {version}.")
    print_warnings(client, rollback)
    # A clearance is for the job of one environment.
    is_waiting = args.wait and args.wait_for not in ("clearance", "queued")
    return (wait_for_verdict if is_waiting else report_current_verdict)(client, number, args)


def print_rollback(client: ApiClient, created: dict[str, Any], args: argparse.Namespace) -> None:
    items = client.get(f"releases/{created['release']['id']}/")["items"]
    versions = ", ".join(f"{item['artifact']} {item['version']}" for item in items)
    client.console.info(f"Rollback to {versions}.")
    if not args.everywhere:
        warn_about_other_environments(client, args.environment, items)
    if created.get("immediate") and created["state"] != "blocked":
        client.console.item("Your team is notified, and another person reviews it afterward.")
    for risk in created["risks"]:
        if risk["code"] == "skipped_versions" and not args.to:
            client.console.item(
                f"{risk['message']} The later states have quarantined content or a deleted model, "
                "or were rolled back."
            )
        elif risk["code"] in ROLLBACK_WARNINGS and risk["severity"] == "warning":
            client.console.item(risk["message"])
    for warning in created.get("warnings", ()):
        client.console.warn(warning)
    print_warnings(client, created)


def warn_about_other_environments(
    client: ApiClient, name: str, restored: list[dict[str, Any]]
) -> None:
    """Name the other production environments that have content which this rollback replaces."""
    path = f"{client.project_path}environments/"
    rows = client.paginate(path)
    production = [
        row["name"] for row in rows if row["tier"] == "production" and not row["retired_at"]
    ]
    if name not in production or len(production) == 1:
        return
    deployed = {other: client.get(f"{path}{other}/")["should_run"] for other in production}
    digests = {item["artifact"]: item["digest"] for item in restored}
    replaced = set()
    for item in deployed.pop(name):
        if digests.get(item["artifact"], item["digest"]) != item["digest"]:
            replaced.add(item["digest"])
    for other, items in deployed.items():
        if any(item["digest"] in replaced for item in items):
            client.console.warn(
                f"{other} has the same content. To roll it back too, repeat this with --everywhere."
            )


def track_change_request(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Export the change request, then wait for it or report its status."""
    export_change_request(client, number, args)
    if args.hold:
        register_approval_job(client, number, args)
    return (
        wait_for_verdict(client, number, args)
        if args.wait
        else report_current_verdict(client, number, args)
    )


def handle_wait(client: ApiClient, args: argparse.Namespace) -> int:
    """Wait for the verdict on a change request."""
    reference = args.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    number = (
        parse_request_number(reference)
        if reference
        else find_request(client, resolve_version(args))
    )
    export_change_request(client, number, args)
    return wait_for_verdict(client, number, args)


def handle_finish(client: ApiClient, args: argparse.Namespace) -> int:
    """Report the result of the deployment that this run was cleared for."""
    body = {"run": get_run_id(args), "result": args.result, "comment": args.comment}
    if args.result == "failed" and not args.comment:
        body["comment"] = f"See {expand_variables(detect_ci().build_url) or 'the pipeline log'}."
    deployment = client.post(
        f"{client.project_path}environments/{args.environment}/gate/result/", body
    )
    client.console.result = deployment
    client.console.info(f"CR-{deployment['change_request']}: the deployment {deployment['state']}.")
    return EXIT_SUCCESS


def handle_stop(client: ApiClient, args: argparse.Namespace) -> int:
    """Stop a running deployment, and restore the previous state."""
    number = parse_request_number(args.change_request)
    body = {"reason": args.reason, "lost": args.lost}
    stopped = client.console.result = client.post(f"change-requests/{number}/stop/", body)
    is_running = stopped["state"] in ("deploying", "verifying")
    client.console.info(f"CR-{number} {'is being stopped' if is_running else 'has ended'}.")
    for message in stopped["stop"]["messages"]:
        client.console.item(message)
    for warning in stopped["stop"].get("warnings", ()):
        client.console.warn(warning)
    if rollback := stopped["stop"]["rollback"]:
        print_warnings(client, client.get(f"change-requests/{rollback}/"))
    return EXIT_FAILURE if stopped["stop"]["rollback_error"] else EXIT_SUCCESS


def handle_unpin(client: ApiClient, args: argparse.Namespace) -> int:
    """Let promotions resume after a rollback."""
    path = f"{client.project_path}environments/{args.environment}/unpin/"
    client.request("POST", path, body=json.dumps({"reason": args.reason}).encode(), is_empty=True)
    client.console.info(f"{args.environment} was unpinned.")
    return EXIT_SUCCESS


def handle_withdraw(client: ApiClient, args: argparse.Namespace) -> int:
    """Withdraw a change request that has not started deploying."""
    number = parse_request_number(args.change_request)
    body = {"comment": args.comment} if args.comment else {}
    client.console.result = client.post(f"change-requests/{number}/withdraw/", body)
    client.console.info(f"CR-{number} was withdrawn.")
    return EXIT_SUCCESS
