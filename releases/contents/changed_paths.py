"""The repository paths in which two versions differ, according to confirmed CI.

Each build lists the paths that differ from its base commit. The builds from both versions back to their
common commit therefore cover skipped builds and removed commits. None stands for unknown paths.
"""

from collections.abc import Collection, Iterable, Sequence

from catalog.models import ArtifactKind, ArtifactVersion
from models_registry.models import ModelVersion
from releases.contents.included_versions import NON_CUMULATIVE_KINDS
from releases.contents.version_graph import VersionGraph, VersionNode

type Paths = frozenset[str] | None


def join_paths(groups: Iterable[Collection[str] | None]) -> Paths:
    """Return all paths, or None if any group is unknown."""
    paths: set[str] = set()
    for group in groups:
        if group is None:
            return None
        paths.update(group)
    return frozenset(paths)


def find_changed_paths(
    pairs: Sequence[tuple[ArtifactVersion, int | None]], graph: VersionGraph | None = None
) -> list[Paths]:
    """Return the files that each version changes, or None if they are unknown; at most four queries.

    Args:
        pairs: each version with the ID of the deployed one.
    """
    external = _select_external([version for version, _ in pairs])
    built = [(version, pk) for version, pk in pairs if pk and version not in external]
    if graph is None or not graph.covers(built):
        graph = VersionGraph(built)
    routes = {(version, pk): _find_route(graph, version.pk, pk) for version, pk in built}
    graph.load_versions(node for route in routes.values() for node in route or ())
    results = []
    for version, pk in pairs:
        route = [] if version in external else routes.get((version, pk or 0))
        results.append(None if route is None else join_paths(map(graph.get_changed_paths, route)))
    return results


def _select_external(versions: Sequence[ArtifactVersion]) -> set[ArtifactVersion]:
    """Return the models, datasets and prompts that deploy nothing from a repository."""
    data = [
        row for row in versions if row.artifact.kind in {*NON_CUMULATIVE_KINDS, ArtifactKind.PROMPT}
    ]
    records = ModelVersion.objects.filter(artifact_version__in=[row for row in data if row.commit])
    imported = set(records.values_list("artifact_version", flat=True))
    return {row for row in data if not row.commit or row.pk in imported}


def _find_route(graph: VersionGraph, ours: int, theirs: int) -> list[VersionNode] | None:
    """Return the builds that lie between two versions."""
    added, removed = _trace(graph, ours), _trace(graph, theirs)
    common = next((commit for commit in added if commit in removed), None)
    if common is None:
        return None
    sides = (list(side.values())[: list(side).index(common)] for side in (added, removed))
    return [node for side in sides for node in side if node]


def _trace(graph: VersionGraph, pk: int) -> dict[str, VersionNode | None]:
    """Return the version's commit and its successive bases, each with CI's build of it."""
    head = graph.get_original(pk)
    if head.is_claim or graph.nodes[pk].commit not in {"", head.commit}:
        return {}
    builds: dict[str, VersionNode | None] = {}
    node: VersionNode | None = head
    commit = head.commit
    while commit and commit not in builds:
        builds[commit] = node
        commit, node = (node.base, node.base_version) if node else ("", None)
    return builds
