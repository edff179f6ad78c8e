"""The commits behind a Helm values file."""

from __future__ import annotations

import argparse
import os
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import CommandError
from integrations.cli.src.git import NO_BASE_COMMIT, Checkout
from integrations.cli.src.history import describe_commit_range, limit_commits


def describe_values(client: ApiClient, args: argparse.Namespace) -> dict[str, Any]:
    """Return the fields of a change request for ``--values``."""
    path, text = args.values
    checkout = Checkout(os.path.dirname(path))
    if checkout.error:
        client.console.warn(f"Cannot determine the authors of the values: {checkout.error}.")
        return {"values": text}
    repository = checkout.get_repository_url()
    url = f"{client.project_path}environments/{args.environment}/values-base/"
    try:
        base = client.get(url, repository=repository)["commit"]
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        return {"values": text}  # before Gatehouse 0.6.0
    base = base if checkout.is_ancestor(base, checkout.commit) else ""
    source = {
        "repository": repository,
        "commit": checkout.commit,
        "authors_since": base,
        "commits": list_values_commits(client, checkout, base, path),
        "tag_object": checkout.read_job_tag(),
    }
    source = {key: value for key, value in source.items() if value}
    return {"values": text, "values_source": source | checkout.describe_changed_paths(base)}


def list_values_commits(client: ApiClient, checkout: Checkout, base: str, path: str) -> Any:
    """Return every commit after the base. Without one, return the file's commits and the current one."""
    if checkout.is_truncated(base or NO_BASE_COMMIT):
        client.console.warn(
            "Cannot determine the authors of the values in a shallow clone. Fetch the full history."
        )
        return []
    if (
        not checkout.git("ls-files", "--", path)
        or checkout.git("diff", "--quiet", "HEAD", "--", path) is None
    ):
        client.console.warn(
            "Cannot determine the authors of the values: the file is not committed."
        )
        return []
    if base:
        return describe_commit_range(checkout, base, "", (), ())["commits"]
    start = checkout.find_starting_commit(client.get(client.project_path)["created_at"])
    commits = describe_commit_range(checkout, NO_BASE_COMMIT, start, [path], ())["commits"]
    head = checkout.list_commits(NO_BASE_COMMIT, (), "--max-count=1")
    return commits and limit_commits([*head, *(row for row in commits if row not in head)])
