"""``--detach``: end the run after its request, and leave the deployments to Gatehouse."""

from __future__ import annotations

import argparse
import time
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.change_requests import (
    export_change_request,
    submit_change_request,
)
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_SUCCESS
from integrations.cli.src.verdicts import VerdictPoller, format_reasons, report_current_verdict

MAX_CHECKING_SECONDS = 120.0


def request_and_detach(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    """Request the release, and fail if a gate stops it here or after an automatic promotion."""
    path = list_promotion_path(client, args.environment)
    while True:  # a rerun continues after the environments that have the release
        current = client.get(f"{client.project_path}environments/{path.pop(0)['name']}/")
        if (
            path
            and current["report_only"]
            and current["release"] == args.release_version
            and not args.redeploy
        ):
            client.console.info(f"{current['release']} is already deployed to {current['name']}.")
            continue
        args.environment = current["name"]
        number = submit_change_request(client, release, args)
        export_change_request(client, number, args)
        if wait_until_checked(client, number, args) != "deployed" or not path:
            break
    if report_current_verdict(client, number, args) != EXIT_SUCCESS:
        return EXIT_FAILURE
    if client.console.result["done"]:
        return EXIT_SUCCESS
    client.console.info(describe_start(client, number, args.environment))
    return check_later_environments(client, release, path, args)


def check_later_environments(
    client: ApiClient, release: int | str, path: list[Any], args: argparse.Namespace
) -> int:
    """A missing report fails the run too, unless ``--through-blocks`` says that it can still arrive."""
    codes = {"gate_failed"} if args.through_blocks else {"gate_failed", "gate_inconclusive"}
    for environment in path:
        if not environment["report_only"] and (
            failures := find_failed_gates(client, release, environment["name"], codes)
        ):
            client.console.info(f"The request for {environment['name']} will be blocked:")
            for line in format_reasons(failures):
                client.console.item(line)
            return EXIT_FAILURE
        client.console.info(f"After that, Gatehouse requests {environment['name']}.")
    return EXIT_SUCCESS


def list_promotion_path(client: ApiClient, first: str) -> list[Any]:
    """Return the environment, and those that a release then reaches by automatic promotion."""
    path = [client.get(f"{client.project_path}environments/{first}/")]
    rows = [
        row
        for row in client.paginate(f"{client.project_path}environments/")
        if not row["retired_at"]
    ]
    later = sorted(
        (row for row in rows if row["position"] > path[0]["position"]),
        key=lambda row: row["position"],
    )
    for row in (*path, *later):  # during an outage, the run would deploy to all of them
        client.check_fail_open(row, row["name"])
    for row in later:
        if not row["auto_promote"]:
            client.console.warn(
                f"{row['name']} has no automatic promotion, so someone must request it."
            )
            break
        path.append(row)
    return path


def wait_until_checked(client: ApiClient, number: int, args: argparse.Namespace) -> str:
    """Return the request's state once its gates are evaluated."""
    poller = VerdictPoller(client, number)
    deadline = time.monotonic() + min(args.timeout, MAX_CHECKING_SECONDS)
    while client.retry(deadline, poller.wait_for_change, deadline):
        if poller.verdict["state"] not in ("submitted", "checking"):
            break
    return str(poller.verdict["state"])


def describe_start(client: ApiClient, number: int, environment: str) -> str:
    target = client.get(f"{client.project_path}environments/{environment}/target/")
    if target.get("trigger"):
        action = f"Gatehouse starts the deployment job for {environment}"
    elif target["executor"] in ("pipeline", "manual"):
        action = f"someone must start the deployment, because {environment} has no trigger"
    else:
        action = f"Gatehouse deploys to {environment}"
    return f"This run does not wait. Once CR-{number} is cleared, {action}."


def find_failed_gates(
    client: ApiClient, release: int | str, environment: str, codes: set[str]
) -> list[Any]:
    body = {"release": release, "environment": environment}
    reasons = client.post(f"{client.project_path}check/", body).get("reasons", ())
    return [reason for reason in reasons if reason["code"] in codes]
