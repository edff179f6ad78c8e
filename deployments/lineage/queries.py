"""Load lineage data in a constant number of queries, within size limits."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.db.models import Case, IntegerField, QuerySet, Value, When
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from deployments.lineage.dataset_versions import get_dataset_url
from deployments.lineage.graph import (
    DeploymentInfo,
    Graph,
    LineageData,
    PipelineStage,
    ReleaseInfo,
    TrainingRun,
    VersionInfo,
    build_graph,
)
from deployments.lineage.reports import get_release_data_reports
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.models import Deployment, DeploymentState
from models_registry.models import ModelVersion
from releases.changes.list_rows import get_change_request_url
from releases.model_review.comparison.champion import load_champions
from releases.model_review.comparison.datasets import collect_datasets
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import Evidence, Release


@dataclass(frozen=True, slots=True)
class GraphLimits:
    """The maximum number of nodes of each type."""

    datasets: int
    releases: int
    versions: int
    deployments: int


PAGE_GRAPH_LIMITS: Final = GraphLimits(datasets=14, releases=8, versions=10, deployments=12)
API_GRAPH_LIMITS: Final = GraphLimits(datasets=500, releases=100, versions=300, deployments=300)
_SHORT_ID_LENGTH: Final = 10


def get_version_lineage(version: ArtifactVersion, *, limits: GraphLimits) -> Graph:
    """Return a version's lineage in ten queries. Its artifact and project must be loaded."""
    environments = list(Environment.objects.in_use().filter(project=version.artifact.project))
    champions = load_champions(
        [environment.pk for environment in environments], [version.artifact_id]
    )
    serving = {
        champion.number for champion in champions.values() if champion.version.pk == version.pk
    }
    remarks: list[str] = []
    releases = _select_releases(
        Release.objects.filter(items__artifact_version=version), serving, limits, remarks
    )
    versions = _add_sibling_versions([version], releases, limits, remarks)
    version_info = _build_version_infos(versions, {version.pk}, limits, remarks)
    release_infos = _build_release_infos(releases, limits, remarks)
    deployments = Deployment.objects.filter(environment__in=environments)
    return build_graph(
        LineageData(
            versions=version_info,
            releases=release_infos,
            deployments=_build_deployment_infos(
                deployments, releases, serving, limits, remarks, version.artifact_id
            ),
            dataset_urls=_get_dataset_urls([*version_info, *release_infos]),
            remarks=remarks,
        )
    )


def get_model_version_lineage(model_version: ModelVersion, *, limits: GraphLimits) -> Graph:
    """Return a model version's lineage. Its model, artifact, registry and project must be loaded.

    Until its digest is known, the version is in no release and the graph has only its inputs.
    """
    version = model_version.artifact_version
    if version is None:
        return _get_inputs_only_lineage(model_version, limits)
    version.artifact = model_version.model.artifact
    version.artifact.project = model_version.model.registry.project
    return get_version_lineage(version, limits=limits)


def _get_inputs_only_lineage(model_version: ModelVersion, limits: GraphLimits) -> Graph:
    remarks: list[str] = []
    version_info = VersionInfo(
        id=f"model-version:{model_version.pk}",
        name=str(model_version),
        kind=ArtifactKind.MODEL,
        digest="",
        url=_model_version_url(model_version),
        pk=None,
        is_subject=True,
        datasets=_limit_datasets(
            collect_datasets(model_version, ()), limits, str(model_version), remarks
        ),
        run=_run(model_version),
    )
    remarks.append("The version cannot be added to a release until its digest is known.")
    return build_graph(
        LineageData(
            versions=[version_info], dataset_urls=_get_dataset_urls([version_info]), remarks=remarks
        )
    )


