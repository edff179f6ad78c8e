"""``deploy`` in a report-only environment, which needs no approval."""

from __future__ import annotations

import argparse
import os
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.artifacts import get_build_version
from integrations.cli.src.change_requests import (
    UNFINISHED_STATES,
    export_change_request,
)
from integrations.cli.src.deploy_requests import find_named_request
from integrations.cli.src.deployment_job import DeploymentJob, post_claim, run_deploy_command
from integrations.cli.src.errors import EXIT_PENDING, CommandError
from integrations.cli.src.fail_open import WaitBudget
from integrations.cli.src.release_files import (
    ReleaseFiles,
    UnverifiedFileError,
    prepare_release_files,
)
from integrations.cli.src.reruns import (
    check_not_outdated,
    skip_deployed_request,
)
from integrations.cli.src.supervisor import Supervisor
from integrations.cli.src.verdicts import report_current_verdict

if TYPE_CHECKING:
    from collections.abc import Callable


TURN_POLL_SECONDS = 3.0


def prepare_report_only(
    client: ApiClient, environment: str, token: str, args: argparse.Namespace
) -> Callable[[], int]:
    """Record the start of the deployment. Return the remaining work, which must not fail open."""
    client.console.result["report_only"] = True
    args.environment = environment  # the job may use a former name
    request = find_named_request(client, environment, args)
    version = (
        request["release"]["version"] if request else (args.version or get_build_version())[:200]
    )
    body = {"token": token, "release": version}
    if request and (args.request or not args.no_downgrade):
        body["change_request"] = request["number"]
    if args.no_downgrade:
        body["no_downgrade"] = True
    check_not_outdated(client, version, args)
    if args.request and args.no_downgrade and request["state"] not in UNFINISHED_STATES:
        return lambda: report_ended_request(client, request["number"], args)
    files = prepare_report_only_files(client, version, args)
    try:
        claim = claim_in_turn(client, body, files, args)
    except CommandError as error:
        if error.is_outage and files:
            files.verify()  # the release is known, so failing open excuses no other file
        if error.problem.get("code") != "request_ended":
            raise
        return lambda: report_ended_request(client, request["number"], args)
    return lambda: run_report_only(client, claim, token, files, args)


def run_report_only(
    client: ApiClient, claim: Any, token: str, files: ReleaseFiles | None, args: argparse.Namespace
) -> int:
    if claim is None:
        reason = "This version has no release. Deploying in report-only mode."
        return deploy_unrecorded(client, reason, args)
    export_change_request(client, claim["change_request"], args)
    client.console.result["would_block"] = claim["would_block"]
    client.console.info(f"{args.environment} is report-only, so no approval is requested.")
    for message in dict.fromkeys(row["message"] for row in claim["would_block"]):
        client.console.item(f"Would block: {message}")
    job = DeploymentJob(client, claim, token, report_only=True)
    return job.run(args.program, args.environment, files)


def prepare_report_only_files(
    client: ApiClient, version: str, args: argparse.Namespace
) -> ReleaseFiles | None:
    """Fetch and verify the release's files. A build that failed open has no release."""
    releases = version and client.get(f"{client.project_path}releases/", version=version)["results"]
    if releases:
        return prepare_release_files(client, releases[0]["id"], args)
    if args.verify and not client.fail_open:
        raise UnverifiedFileError(
            f"Cannot verify {args.verify[0]}, because release {version} does not exist. Run "
            "gatehouse release first."
        )
    return None


def claim_in_turn(
    client: ApiClient, body: dict[str, Any], files: ReleaseFiles | None, args: argparse.Namespace
) -> Any:
    """Return the claim, or None without a release. ``--no-downgrade`` waits for other deployments."""
    deadline, waiting_for = time.monotonic() + args.timeout, ""

    def claim() -> Any:
        if files:
            files.verify()
        return post_claim(client, "report-only", body, files.describe() if files else {}, args)

    while True:
        try:
            return (client.retry(deadline, claim) if waiting_for else claim())["claim"]
        except CommandError as error:
            if error.problem.get("code") != "being_carried_out":
                raise
            if (remaining := deadline - time.monotonic()) <= 0:
                raise CommandError(EXIT_PENDING, f"Timed out. {error.message}") from error
            if error.message != waiting_for:
                waiting_for = error.message
                client.console.info(f"{waiting_for} Waiting for it to end.")
        client.fail_open = WaitBudget() if client.fail_open else None  # this wait is no outage
        time.sleep(min(TURN_POLL_SECONDS, remaining))


def report_ended_request(client: ApiClient, number: int, args: argparse.Namespace) -> int:
    """Say why the named request is not deployed again."""
    export_change_request(client, number, args)
    request = client.get(f"change-requests/{number}/")
    if request["state"] == "deployed":
        return skip_deployed_request(client, request, args)
    return report_current_verdict(client, number, args)


def deploy_unrecorded(client: ApiClient, reason: str, args: argparse.Namespace) -> int:
    """Run the command without a deployment to report on, and without the artifact variables."""
    client.console.warn(f"{reason} The result will not be recorded.")
    unchecked = {
        "--fetch": args.fetch,
        "--verify": args.verify,
        "--no-downgrade": args.no_downgrade,
    }
    if options := ", ".join(option for option, is_given in unchecked.items() if is_given):
        client.console.warn(f"The command runs without the protection of {options}.")
    variables = {
        **os.environ,
        "GATEHOUSE_ENVIRONMENT": args.environment,
        "GATEHOUSE_RELEASE": args.version or get_build_version(),
    }
    return run_deploy_command(Supervisor(), args.program, variables, client.console)[1]
