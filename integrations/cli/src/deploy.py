"""The ``deploy`` command: run the team's own deployment step under an approved change request."""

from __future__ import annotations

import argparse
import os
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import (
    RUN_HELP,
    add_string_options,
    parse_duration,
    require_non_empty,
)
from integrations.cli.src.artifacts import get_build_version, resolve_version
from integrations.cli.src.change_requests import (
    UNFINISHED_STATES,
    export_change_request,
    parse_request_number,
    print_serious_risks,
)
from integrations.cli.src.ci import get_run_id
from integrations.cli.src.deployment_job import (
    REPORT_RETRY_SECONDS,
    DeploymentJob,
    run_deploy_command,
)
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_SUCCESS,
    EXIT_USAGE,
    UNEXPECTED_ERRORS,
    CommandError,
    to_command_error,
)
from integrations.cli.src.supervisor import Supervisor
from integrations.cli.src.verdicts import wait_for_clearance

if TYPE_CHECKING:
    from collections.abc import Mapping


def add_deploy_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of ``deploy``."""
    parser.add_argument("environment", type=require_non_empty)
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
    path = f"{client.project_path}environments/{args.environment}/"
    token = os.urandom(32).hex()
    try:
        environment = client.get(path)
        client.check_fail_open(environment, environment["name"])
        claim = (
            claim_report_only(client, environment["name"], token, args)
            if environment.get("report_only")
            else None
        )
    except (CommandError, *UNEXPECTED_ERRORS) as cause:
        error = to_command_error(cause)
        if not (client.fail_open and error.is_outage):
            raise
        client.console.result["failed_open"] = True
        return deploy_unrecorded(client, f"{error.message} Deploying because of --fail-open.", args)
    if not environment.get("report_only"):
        return deploy_with_clearance(client, environment, token, args)
    if claim is None:
        return deploy_unrecorded(
            client, "This version has no release. Deploying in report-only mode.", args
        )
    return DeploymentJob(client, claim, token, report_only=True).run(
        args.program, environment["name"]
    )


def claim_report_only(
    client: ApiClient, environment: str, token: str, args: argparse.Namespace
) -> Any:
    """Record the start of a report-only deployment. Return its claim, or None if there is no release."""
    body = {"token": token, "release": (args.version or get_build_version())[:200]}
    if request := find_named_request(client, environment, args):
        body["change_request"] = request["number"]
    claim = client.post(f"{client.project_path}environments/{environment}/gate/report-only/", body)[
        "claim"
    ]
    client.console.result["report_only"] = True
    if claim:
        export_change_request(client, claim["change_request"], args)
        client.console.result["would_block"] = claim["would_block"]
        client.console.info(f"{environment} is report-only, so no approval is requested.")
        for message in dict.fromkeys(row["message"] for row in claim["would_block"]):
            client.console.item(f"Would block: {message}")
    return claim


def deploy_unrecorded(client: ApiClient, reason: str, args: argparse.Namespace) -> int:
    """Run the command without a deployment to report on, and without the artifact variables."""
    client.console.warn(f"{reason} The result will not be recorded.")
    variables = {
        **os.environ,
        "GATEHOUSE_ENVIRONMENT": args.environment,
        "GATEHOUSE_RELEASE": args.version or get_build_version(),
    }
    return run_deploy_command(Supervisor(), args.program, variables, client.console)[1]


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
    number = int(request["number"])
    export_change_request(client, number, args)
    if request["state"] == "deployed":
        return skip_deployed_request(client, number, client.get(path))
    args.run = get_run_id(args)  # under nohup, the parent process can change during the wait
    # A report may have arrived after the approval. Lists do not include risks.
    print_serious_risks(client, client.get(f"change-requests/{number}/"))
    status = wait_for_clearance(client, number, args)
    if status != EXIT_SUCCESS:
        return status
    body = {"run": args.run, "change_request": number, "token": token}
    deadline = time.monotonic() + REPORT_RETRY_SECONDS  # the approval is used up by now
    claim = client.retry(deadline, client.post, f"{path}gate/claim/", body)
    claim.update(change_request=number, kind=request["kind"])
    return DeploymentJob(client, claim, token).run(args.program, environment["name"])


def find_named_request(client: ApiClient, environment: str, args: argparse.Namespace) -> Any:
    """Return the environment's change request that the option or variable names, or None."""
    reference = args.request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    if not reference:
        return None
    request = client.get(f"change-requests/{parse_request_number(reference)}/")
    if (request["project"], request["environment"]) == (args.project, environment):
        return request
    if args.request:  # the variable may be left from the job for an earlier environment
        raise CommandError(
            EXIT_USAGE,
            f"CR-{request['number']} is for {request['project']}/{request['environment']}, "
            f"not {args.project}/{environment}.",
        )
    return None


def find_request_to_deploy(client: ApiClient, environment: str, args: argparse.Namespace) -> Any:
    """Return the named change request, or else this version's open or newest one."""
    request = find_named_request(client, environment, args)
    if request and (args.request or request["state"] in UNFINISHED_STATES):
        return request
    # A rerun keeps the first run's variable, but is meant for a rollback or a retry.
    version = request["release"]["version"] if request else resolve_version(args)
    path = f"{client.project_path}change-requests/"
    requests = list(client.paginate(path, release=version, environment=environment))
    if not requests:
        raise CommandError(
            EXIT_USAGE,
            f"Release {version} has no change request for {environment}. Run gatehouse request "
            f"{environment} first, or use --request.",
        )
    return next((item for item in requests if item["state"] in UNFINISHED_STATES), requests[0])


def skip_deployed_request(client: ApiClient, number: int, environment: Mapping[str, Any]) -> int:
    """Succeed without deploying again, unless the environment has changed since."""
    current = {item["change_request"] for item in environment["should_run"]}
    if number not in {environment["change_request"], *current}:
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{number} was deployed, but {environment['release']} has replaced it. Submit a "
            "rollback to return to it.",
        )
    client.console.result["state"] = "deployed"
    client.console.info(f"CR-{number} is already deployed. The command was not run.")
    return EXIT_SUCCESS
