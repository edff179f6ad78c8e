"""Creating releases from registered artifact versions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import EXIT_USAGE, CommandError

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence


def get_registered_artifacts(
    client: ApiClient, version: str, names: Sequence[str]
) -> list[dict[str, Any]]:
    """Return the artifact versions registered as ``version``, optionally limited to ``names``."""
    by_name = {
        item["artifact"]: item
        for item in client.paginate(f"{client.project_path}artifact-versions/", version=version)
    }
    missing = [name for name in names if name not in by_name]
    if missing or not by_name:
        missing_names = ", ".join(missing) or "any artifact"
        raise CommandError(
            EXIT_USAGE,
            f"Version {version} is not registered for {missing_names}. Run gatehouse register first.",
        )
    return [by_name[name] for name in names or sorted(by_name)]


def create_release(
    client: ApiClient, version: str, items: Iterable[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Create a release and return it. Idempotent."""
    ids = [item["id"] for item in items]
    body = {"version": version, "artifact_versions": ids, **({"notes": notes} if notes else {})}
    release = client.post(f"{client.project_path}releases/", body)
    client.console.info(
        f"Release {version}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    return dict(release)
