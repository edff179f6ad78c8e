"""Submitting and finding change requests."""

from __future__ import annotations

import argparse
import os
import re
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_USAGE, CommandError, MissingBuildError
from integrations.cli.src.manual_fixes import describe_manual_fixes
from integrations.cli.src.releases import get_release, is_single_model
from integrations.cli.src.reruns import check_repeated_request, list_ignored_options
from integrations.cli.src.values import describe_values

UNFINISHED_STATES = (
    "deploying", "verifying", "queued", "scheduled", "approved", "awaiting_approval", "checking",
    "submitted", "blocked",
)  # fmt: skip
"""States of a change request, the most advanced first."""


def submit_change_request(client: ApiClient, release: int | str, args: argparse.Namespace) -> int:
    """Submit a change request and return its number. Reuses one that is already open."""
    version = str(args.release_version)
    current = client.get(f"{client.project_path}environments/{args.environment}/")
    client.check_fail_open(current, current["name"], is_gate=bool(args.wait or args.hold))
    if client.fail_open and isinstance(release, str):
        get_release(client, release)
    for line in describe_manual_fixes(current):
        client.console.warn(line)
    deployed_by = find_deploying_request(client, current, release, version)
    if deployed_by and not current["doubts"] and not args.values and not args.redeploy:
        check_repeated_request(client, deployed_by, args)
        return deployed_by
    body = {
        "release": release,
        "environment": args.environment,
        "kind": args.change_kind,
    }
    is_repair = deployed_by and args.redeploy and current.get("uncertain") and not args.values
    if is_repair and args.change_kind == "promotion":
        body["kind"] = "rollback"
    names = ("reason", "not_before", "when", "ticket", "incident", "commit", "no_downgrade")
    body.update({name: getattr(args, name) for name in names if getattr(args, name)})
    body.update(describe_values(client, args) if args.values else {})
    request, is_new = create_or_get_request(client, body, version)
    if not is_new and request["state"] == "deployed" and args.redeploy:
        body.pop("values", None)  # they are the deployed ones, which carry over
        body["release"] = request["release"]["id"]
        request, is_new = create_or_get_request(client, body, version)
    number = int(request["number"])
    if is_new:
        print_warnings(client, request)
    elif request["state"] == "deployed":
        check_repeated_request(client, number, args)
    else:
        check_open_request(client, request, args)
    return number


def check_open_request(
    client: ApiClient, request: dict[str, Any], args: argparse.Namespace
) -> None:
    """Warn about the options that an open request lacks, and fail if it is of another kind."""
    if not (ignored := list_ignored_options(request, args)):
        return
    label = f"CR-{request['number']}"
    message = (
        f"No {args.change_kind} request was created, because {label} is already open, so "
        f"{', '.join(ignored)} had no effect."
    )
    if request["state"] in ("deploying", "verifying"):
        message += " It is being deployed."
    else:
        message += (
            f" To replace it, run gatehouse withdraw {label}, or ask its requester to, and repeat "
            "this command."
        )
    if "--change-kind" in ignored:
        raise CommandError(EXIT_FAILURE, message, {"change_request": request["number"]})
    client.console.warn(message)


def create_or_get_request(
    client: ApiClient, body: dict[str, Any], version: str
) -> tuple[Any, bool]:
    """Return the new request or the one that it would duplicate, and whether it is new."""
    try:
        return post_change_request(client, body, version), True
    except CommandError as error:
        if "change_request" not in error.problem:
            raise
        return client.get(f"change-requests/{error.problem['change_request']}/"), False


def print_serious_risks(client: ApiClient, request: dict[str, Any]) -> None:
    for risk in request.get("risks", ()):
        if risk["severity"] == "serious":
            client.console.info(f"Risk: {risk['message']}")


def print_warnings(client: ApiClient, created: dict[str, Any]) -> None:
    print_serious_risks(client, created)
    if created.get("goes_back") and (created["kind"], created["state"]) == ("promotion", "blocked"):
        client.console.info(
            "To roll back, add --change-kind rollback, or select Roll back on the environment's page "
            "and run this job again."
        )


