"""Creating releases from registered artifact versions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import Portal
from integrations.cli.src.errors import WRONG_USE, Stop

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence


def registered(portal: Portal, version: str, names: Sequence[str]) -> list[dict[str, Any]]:
    """Return what is registered under the version: all of it, or what is named."""
    there = {
        each["artifact"]: each
        for each in portal.pages(f"{portal.project}artifact-versions/", version=version)
    }
    missing = [name for name in names if name not in there]
    if missing or not there:
        what = ", ".join(missing) or "Nothing"
        raise Stop(
            WRONG_USE, f"{what} is not registered as {version}: run gatehouse register first."
        )
    return [there[name] for name in names or sorted(there)]


def seal(
    portal: Portal, version: str, items: Iterable[Mapping[str, Any]], notes: str
) -> dict[str, Any]:
    """Seal a release and return it; the same again is the same."""
    ids = [item["id"] for item in items]
    body = {"version": version, "artifact_versions": ids, **({"notes": notes} if notes else {})}
    release = portal.post(f"{portal.project}releases/", body)
    portal.voice.say(
        f"Release {version}: {', '.join(item['artifact'] for item in release['items'])}."
    )
    return dict(release)
