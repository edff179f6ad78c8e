"""The folder versions that a host compares its folders with."""

from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from catalog.models import ArtifactVersion, Environment, FileList
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.sources.attribution import get_reported_images
from models_registry.models import ModelVersion
from releases.models import StateItem

_MAX_RECENT_ITEMS: Final = 500
_MAX_VERSIONS_PER_ARTIFACT: Final = 5


class ExpectedFolder(NamedTuple):
    """See ``ExpectedFolderSerializer``."""

    artifact: str
    digest: str
    is_deployed: bool
    exclude: list[str]
    compared_digest: str
    file_count: int | None
    files: list[dict[str, Any]]
    uris: list[str]


def list_expected_folders(environment: Environment, *, with_files: bool) -> list[ExpectedFolder]:
    """Return the deployed versions, and then those that a rollout or a failure may have left.

    Exclusions apply only once a deployment of their version has started in this environment.
    """
    deployed = {run.version_id for run in get_deployed_state(environment.pk).applied}
    versions = _load_versions(environment, deployed)
    lists = FileList.objects.filter(version__in=versions)
    compared = lists.defer("files").in_bulk()
    models = ModelVersion.objects.filter(artifact_version__in=versions).exclude(files=[])
    files = dict(models.values_list("artifact_version", "files"))
    counts = {pk: len(rows) for pk, rows in files.items()}
    counts |= {pk: row.count for pk, row in compared.items()}
    if with_files:
        files |= dict(lists.filter(version__in=deployed).values_list("version", "files"))
    uris = _find_reported_uris(environment) if with_files else {}
    folders = {row.artifact_id for row in versions if row.excluded_paths or row.pk in counts}
    return [
        ExpectedFolder(
            row.artifact.name,
            row.digest,
            row.pk in deployed,
            row.excluded_paths,
            compared_digest=compared.get(row.pk, row).digest,
            file_count=counts.get(row.pk),
            files=files.get(row.pk, []) if with_files and row.pk in deployed else [],
            uris=sorted(uris.get(row.artifact.name, ())),
        )
        for row in versions
        if row.artifact_id in folders
    ]


def _load_versions(environment: Environment, deployed: Iterable[int]) -> list[ArtifactVersion]:
    """Return one version for each digest, so that another label cannot widen the deployed exclusions."""
    items = StateItem.objects.filter(environment=environment, is_applied=True).order_by("-pk")
    ids = [*sorted(deployed), *items.values_list("version", flat=True)[:_MAX_RECENT_ITEMS]]
    rows = ArtifactVersion.objects.select_related("artifact").defer("authors").in_bulk(ids)
    selected: dict[tuple[int, str], ArtifactVersion] = {}
    counts = Counter[int]()
    for version in map(rows.__getitem__, ids):
        key = version.artifact_id, version.digest
        if key not in selected and counts[version.artifact_id] < _MAX_VERSIONS_PER_ARTIFACT:
            selected[key] = version
            counts[version.artifact_id] += 1
    return list(selected.values())


def _find_reported_uris(environment: Environment) -> dict[str, set[str]]:
    uris = defaultdict(set)
    for source in environment.snapshot_sources.active():
        for image in get_reported_images(source):
            uris[image.container].add(image.image)
    return uris
