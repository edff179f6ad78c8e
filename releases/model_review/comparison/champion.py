"""Find champions: the last successfully deployed version of each artifact in an environment."""

from collections.abc import Collection, Iterable, Mapping

from releases.contents.deployed_versions import DeployedVersion, present_in

type ChampionModelVersion = DeployedVersion
type ChampionVersionMap = Mapping[tuple[int, int], ChampionModelVersion]
"""Keyed by environment ID and artifact ID."""


def load_champions(
    environments: Collection[int], artifacts: Collection[int], *, before: int | None = None
) -> ChampionVersionMap:
    """Return the champions in one query. With ``before``, as they were before that deployment."""
    return index_champions(present_in(environments, artifacts, before=before))


def index_champions(present: Iterable[DeployedVersion]) -> ChampionVersionMap:
    """Index deployed versions as champions, excluding those in an unknown state."""
    return {
        (deployed.environment_id, deployed.version.artifact_id): deployed
        for deployed in present
        if deployed.is_certain
    }
