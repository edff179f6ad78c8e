"""Vouching for a model version that the caller has produced: ``register --model``."""

from __future__ import annotations

import argparse
import os
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.errors import EXIT_UNKNOWN, EXIT_USAGE, CommandError
from integrations.cli.src.folders import compute_folder_digest, hash_folder
from integrations.cli.src.git import NO_BASE_COMMIT, Checkout
from integrations.cli.src.history import MAX_AUTHORS, list_job_starters, list_people
from integrations.cli.src.registry_models import import_model, wait_for_import
from integrations.cli.src.reports import upload_reports


def vouch_for_model(client: ApiClient, args: argparse.Namespace) -> dict[str, Any]:
    """Return the voucher. It does not wait for the model's files, because the run may still be open."""
    if args.exclude:
        raise CommandError(EXIT_USAGE, "--exclude does not apply to a model in a registry.")
    name, number = args.model
    body: dict[str, Any] = {"digest": hash_own_model(args.references)} if args.references else {}
    status = wait_for_import(client, name, number, args, needs_files=False)
    path = f"model-versions/{status['model_version']}/vouchers/"
    try:
        current = client.get(path)
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        message = "This Gatehouse server does not support register --model. Upgrade the server."
        raise CommandError(EXIT_UNKNOWN, message) from error
    if client.get("me/")["kind"] != "person":
        body["source"] = describe_training_job(
            client, current["artifact"], current["authors_since"]
        )
    voucher = dict(client.post(path, body))
    client.console.info(f"Vouched for {name} {number} as {voucher['vouched_by']}.")
    if voucher["problem"]:
        client.console.warn(
            f"Its authors are unknown, so two people review it. {voucher['problem']}"
        )
    if args.report:
        item = import_model(client, name, number, args)
        voucher["evidence"] = upload_reports(client, item, args.report, args)
    return voucher


def hash_own_model(paths: list[str]) -> str:
    """Return the digest of the one folder among the paths."""
    if len(paths) > 1 or not os.path.isdir(paths[0]):
        raise CommandError(
            EXIT_USAGE,
            f"--model takes only the folder with the model's files, not {' '.join(paths)}. "
            "Register other artifacts separately.",
        )
    if not (files := hash_folder(paths[0])):
        raise CommandError(EXIT_USAGE, f"{paths[0]} contains no model files.")
    return compute_folder_digest(files)


def describe_training_job(client: ApiClient, artifact: str, since: str) -> dict[str, Any]:
    """Return who started the job, and who wrote its commit and all commits after ``since``."""
    checkout = Checkout()
    source: dict[str, Any] = {
        "build_url": expand_variables(detect_ci().build_url),
        "starters": list_job_starters(),
    }
    if checkout.error:
        client.console.warn(f"Cannot determine the commit authors: {checkout.error}.")
        return source
    project = client.get(client.project_path)
    # The default paths describe the service, and may not include the training code.
    paths = project.get("source_paths", {}).get(artifact, [])
    if checkout.find_missing_paths(paths):
        paths = []
    if not checkout.is_ancestor(since, checkout.commit):
        since = NO_BASE_COMMIT
    source["truncated"] = checkout.is_truncated(since)
    earlier = []
    if since == NO_BASE_COMMIT:
        earlier = list_people(checkout.list_commits(since, paths))
        since = checkout.find_starting_commit(project["created_at"]) or since
    latest = checkout.list_commits(NO_BASE_COMMIT, paths, "--max-count=1")
    authors = list_people([*latest, *checkout.list_commits(since, paths)])
    earlier = [person for person in earlier if person not in authors]
    source |= {
        "commit": checkout.commit,
        "repository": checkout.get_repository_url(),
        "tag_object": checkout.read_job_tag(),
        "authors": authors,
        "earlier_authors": earlier[: max(0, MAX_AUTHORS - len(authors))],
    }
    return {name: value for name, value in source.items() if value}