def get_environment_lineage(environment: Environment, *, limits: GraphLimits) -> Graph:
    """Return the lineage of everything deployed to an environment. Runs ten queries."""
    state = get_deployed_state(environment.pk)
    remarks: list[str] = []
    deployed = state.applied[: limits.versions]
    if len(deployed) < len(state.applied):
        remarks.append(f"Showing {len(deployed)} of {len(state.applied)} deployed artifacts.")
    ids = {version.version_id for version in deployed}
    serving = {version.number for version in deployed}
    versions = list(ArtifactVersion.objects.filter(pk__in=ids).select_related("artifact__project"))
    queryset = Release.objects.filter(change_requests__number__in=serving)
    releases = _select_releases(queryset, serving, limits, remarks)
    version_info = _build_version_infos(sorted(versions, key=_model_first), ids, limits, remarks)
    release_infos = _build_release_infos(releases, limits, remarks)
    deployments = Deployment.objects.filter(environment=environment, change_request__in=serving)
    if not state.applied:
        remarks.append(f"Nothing has been deployed to {environment.name} yet.")
    return build_graph(
        LineageData(
            versions=version_info,
            releases=release_infos,
            deployments=_build_deployment_infos(deployments, releases, serving, limits, remarks),
            dataset_urls=_get_dataset_urls([*version_info, *release_infos]),
            remarks=remarks,
        )
    )


def _model_first(version: ArtifactVersion) -> tuple[bool, str]:
    return version.artifact.kind != ArtifactKind.MODEL, version.artifact.name


# Releases and deployments


def _select_releases(
    queryset: QuerySet[Release], serving: Iterable[int], limits: GraphLimits, remarks: list[str]
) -> list[Release]:
    """Return the releases to show, preferring deployed ones and then the newest."""
    serves = Case(
        When(change_requests__number__in=list(serving), then=Value(0)),
        default=Value(1),
        output_field=IntegerField(),
    )
    ids = queryset.annotate(serves=serves).order_by("serves", "-pk").values_list("pk", "serves")
    release_ids = list(dict.fromkeys(pk for pk, _ in ids.distinct()[: 2 * limits.releases + 2]))
    if len(release_ids) > limits.releases:
        release_ids = release_ids[: limits.releases]
        remarks.append(
            f"Only {limits.releases} releases are shown: deployed releases first, then the newest."
        )
    rows = Release.objects.filter(pk__in=release_ids).select_related("project")
    return sorted(rows.prefetch_related("items"), key=lambda release: -release.pk)


def _build_release_infos(
    releases: Sequence[Release], limits: GraphLimits, remarks: list[str]
) -> list[ReleaseInfo]:
    """Return the releases with the datasets from their latest reports. Runs one query."""
    reports = get_release_data_reports([release.pk for release in releases])
    return [
        ReleaseInfo(
            pk=release.pk,
            name=release.version,
            detail=_format_count(len(release.items.all()), "item"),
            url=reverse("releases:release", args=[release.project.slug, release.version]),
            sealed_at=release.sealed_at,
            items=frozenset(item.artifact_version_id for item in release.items.all()),
            datasets=_limit_datasets(
                collect_datasets(None, reports[release.pk]), limits, str(release), remarks
            ),
            stages=list(_stages(reports[release.pk])),
        )
        for release in releases
    ]


def _build_deployment_infos(
    deployments: QuerySet[Deployment],
    releases: Sequence[Release],
    serving: set[int],
    limits: GraphLimits,
    remarks: list[str],
    artifact_id: int | None = None,
) -> list[DeploymentInfo]:
    """Return one deployment per release and environment: the latest successful one, or else the latest."""
    succeeded = Case(
        When(change_request__in=serving, state=DeploymentState.SUCCEEDED, then=Value(0)),
        When(state=DeploymentState.SUCCEEDED, then=Value(1)),
        default=Value(2),
        output_field=IntegerField(),
    )
    release, environment = "change_request__release_id", "environment_id"
    rows = list(
        deployments.filter(change_request__release__in=[release.pk for release in releases])
        .annotate(succeeded=succeeded)
        .order_by(release, environment, "succeeded", "-pk")
        .distinct(release, environment)
        .select_related("change_request", "environment")
    )
    rows.sort(key=lambda row: (row.environment.position, -row.pk))
    if len(rows) > limits.deployments:
        remarks.append(f"Showing {limits.deployments} of {len(rows)} deployments.")
    return [_build_deployment_info(row, serving, artifact_id) for row in rows[: limits.deployments]]


