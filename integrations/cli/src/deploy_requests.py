"""Choosing the change request that ``deploy`` runs its command under."""

from __future__ import annotations

import argparse
import os
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.artifacts import resolve_version
from integrations.cli.src.change_requests import (
    UNFINISHED_STATES,
    create_or_get_request,
    parse_request_number,
)
from integrations.cli.src.checkout import require_approved_commit
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.reruns import (
    check_not_outdated,
    check_still_deployed,
)


def find_named_request(client: ApiClient, environment: str, args: argparse.Namespace) -> Any:
    """Return the environment's change request that the option or variable names, or None."""
    reference = args.request or os.environ.get("GATEHOUSE_CHANGE_REQUEST")
    if not reference:
        return None
    request = client.get(f"change-requests/{parse_request_number(reference)}/")
    if (request["project"], request["environment"]) == (args.project, environment):
        if args.request and request["state"] in UNFINISHED_STATES:
            require_approved_commit(client, request)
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
    if args.request and request["state"] in ("failed", "errored"):
        return (
            request  # a failed rollback would count as an outdated build, and the job would succeed
        )
    version = request["release"]["version"] if request else resolve_version(args)
    check_not_outdated(client, version, args)
    if request and (args.request or request["state"] in UNFINISHED_STATES):
        return request
    # A rerun keeps the first run's variable, but is meant for a rollback or a retry.
    path = f"{client.project_path}change-requests/"
    requests = list(client.paginate(path, release=version, environment=environment))
    if not requests:
        raise CommandError(
            EXIT_USAGE,
            f"Release {version} has no change request for {environment}. Run gatehouse request "
            f"{environment} first, or use --request.",
        )
    return next((item for item in requests if item["state"] in UNFINISHED_STATES), requests[0])


def request_redeployment(client: ApiClient, ended: dict[str, Any], args: argparse.Namespace) -> Any:
    """Return a new request for the release of one that has ended."""
    if ended["state"] in ("deployed", "rolled_back"):
        check_still_deployed(client, ended)
    release = ended["release"]
    body = {
        "release": release["id"],
        "environment": ended["environment"],
        "reason": f"Redeploy {release['version']} after CR-{ended['number']}.",
        **({"no_downgrade": True} if args.no_downgrade else {}),
    }
    environment = client.get(f"{client.project_path}environments/{ended['environment']}/")
    is_deployed = any(row["release"] == release["version"] for row in environment["should_run"])
    if is_deployed and environment.get("uncertain"):  # it restores the state from before a failure
        body["kind"] = "rollback"
    return create_or_get_request(client, body, release["version"])[0]
