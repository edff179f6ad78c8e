"""Load lineage data in a constant number of queries, within size limits."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from django.db.models import Case, IntegerField, QuerySet, Value, When
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from deployments.lineage.graph import Carried, Facts, Graph, Made, Released, Run, Stage, graph_of
from deployments.lineage.reports import reports_of
from deployments.lineage.states import address_of_data
from deployments.models import Deployment, DeploymentState
from deployments.running import runs_in
from models_registry.models import ModelVersion
from releases.comparing.champion import champions_in
from releases.comparing.datasets import datasets_of
from releases.comparing.known import Known, known_of
from releases.models import Evidence, Release
from releases.rows import address_of


@dataclass(frozen=True, slots=True)
class Bounds:
    """The maximum number of nodes of each type."""

    datasets: int
    releases: int
    versions: int
    deployments: int


FOR_A_PAGE: Final = Bounds(datasets=14, releases=8, versions=10, deployments=12)
FOR_THE_API: Final = Bounds(datasets=500, releases=100, versions=300, deployments=300)
_SHORT: Final = 10


def lineage_of(version: ArtifactVersion, *, bounds: Bounds) -> Graph:
    """Return a version's lineage in ten queries. Its artifact and project must be loaded."""
    environments = list(Environment.objects.in_use().filter(project=version.artifact.project))
    champions = champions_in(
        [environment.pk for environment in environments], [version.artifact_id]
    )
    serving = {
        champion.number for champion in champions.values() if champion.version.pk == version.pk
    }
    remarks: list[str] = []
    releases = _releases(
        Release.objects.filter(items__artifact_version=version), serving, bounds, remarks
    )
    versions = _in_releases([version], releases, bounds, remarks)
    version_info = _made(versions, {version.pk}, bounds, remarks)
    release_infos = _released(releases, bounds, remarks)
    deployments = Deployment.objects.filter(environment__in=environments)
    return graph_of(
        Facts(
            versions=version_info,
            releases=release_infos,
            deployments=_carried(deployments, releases, serving, bounds, remarks),
            addresses=_addresses([*version_info, *release_infos]),
            remarks=remarks,
        )
    )


def lineage_of_record(model_version: ModelVersion, *, bounds: Bounds) -> Graph:
    """Return a model version's lineage. Its model, artifact, registry and project must be loaded.

    Until its digest is known, the version is in no release and the graph has only its inputs.
    """
    version = model_version.artifact_version
    if version is None:
        return _unfinished(model_version, bounds)
    version.artifact = model_version.model.artifact
    version.artifact.project = model_version.model.registry.project
    return lineage_of(version, bounds=bounds)


def _unfinished(model_version: ModelVersion, limits: Bounds) -> Graph:
    remarks: list[str] = []
    version_info = Made(
        id=f"model-version:{model_version.pk}",
        name=str(model_version),
        kind=ArtifactKind.MODEL,
        digest="",
        url=_model_page(model_version),
        pk=None,
        is_subject=True,
        datasets=_bounded(datasets_of(model_version, ()), limits, str(model_version), remarks),
        run=_run(model_version),
    )
    remarks.append("The version cannot be added to a release until its digest is known.")
    return graph_of(
        Facts(versions=[version_info], addresses=_addresses([version_info]), remarks=remarks)
    )


def lineage_of_environment(environment: Environment, *, bounds: Bounds) -> Graph:
    """Return the lineage of everything deployed to an environment. Runs ten queries."""
    state = runs_in(environment.pk)
    remarks: list[str] = []
    deployed = state.runs[: bounds.versions]
    if len(deployed) < len(state.runs):
        remarks.append(f"Showing {len(deployed)} of {len(state.runs)} deployed artifacts.")
    ids = {version.version_id for version in deployed}
    serving = {version.number for version in deployed}
    versions = list(ArtifactVersion.objects.filter(pk__in=ids).select_related("artifact__project"))
    queryset = Release.objects.filter(change_requests__number__in=serving)
    releases = _releases(queryset, serving, bounds, remarks)
    version_info = _made(sorted(versions, key=_model_first), ids, bounds, remarks)
    release_infos = _released(releases, bounds, remarks)
    deployments = Deployment.objects.filter(environment=environment, change_request__in=serving)
    if not state.runs:
        remarks.append(f"Nothing has been deployed to {environment.name} yet.")
    return graph_of(
        Facts(
            versions=version_info,
            releases=release_infos,
            deployments=_carried(deployments, releases, serving, bounds, remarks),
            addresses=_addresses([*version_info, *release_infos]),
            remarks=remarks,
        )
    )


