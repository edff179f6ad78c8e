"""Models and prompts that Gatehouse imports from a registry such as MLflow."""

from __future__ import annotations

import argparse
import re
import time
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import parse_names
from integrations.cli.src.errors import EXIT_UNKNOWN, EXIT_USAGE, CommandError

IMPORT_TIMEOUT_SECONDS = 900.0
"""For commands without --timeout. The server waits up to ten minutes for a run to end."""
MAX_IMPORT_POLL_SECONDS = 3.0


def import_model(
    client: ApiClient, name: str, number: str, args: argparse.Namespace
) -> dict[str, Any]:
    """Have the model synced, wait for the version's import, and return its artifact version."""
    status = wait_for_import(client, name, number, args)
    return dict(client.get(f"artifact-versions/{status['artifact_version']}/"))


def wait_for_import(
    client: ApiClient, name: str, number: str, args: argparse.Namespace, *, needs_files: bool = True
) -> Any:
    """Have the model synced, and return the import's status. Its files are read once its run ends."""
    path = f"{client.project_path}model-import/"
    try:
        status = client.post(path, {"model": name, "version": int(number)})
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        client.get(client.project_path)  # raises if the 404 was for the project
        raise CommandError(
            EXIT_UNKNOWN,
            "This Gatehouse server cannot import a model on request. Upgrade the server.",
        ) from error
    deadline = time.monotonic() + getattr(args, "timeout", IMPORT_TIMEOUT_SECONDS)
    shown, delay = "", 0.2
    while status["state"] == "pending":
        if status["model_version"] and not needs_files:
            return status
        if time.monotonic() >= deadline:
            # Not "pending", which pipelines take to mean that a request awaits approval.
            raise CommandError(
                EXIT_UNKNOWN,
                f"Timed out waiting for the import of {name} {number}. {status['message']} "
                "Run the command again.",
            )
        if status["message"] != shown:
            shown = status["message"]
            client.console.info(shown)
        client.pause(delay)
        delay = min(delay * 2, MAX_IMPORT_POLL_SECONDS)
        status = client.retry(deadline, lambda: client.get(path, model=name, version=number))
    if status["state"] != "imported":
        raise CommandError(
            EXIT_USAGE if status["state"] == "missing" else EXIT_UNKNOWN, status["message"]
        )
    return status


def list_imported_models(client: ApiClient, **filters: str) -> list[dict[str, Any]]:
    return list(client.paginate(f"{client.project_path}models/", **filters))


def resolve_model_name(client: ApiClient, name: str, label: str, args: argparse.Namespace) -> str:
    """Return the artifact of a registry's model, once the version is imported. Other names are unchanged."""
    is_number = re.fullmatch(r"[1-9][0-9]{0,8}", label)
    is_plain = re.fullmatch(r"[A-Za-z0-9._/-]+", name)
    if is_plain and not is_number:
        return name
    registered = set()
    if is_number:
        path = f"{client.project_path}artifact-versions/"
        registered = {item["artifact"] for item in client.paginate(path, version=label)}
    if is_plain and name in registered:
        return name
    known = [
        row["artifact"] for row in list_imported_models(client, name=name) if not row["gone_at"]
    ]
    if len(known) == 1 and (not is_number or known[0] in registered):
        return str(known[0])
    is_list = not known and re.split(r"[\s,]", name)[-1] in registered  # as in "web api=12"
    if is_list or not is_number:
        return name
    try:
        return str(import_model(client, name, label, args)["artifact"])
    except CommandError:
        if known:
            raise
        return name  # the caller reports it as an unknown artifact


def resolve_names(client: ApiClient, values: list[str], args: argparse.Namespace) -> list[str]:
    """Split lists of NAME[=VERSION], except within a model's name, which can have spaces and commas."""
    entries = []
    for value in (value.strip() for value in values if value.strip()):
        name, equals, label = (
            value.rpartition("=") if re.search(r"=[0-9]+$", value) else (value, "", "")
        )
        artifact = resolve_model_name(client, name, label, args)
        parts = value.split(",") if "," in value else parse_names(value)
        if artifact != name or parts == [value]:
            entries.append(f"{artifact}{equals}{label}")
        else:
            entries += resolve_names(client, parts, args)
    return entries
