"""Creating releases from registered artifact versions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import Portal
from integrations.cli.src.errors import WRONG_USE, Stop

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence


def registered(client: Portal, version: str, names: Sequence[str]) -> list[dict[str, Any]]:
    """Return the artifact versions registered as ``version``, optionally limited to ``names``."""
    by_name = {
        item["artifact"]: item
        for item in client.pages(f"{client.project}artifact-versions/", version=version)
    }
    missing = [name for name in names if name not in by_name]
    if missing or not by_name:
        missing_names = ", ".join(missing) or "any artifact"
        raise Stop(
            WRONG_USE,
            f"Version {version} is not registered for {missing_names}. Run gatehouse register first.",
        )
    return [by_name[name] for name in names or sorted(by_name)]


def seal(
    client: Portal, version: str, items: Iterable[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Create a release and return it. Idempotent."""
    ids = [item["id"] for item in items]
    body = {"version": version, "artifact_versions": ids, **({"notes": notes} if notes else {})}
    release = client.post(f"{client.project}releases/", body)
    client.voice.say(
        f"Release {version}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    return dict(release)