def find_deploying_request(
    client: ApiClient, environment: dict[str, Any], release: int | str, version: str
) -> int:
    """Return the request that deployed the release, or 0. Later releases of other models do not count."""
    live = [item for item in environment["should_run"] if item.get("release") == version]
    if any(item.get("report_only") for item in live):
        return 0  # it runs, but was never approved
    if environment["release"] == version:
        return 0 if environment.get("may_apply_more") else int(environment["change_request"] or 0)
    if not (isinstance(release, int) and is_single_model(live)):
        return 0
    is_complete = len(client.get(f"releases/{release}/")["items"]) == 1
    return int(live[0]["change_request"]) if is_complete else 0


def post_change_request(client: ApiClient, body: dict[str, Any], version: str) -> Any:
    """Create the request. Servers before 0.5.0 have no default reason."""
    path = f"{client.project_path}change-requests/"
    try:
        return client.post(path, body)
    except CommandError as error:
        if "reason" in body or "reason" not in error.problem.get("errors", {}):
            raise
    return client.post(path, {**body, "reason": f"Release {version}"})


def parse_request_number(text: str) -> int:
    """Parse a reference such as CR-42 into its number."""
    match = re.fullmatch(r"(?:CR-)?(\d{1,18})", text, re.IGNORECASE)
    if match is None:
        raise CommandError(EXIT_USAGE, f"Invalid change request {text!r}. Use the format CR-42.")
    return int(match[1])


def export_change_request(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Print the change request's URL and export its number for later pipeline steps."""
    url = f"{client.url}/change-requests/CR-{number}/"
    client.console.info(f"CR-{number}: {url}")
    client.console.result.update(change_request=number, url=url)
    for path, names in (
        (os.environ.get("GITHUB_OUTPUT"), ("change-request", "url")),
        (args.dotenv, ("GATEHOUSE_CHANGE_REQUEST", "GATEHOUSE_CHANGE_REQUEST_URL")),
    ):
        if path:
            with open(path, "a", encoding="utf-8") as file:
                file.write(f"{names[0]}=CR-{number}\n{names[1]}={url}\n")


def register_approval_job(client: ApiClient, number: int, args: argparse.Namespace) -> None:
    """Ask Gatehouse to approve the next CircleCI approval job once the change is cleared."""
    body = {
        "system": "circleci",
        "run": os.environ["CIRCLE_WORKFLOW_ID"],
        "job": args.hold,
        "change_request": f"CR-{number}",
    }
    client.post(f"{client.project_path}environments/{args.environment}/gate/", body)
    client.console.info(f"Job {args.hold} will be approved when CR-{number} may be deployed.")


def find_request(client: ApiClient, version: str) -> int:
    """Return the release's only open change request, or its newest if all have ended."""
    requests = list(client.paginate(f"{client.project_path}change-requests/", release=version))
    if not requests:
        raise MissingBuildError(
            EXIT_USAGE, f"Release {version} has no change request. Run gatehouse request."
        )
    unfinished = [request for request in requests if request["state"] in UNFINISHED_STATES]
    if len(unfinished) > 1:
        names = ", ".join(f"CR-{cr['number']} ({cr['environment']})" for cr in unfinished)
        raise CommandError(
            EXIT_USAGE,
            f"Release {version} has several open change requests: {names}. Name one, for example "
            f"gatehouse wait CR-{unfinished[0]['number']}.",
        )
    return int((unfinished or requests)[0]["number"])


def find_request_by_digest(client: ApiClient, environment: str, digest: str) -> int | None:
    """Return the most advanced unblocked request that deploys the digest to the environment."""
    path = f"{client.project_path}change-requests/"
    for state in UNFINISHED_STATES[:-1]:
        for request in reversed(list(client.paginate(path, environment=environment, state=state))):
            if request.get("report_only"):
                continue
            release = client.get(f"releases/{request['release']['id']}/")
            if any(item["digest"] == digest for item in release["items"]):
                return int(request["number"])
    return None
