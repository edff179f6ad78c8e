"""The ``deploy`` command: run the team's own deployment step under an approved change request."""

from __future__ import annotations

import argparse
import os
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import (
    RUN_HELP,
    add_rerun_options,
    add_string_options,
    parse_duration,
    parse_environment,
    require_non_empty,
)
from integrations.cli.src.change_requests import (
    UNFINISHED_STATES,
    export_change_request,
    print_serious_risks,
)
from integrations.cli.src.ci import get_run_id
from integrations.cli.src.deploy_requests import find_request_to_deploy, request_redeployment
from integrations.cli.src.deployment_job import (
    REPORT_RETRY_SECONDS,
    DeploymentJob,
    post_claim,
)
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_SUCCESS,
    EXIT_USAGE,
    UNEXPECTED_ERRORS,
    CommandError,
    to_command_error,
)
from integrations.cli.src.release_files import prepare_release_files
from integrations.cli.src.report_only import deploy_unrecorded, prepare_report_only
from integrations.cli.src.reruns import skip_deployed_request, skip_if_outdated
from integrations.cli.src.uploads import parse_upload_location
from integrations.cli.src.verdicts import wait_for_clearance

if TYPE_CHECKING:
    from collections.abc import Mapping


def add_deploy_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``deploy``."""
    parser.add_argument("environment", type=parse_environment)
    parser.add_argument(
        "--request",
        type=require_non_empty,
        metavar="CR-42",
        help="change request to deploy (default: the one for this version and environment)",
    )
    add_string_options(parser, run=RUN_HELP)
    parser.add_argument(
        "--timeout",
        type=parse_duration,
        default=3600.0,
        help="maximum wait for clearance, such as 90, 30m or 2h (default: 1h)",
    )
    parser.add_argument(
        "--through-blocks", action="store_true", help="keep waiting while a gate fails"
    )
    parser.add_argument(
        "--verify",
        type=require_non_empty,
        action="append",
        metavar="PATH",
        help="refuse to deploy unless this file is in the release; can be a pattern or repeated",
    )
    parser.add_argument(
        "--fetch",
        action="store_true",
        help="first download the files for --verify from their registered URIs",
    )
    parser.add_argument(
        "--save-checksums",
        type=parse_upload_location,
        metavar="STORE",
        help="after deploying, list the verified files in the build store, for use during an outage",
    )
    add_rerun_options(parser)
    parser.add_argument(
        "program",
        nargs="+",
        metavar="COMMAND",
        help="deployment command and its arguments, after --",
    )
    parser.set_defaults(wait_for="clearance", dotenv="")


def handle_deploy(client: ApiClient, args: argparse.Namespace) -> int:
    """Wait for clearance, run your deployment command and report its result."""
    from shutil import which

    if which(args.program[0]) is None:
        raise CommandError(
            EXIT_USAGE, f"Cannot run {args.program[0]}: it does not exist or is not executable."
        )
    if args.fetch and not args.verify:
        raise CommandError(
            EXIT_USAGE, "--fetch requires --verify PATH, which names the destination."
        )
    if args.redeploy and args.request and args.no_downgrade:
        raise CommandError(
            EXIT_USAGE,
            "--request with --no-downgrade deploys only that request. To redeploy, omit one of them.",
        )
    return skip_if_outdated(client, args, lambda: deploy_to_environment(client, args))


def deploy_to_environment(client: ApiClient, args: argparse.Namespace) -> int:
    """Deploy in the environment's mode, or fail open."""
    path = f"{client.project_path}environments/{args.environment}/"
    token = os.urandom(32).hex()
    try:
        environment = client.get(path)
        client.check_fail_open(environment, environment["name"])
        finish = (
            prepare_report_only(client, environment["name"], token, args)
            if environment.get("report_only")
            else None
        )
    except (CommandError, *UNEXPECTED_ERRORS) as cause:
        error = to_command_error(cause)
        # That request would stay queued, and be deployed a second time.
        if not (client.fail_open and error.is_outage) or (args.request and args.no_downgrade):
            raise
        client.console.result["failed_open"] = True
        return deploy_unrecorded(client, f"{error.message} Deploying because of --fail-open.", args)
    return finish() if finish else deploy_with_clearance(client, environment, token, args)


def deploy_with_clearance(
    client: ApiClient, environment: Mapping[str, Any], token: str, args: argparse.Namespace
) -> int:
    """Deploy to an enforced environment."""
    path = f"{client.project_path}environments/{args.environment}/"
    if client.get(f"{path}target/")["executor"] not in ("pipeline", "manual"):
        raise CommandError(
            EXIT_USAGE,
            f"Gatehouse deploys to {args.environment} itself. Set its deployment target to "
            "Pipeline, or use gatehouse wait.",
        )
    request = find_request_to_deploy(client, environment["name"], args)
    if args.redeploy and request["state"] not in UNFINISHED_STATES:
        request = request_redeployment(client, request, args)
    number = int(request["number"])
    export_change_request(client, number, args)
    if request["state"] == "deployed":
        return skip_deployed_request(client, request, args)
    if request["state"] not in UNFINISHED_STATES:
        return wait_for_clearance(client, number, args) or EXIT_FAILURE  # the gate says why
    files = prepare_release_files(client, request["release"]["id"], args)
    args.run = get_run_id(args)  # under nohup, the parent process can change during the wait
    # A report may have arrived after the approval. Lists do not include risks.
    print_serious_risks(client, client.get(f"change-requests/{number}/"))
    status = wait_for_clearance(client, number, args, files.verify)
    if status != EXIT_SUCCESS:
        return status
    body = {"run": args.run, "change_request": number, "token": token}
    deadline = time.monotonic() + REPORT_RETRY_SECONDS  # the approval is used up by now
    claim = client.retry(deadline, post_claim, client, "claim", body, files.describe(), args)
    claim.update(change_request=number, kind=request["kind"])
    return DeploymentJob(client, claim, token).run(args.program, environment["name"], files)