def _model_first(version: ArtifactVersion) -> tuple[bool, str]:
    return version.artifact.kind != ArtifactKind.MODEL, version.artifact.name


# Releases and deployments


def _releases(
    queryset: "QuerySet[Release]", serving: Iterable[int], limits: Bounds, remarks: list[str]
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


def _released(releases: Sequence[Release], limits: Bounds, remarks: list[str]) -> list[Released]:
    """Return the releases with the datasets from their latest reports. Runs one query."""
    reports = reports_of([release.pk for release in releases])
    return [
        Released(
            pk=release.pk,
            name=release.version,
            detail=_counted(len(release.items.all()), "item"),
            url=reverse("releases:release", args=[release.project.slug, release.version]),
            sealed_at=release.sealed_at,
            items=frozenset(item.artifact_version_id for item in release.items.all()),
            datasets=_bounded(
                datasets_of(None, reports[release.pk]), limits, str(release), remarks
            ),
            stages=list(_stages(reports[release.pk])),
        )
        for release in releases
    ]


def _carried(
    deployments: "QuerySet[Deployment]",
    releases: Sequence[Release],
    serving: set[int],
    limits: Bounds,
    remarks: list[str],
) -> list[Carried]:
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
    return [_one(row, serving) for row in rows[: limits.deployments]]


def _one(row: Deployment, serving: set[int]) -> Carried:
    state = str(row.state)
    if row.state == DeploymentState.SUCCEEDED:
        state = "serving" if row.change_request_id in serving else "replaced"
    return Carried(
        pk=row.pk,
        release=row.change_request.release_id,
        environment=row.environment.name,
        detail=row.change_request.label,
        state=state,
        at=row.finished_at or row.started_at,
        url=address_of(row.change_request_id),
    )


# Versions and their inputs


def _in_releases(
    subjects: Sequence[ArtifactVersion],
    releases: Sequence[Release],
    limits: Bounds,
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


def _made(
    versions: Sequence[ArtifactVersion], subjects: set[int], limits: Bounds, remarks: list[str]
) -> list[Made]:
    """Return the versions, with inputs for the subjects only. Runs two queries."""
    details = known_of([version for version in versions if version.pk in subjects], at=None)
    return [_version(version, details.get(version.pk), limits, remarks) for version in versions]


def _version(
    version: ArtifactVersion, details: Known | None, limits: Bounds, remarks: list[str]
) -> Made:
    model_version = details.record if details else None
    datasets = details.datasets if details else ()
    return Made(
        id=f"version:{version.pk}",
        name=str(version),
        kind=version.artifact.kind,
        digest=version.digest,
        url=(
            _model_page(model_version)
            if model_version
            else reverse("releases:artifact-version", args=[version.pk])
        ),
        pk=version.pk,
        is_subject=details is not None,
        datasets=_bounded(datasets, limits, str(version), remarks),
        stages=list(_stages(details.data)) if details else (),
        run=_run(model_version) if model_version else None,
    )


def _bounded(
    datasets: Sequence[Any], limits: Bounds, name: str, remarks: list[str]
) -> Sequence[Any]:
    if len(datasets) > limits.datasets:
        remarks.append(f"Showing {limits.datasets} of {len(datasets)} datasets for {name}.")
    return datasets[: limits.datasets]


def _stages(reports: Sequence[Evidence]) -> Iterator[Stage]:
    for report in reports:
        for stage in report.facts.get("stages", ()):
            yield Stage(reads=frozenset(stage["reads"]), makes=frozenset(stage["makes"]))


def _run(model_version: ModelVersion) -> Run | None:
    if not model_version.run_id:
        return None
    commit = (
        f"commit {model_version.git_commit[:_SHORT]}"
        if model_version.git_commit
        else "commit unknown"
    )
    return Run(
        id=f"run:{model_version.model.registry_id}:{model_version.run_id}",
        name=model_version.run_name or model_version.run_id[:_SHORT],
        detail=f"{commit}, with uncommitted changes" if model_version.git_dirty else commit,
        url=f"{_model_page(model_version)}#origin-title",
    )


def _model_page(model_version: ModelVersion) -> str:
    return reverse("models_registry:version", args=[model_version.pk])


def _addresses(items: Sequence[Made | Released]) -> Mapping[str, str]:
    """Return the usage page URL for each dataset digest."""
    digests = {dataset.best.digest for item in items for dataset in item.datasets}
    return {digest: address_of_data(digest) for digest in digests if digest}


def _counted(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count} {noun}s"
