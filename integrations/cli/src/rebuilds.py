"""Finding the current build of a label that was built more than once."""

from __future__ import annotations

import re
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import CommandError

_REBUILD_SUFFIX = re.compile(r"[+.]rebuild\.[0-9]+$")


def get_base_label(label: str) -> str:
    """Return the label of the first build."""
    return _REBUILD_SUFFIX.sub("", label) if "+" in label else label


def get_exact_label(label: str) -> str:
    """``1.4.2+rebuild.0`` names the first build, because ``1.4.2`` stands for the current one."""
    return get_base_label(label) if label.endswith("rebuild.0") else label


def get_current_build(client: ApiClient, label: str, **query: str) -> dict[str, Any]:
    """Return the current build; empty if the label names one build, or the server is before 0.6.0."""
    if label != get_base_label(label):
        return {}
    query = {name: value for name, value in query.items() if value}
    try:
        return dict(client.get(f"{client.project_path}current-build/", version=label, **query))
    except CommandError as error:
        if error.problem.get("status") != 404:
            raise
        return {}


def list_rebuilt_versions(client: ApiClient, label: str, build_url: str = "") -> dict[str, Any]:
    """Return the newest version of each rebuilt artifact by name, preferably from the given run."""
    ids = get_current_build(client, label, build_url=build_url).get("rebuilt_versions", {})
    return {name: client.get(f"artifact-versions/{pk}/") for name, pk in ids.items()}
