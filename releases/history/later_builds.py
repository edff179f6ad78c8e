"""Compare a release with the builds that an environment runs."""

from collections.abc import Sequence
from typing import NamedTuple

from django.db.models import Min

from catalog.models import ArtifactVersion
from releases.contents.deployed_versions import DeployedVersion, present_in
from releases.contents.version_graph import VersionGraph
from releases.contents.version_order import find_version_order
from releases.models import ChangeRequest, Release
from releases.quarantine.lookup import load_release_versions


class BuildComparison(NamedTuple):
    """What a version of a release would replace.

    Attributes:
        replaced: the deployed versions with another digest.
        later: the deployed versions that are newer by ancestry or by label.
        descendants: those whose commit contains its commit, according to confirmed CI.
    """

    replaced: list[DeployedVersion]
    later: list[DeployedVersion]
    descendants: list[DeployedVersion]


def compare_with_deployed(
    release: Release, environment_id: int, *, before: int | None = None
) -> list[BuildComparison]:
    """Compare the versions whose digest is not deployed or, if there are none, whose label is not."""
    versions = load_release_versions(release.base_id or release.pk)
    present = present_in([environment_id], [row.artifact_id for row in versions], before=before)
    deployed = {
        version: [row for row in present if row.version.artifact_id == version.artifact_id]
        for version in versions
    }
    changed = [
        version
        for version, rows in deployed.items()
        if {row.version.digest for row in rows} != {version.digest}
    ] or [
        version for version, rows in deployed.items() if {row.version for row in rows} != {version}
    ]
    pairs = [(version, row.version) for version in changed for row in deployed[version]]
    graph = VersionGraph((version, other.pk) for version, other in pairs)
    order = find_version_order(graph, pairs)

    def compare(version: ArtifactVersion, rows: Sequence[DeployedVersion]) -> BuildComparison:
        later = [row for row in rows if order.is_known_newer(row.version, version)]
        descendants = [
            row
            for row in later
            if row.is_certain
            and (row.version.pk, version.pk) in order.descents
            and not graph.get_original(row.version.pk).is_claim
        ]
        replaced = [row for row in rows if row.version.digest != version.digest]
        return BuildComparison(replaced, later, descendants)

    return [compare(version, deployed[version]) for version in changed]


def was_requested_as_downgrade(request: ChangeRequest) -> bool:
    """Return whether a later build already ran when the request was submitted."""
    since = request.environment.change_requests.filter(deployed_at__gt=request.requested_at)
    before = since.aggregate(first=Min("deployments"))["first"]
    comparisons = compare_with_deployed(request.release, request.environment_id, before=before)
    return any(deployed.is_certain for row in comparisons for deployed in row.later)


def has_earlier_build(release_id: int, other_id: int) -> bool:
    """Return whether the first release has an older version of an artifact than the second."""
    others = {row.artifact_id: row for row in load_release_versions(other_id)}
    pairs = [
        (others[row.artifact_id], row)
        for row in load_release_versions(release_id)
        if row.artifact_id in others
    ]
    order = find_version_order(VersionGraph((other, row.pk) for other, row in pairs), pairs)
    return any(order.is_known_newer(*pair) for pair in pairs)
