"""The ``checkout`` command, and the check that a deployment job runs the approved commit."""

from __future__ import annotations

import argparse
import sys
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import require_non_empty
from integrations.cli.src.change_requests import UNFINISHED_STATES, parse_request_number
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_SUCCESS, EXIT_USAGE, CommandError
from integrations.cli.src.git import Checkout
from integrations.cli.src.reruns import check_still_deployed

if TYPE_CHECKING:
    from collections.abc import Mapping


DEPLOYABLE_STATES = ("approved", "scheduled", "queued", "deploying", "verifying")


def add_checkout_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("change_request", type=require_non_empty, metavar="CR-42")
    parser.add_argument(
        "--tags",
        action="store_true",
        help="also accept a commit that only a tag contains, if your trust accepts tags",
    )
    parser.add_argument(
        "--environment",
        default=argparse.SUPPRESS,  # an empty value is checked too
        metavar="NAME",
        help="the environment whose secrets this job has; refuse a request for another one, or one "
        "that is not approved",
    )
    parser.add_argument(
        "--dry-run", action="store_true", help="check the request, but keep the current commit"
    )


def handle_checkout(client: ApiClient, args: argparse.Namespace) -> int:
    """Check out the commit that a request's approvers see, and print the request's environment."""
    client.console.progress = sys.stderr  # scripts capture the output
    number = parse_request_number(args.change_request)
    request = client.get(f"change-requests/{number}/")
    if request["project"] != args.project:
        raise CommandError(
            EXIT_USAGE, f"CR-{number} is for {request['project']}, not {args.project}."
        )
    if "environment" in args:
        require_environment(request, args.environment)
        require_approval(client, request)
    commit = client.get(f"change-requests/{number}/pipeline-run/")["commit"]
    if not commit:
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{number} has no commit to check out. Withdraw it, and request again with --commit.",
        )
    if not args.dry_run:
        check_out_trusted_commit(commit, accepts_tags=args.tags)
        client.console.info(f"Checked out {commit[:12]} for CR-{number}.")
    client.console.result = {
        "change_request": number,
        "environment": request["environment"],
        "commit": commit,
    }
    if not client.console.as_json:
        print(request["environment"])
    return EXIT_SUCCESS


def require_environment(request: Mapping[str, Any], name: str) -> None:
    """Otherwise a commit that only staging has accepted would run with production's secrets."""
    expected = request["environment"]
    if name != expected:
        raise CommandError(
            EXIT_USAGE,
            f"CR-{request['number']} is for {expected}, but this job's environment is "
            f"{name or 'not set'}. Start the job again with the environment {expected}.",
        )


def require_approval(client: ApiClient, request: Mapping[str, Any]) -> None:
    """The CI system shows a job that succeeds as a deployment, so one that cannot deploy must fail."""
    if request["state"] == "deployed":
        check_still_deployed(client, request)
    elif request["state"] not in DEPLOYABLE_STATES:
        state = request["state"].replace("_", " ")
        is_open = request["state"] in UNFINISHED_STATES
        advice = (
            "Start the job once it is approved." if is_open else "Request it again in Gatehouse."
        )
        raise CommandError(
            EXIT_FAILURE,
            f"CR-{request['number']} is {state}, so this job cannot deploy it. {advice}",
        )


def check_out_trusted_commit(commit: str, *, accepts_tags: bool) -> None:
    """Anyone who registers a version can name a commit, whose scripts would get this job's credentials."""
    checkout = Checkout()
    if checkout.error:
        raise CommandError(EXIT_USAGE, f"Cannot check out {commit[:12]}: {checkout.error}.")

    def is_trusted() -> bool:
        if not checkout.is_ancestor(commit, commit):  # not the hash of a commit in this clone
            return False
        if not (checkout.git("rev-parse", f"{commit}^{{commit}}") or "").startswith(commit):
            return False  # a branch or tag that is named like a hash
        return checkout.is_ancestor(commit, checkout.commit) or bool(
            accepts_tags and checkout.git("tag", "--contains", commit)
        )

    if not is_trusted() and accepts_tags:
        checkout.git("fetch", "--quiet", "--tags", "origin")
    if not is_trusted():
        refs = "this branch or any tag" if accepts_tags else "this branch"
        raise CommandError(
            EXIT_FAILURE,
            f"Commit {commit[:12]} is not in the history of {refs}, so its scripts were not run. "
            "Start the job on the latest commit, with the full history.",
        )
    if checkout.git("checkout", "--quiet", "--detach", commit) is None:
        raise CommandError(
            EXIT_FAILURE, f"git checkout {commit[:12]} failed. Remove local changes first."
        )
    checkout.git("submodule", "--quiet", "update", "--recursive")


def require_approved_commit(client: ApiClient, request: Mapping[str, Any]) -> None:
    """A triggered job starts on a branch, which may have moved since the approval."""
    if "commit" not in request:  # before 0.6.0
        return
    run = client.get(f"change-requests/{request['number']}/pipeline-run/")
    expected, actual = run["commit"].lower(), Checkout().commit
    if (run["trigger"] or request["commit"]) and actual and not actual.startswith(expected):
        raise CommandError(
            EXIT_FAILURE,
            f"This checkout is at {actual[:12]}, but {request['label']} is for {expected[:12]}. "
            f"Run gatehouse checkout {request['label']} first.",
        )