def _build_deployment_info(
    row: Deployment, serving: set[int], artifact_id: int | None
) -> DeploymentInfo:
    state = str(row.state)
    if artifact_id in row.change_request.not_applied:
        state = "not_applied"
    elif row.state == DeploymentState.SUCCEEDED:
        state = "serving" if row.change_request_id in serving else "replaced"
    return DeploymentInfo(
        pk=row.pk,
        release=row.change_request.release_id,
        environment=row.environment.name,
        detail=row.change_request.label
        + (" (report-only)" if row.change_request.report_only else ""),
        state=state,
        at=row.finished_at or row.started_at,
        url=get_change_request_url(row.change_request_id),
    )


# Versions and their inputs


def _add_sibling_versions(
    subjects: Sequence[ArtifactVersion],
    releases: Sequence[Release],
    limits: GraphLimits,
    remarks: list[str],
) -> list[ArtifactVersion]:
    """Return the subjects and the other versions in their releases, newest first. Runs one query."""
    ids = {subject.pk for subject in subjects}
    siblings = (
        ArtifactVersion.objects.filter(
            release_items__release__in=[release.pk for release in releases]
        )
        .exclude(pk__in=ids)
        .distinct()
        .select_related("artifact__project")
        .order_by("-pk")
    )
    remaining = limits.versions - len(subjects)
    rows = list(siblings[: remaining + 1])
    if len(rows) > remaining:
        remarks.append(f"Only {remaining} of the other versions in these releases are shown.")
    return [*subjects, *rows[:remaining]]


def _build_version_infos(
    versions: Sequence[ArtifactVersion], subjects: set[int], limits: GraphLimits, remarks: list[str]
) -> list[VersionInfo]:
    """Return the versions, with inputs for the subjects only. Runs two queries."""
    details = load_version_data(
        [version for version in versions if version.pk in subjects], at=None
    )
    return [
        _build_version_info(version, details.get(version.pk), limits, remarks)
        for version in versions
    ]


def _build_version_info(
    version: ArtifactVersion,
    details: ModelVersionData | None,
    limits: GraphLimits,
    remarks: list[str],
) -> VersionInfo:
    model_version = details.record if details else None
    datasets = details.datasets if details else ()
    return VersionInfo(
        id=f"version:{version.pk}",
        name=str(version),
        kind=version.artifact.kind,
        digest=version.digest,
        url=(
            _model_version_url(model_version)
            if model_version
            else reverse("releases:artifact-version", args=[version.pk])
        ),
        pk=version.pk,
        is_subject=details is not None,
        datasets=_limit_datasets(datasets, limits, str(version), remarks),
        stages=list(_stages(details.data)) if details else (),
        run=_run(model_version) if model_version else None,
    )


def _limit_datasets(
    datasets: Sequence[Any], limits: GraphLimits, name: str, remarks: list[str]
) -> Sequence[Any]:
    if len(datasets) > limits.datasets:
        remarks.append(f"Showing {limits.datasets} of {len(datasets)} datasets for {name}.")
    return datasets[: limits.datasets]


def _stages(reports: Sequence[Evidence]) -> Iterator[PipelineStage]:
    for report in reports:
        for stage in report.facts.get("stages", ()):
            yield PipelineStage(reads=frozenset(stage["reads"]), makes=frozenset(stage["makes"]))


def _run(model_version: ModelVersion) -> TrainingRun | None:
    if not model_version.run_id:
        return None
    commit = (
        f"commit {model_version.git_commit[:_SHORT_ID_LENGTH]}"
        if model_version.git_commit
        else "commit unknown"
    )
    return TrainingRun(
        id=f"run:{model_version.model.registry_id}:{model_version.run_id}",
        name=model_version.run_name or model_version.run_id[:_SHORT_ID_LENGTH],
        detail=f"{commit}, with uncommitted changes" if model_version.git_dirty else commit,
        url=f"{_model_version_url(model_version)}#origin-title",
    )


def _model_version_url(model_version: ModelVersion) -> str:
    return reverse("models_registry:version", args=[model_version.pk])


def _get_dataset_urls(items: Sequence[VersionInfo | ReleaseInfo]) -> Mapping[str, str]:
    """Return the usage page URL for each dataset digest."""
    digests = {dataset.strongest.digest for item in items for dataset in item.datasets}
    return {digest: get_dataset_url(digest) for digest in digests if digest}


def _format_count(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count} {noun}s"
