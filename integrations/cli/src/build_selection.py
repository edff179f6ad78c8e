"""Selecting the build that a job requests or deploys, and the ``can-skip-build`` command."""

from __future__ import annotations

import argparse
import os

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.artifacts import (
    convert_tag_to_version,
    get_build_commit,
    get_build_version,
    resolve_version,
)
from integrations.cli.src.ci import detect_ci
from integrations.cli.src.errors import (
    EXIT_FAILURE,
    EXIT_SUCCESS,
    EXIT_USAGE,
    UNEXPECTED_ERRORS,
    CommandError,
    to_command_error,
)
from integrations.cli.src.fail_open import WaitBudget
from integrations.cli.src.git import Checkout
from integrations.cli.src.rebuilds import get_current_build, get_exact_label


class EndedBudget(WaitBudget):
    """Repeats an outage instead of waiting again."""

    def __init__(self, outage: CommandError) -> None:
        super().__init__()
        self.outage = outage

    def spend(self, wait: object) -> None:
        raise self.outage


def finds_release_by_version(args: argparse.Namespace) -> bool:
    if args.command == "wait":
        return not (args.change_request or os.environ.get("GATEHOUSE_CHANGE_REQUEST"))
    return args.command in ("request", "check") or (args.command == "deploy" and not args.request)


def select_build(client: ApiClient, args: argparse.Namespace) -> None:
    """Set ``args.version`` to the release that the job's tag or commit stands for."""
    if not (finds_release_by_version(args) and (label := args.version or get_build_version())):
        return
    try:
        release = find_current_release(client, args.version or find_tag(client, label), args)
    except (CommandError, *UNEXPECTED_ERRORS) as cause:
        error = to_command_error(cause)
        if not (args.command == "deploy" and client.fail_open and error.is_outage):
            raise
        # The command fails open itself. If the server came back, it could record another build.
        client.fail_open = EndedBudget(error)
        return
    if release != label:
        args.version = release


def find_tag(client: ApiClient, label: str) -> str:
    """Outside CI, the label is the commit. If that has no release, return its tag that has one."""
    tags = "" if detect_ci().marker else Checkout().git("tag", "--points-at", "HEAD")
    if not tags:
        return label
    path = f"{client.project_path}releases/"
    labels = (label, *map(convert_tag_to_version, tags.split()))
    released = [name for name in labels if client.get(path, version=name)["results"]]
    if not released or label in released:
        return label
    if len(released) > 1:
        raise CommandError(
            EXIT_USAGE,
            f"This commit has several releases: {', '.join(released)}. Select one with --version.",
        )
    client.console.info(f"Using the release {released[0]}, from this commit's tag.")
    return released[0]


def find_current_release(client: ApiClient, label: str, args: argparse.Namespace) -> str:
    environment = getattr(args, "environment", "")
    if client.fail_open and args.command in ("deploy", "request"):
        current = client.get(f"{client.project_path}environments/{environment}/")
        is_gate = bool(args.command == "deploy" or args.wait or args.hold or args.detach)
        client.check_fail_open(current, current["name"], is_gate=is_gate)
    rollback = "true" if getattr(args, "change_kind", "") == "rollback" else ""
    build = get_current_build(client, label, environment=environment, rollback=rollback)
    release = build.get("release") or get_exact_label(label)
    if (newest := build.get("newest_release")) and newest != release:
        client.console.info(
            f"Using the build {release}, which was approved or waived, or which a rollback needs. "
            f"For the newest build, add --version {newest}."
        )
    elif release != label:
        client.console.info(f"Using the build {release}.")
    return str(release)


def handle_can_skip_build(client: ApiClient, args: argparse.Namespace) -> int:
    """Exit with 0 if a build of this version and commit has a waiver, or production accepted it."""
    label = resolve_version(args)
    request = get_current_build(client, label, commit=get_build_commit()).get("accepted_by")
    client.console.result["can_skip"] = bool(request)
    if not request:
        client.console.info(f"{label} has no usable build that was approved or waived. Build it.")
        return EXIT_FAILURE
    client.console.result.update(release=request["release"], change_request=request["number"])
    status = "was deployed to" if request["deployed_at"] else "has approval for"
    if request.get("is_waiver"):
        status = "has a waiver for"
    client.console.info(
        f"No build is needed: {request['release']} {status} {request['environment']} "
        f"(CR-{request['number']})."
    )
    return EXIT_SUCCESS
