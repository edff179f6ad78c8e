"""Recognize a Maven package under another group. Syft guesses the group of a JAR without a POM."""

from collections.abc import Collection, Iterable
from typing import Final

from common.db.arrays import is_in
from deployments.advisories.ecosystems import Scope
from deployments.advisories.listings import Listing
from deployments.advisories.models import AffectedPackage
from deployments.advisories.ranges import find_hits

MAVEN: Final = Scope("Maven")


def get_artifact_id(name: str) -> str:
    """Return the name without its group."""
    return name.rpartition(":")[2].lower()


def is_affected_in_other_group(name: str, version: str, listing: Listing) -> bool:
    """Return whether the version would be affected if the package had an advisory's group."""
    return any(
        find_hits(entry, "maven", version)
        for entry in listing.maven_entries
        if entry["name"] != name and get_artifact_id(entry["name"]) == get_artifact_id(name)
    )


def find_doubtful_names(names: Collection[str]) -> set[str]:
    """Return those whose group is no domain name, or that no advisory lists. At most one query."""
    keys = {MAVEN.build_key(name): name for name in names if "." in name.partition(":")[0]}
    rows = AffectedPackage.objects.filter(is_in("key", keys)).values_list("key", flat=True)
    known: Iterable[int] = rows.distinct() if keys else ()
    return set(names) - {keys[key] for key in known}
