"""Reverse lineage: find everything that was built from a dataset version.

This answers "this data is bad, so what is affected?". Deployed and pending versions are never
truncated. Of the others, only the newest are listed, with a note on the total.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

from django.db.models import Q
from django.urls import reverse

from catalog.models import ArtifactKind, ArtifactVersion, Environment, User
from deployments.lineage.dataset_versions import (
    DatasetVersion,
    build_model_version_digest_filter,
    build_report_digest_filter,
    find_derived_versions,
    get_all_digest_forms,
    get_digest_forms,
)
from deployments.lineage.reports import get_release_data_reports
from deployments.live_state.deployed_versions import get_deployed_states
from models_registry.models import ModelVersion
from releases.changes.list_rows import get_change_request_url
from releases.model_review.comparison.champion import load_champions
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import ChangeRequest, Evidence, ReleaseItem
from releases.states import FINAL_STATES, ChangeRequestState
from report_formats.facts.dataset_versions import (
    DIGEST_ALGORITHMS,
    NONE,
    STRONG,
    WEAK,
    detect_digest_algorithm,
)

MAX_PAGE_RESULTS: Final = 50
MAX_API_RESULTS: Final = 500
_MAX_NAMES: Final = 5
_UNSUCCESSFUL_STATES: Final = (ChangeRequestState.FAILED, ChangeRequestState.ERRORED)


@dataclass(frozen=True, slots=True, kw_only=True)
class AffectedVersion:
    """An artifact version built from the dataset version.

    Attributes:
        through: the linking datasets and their sources, as display text.
        only_in: the releases whose reports make the link. Empty if it applies to the version
            itself.
    """

    pk: int
    project: str
    name: str
    url: str
    through: Sequence[str]
    only_in: frozenset[int]

    def is_in(self, release: int) -> bool:
        """Return whether the link applies to this version in the given release."""
        return not self.only_in or release in self.only_in


@dataclass(frozen=True, slots=True, kw_only=True)
class DeployedDatasetUsage:
    """An affected version that is currently deployed to an environment."""

    use: AffectedVersion
    environment: str
    environment_url: str
    release: str
    label: str
    url: str
    since: datetime | None


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingChange:
    """A change request that would deploy affected versions, or whose outcome is unknown."""

    label: str
    url: str
    state: str
    project: str
    environment: str
    release: str
    names: Sequence[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class DatasetUsage:
    """The usage of a dataset version.

    Attributes:
        names: the names of the dataset.
        states: the requested version and those derived from it.
        versions: all listed artifact versions, including deployed and pending ones.
    """

    digest: str
    names: Sequence[str]
    states: Sequence[DatasetVersion]
    serving: Sequence[DeployedDatasetUsage]
    coming: Sequence[PendingChange]
    versions: Sequence[AffectedVersion]
    remarks: Sequence[str]

    @property
    def prepared(self) -> list[DatasetVersion]:
        return [state for state in self.states if state.made_from]


@dataclass(slots=True)
class _References:
    """The IDs of the artifact versions that reference the dataset versions."""

    versions: set[int]
    direct: set[int]
    """Dataset artifacts that have one of the digests themselves."""
    releases: dict[int, set[int]] = field(default_factory=dict)
    """Versions referenced through a release-level report: version ID → release IDs."""

    @property
    def all_ids(self) -> set[int]:
        """The IDs of all versions that may be affected."""
        return self.versions | self.direct | self.releases.keys()


@dataclass(frozen=True, slots=True, kw_only=True)
class _DeployedVersion:
    """A version that is deployed to an environment, and its change request."""

    environment: Environment
    version: int
    release: int
    name: str
    number: int
    since: datetime | None


def get_dataset_usage(digest: str, *, reader: User, limit: int) -> DatasetUsage:
    """Return the usage of the dataset version with this digest, in the projects the reader can view.

    Args:
        limit: the maximum number of versions listed besides deployed and pending ones.
    """
    remarks: list[str] = []
    states = find_derived_versions(digest, reader=reader, remarks=remarks)
    references = _find_references(states, reader)
    places = _find_deployed(references, reader)
    requests = _find_pending_requests(references, reader)
    shown = _select_versions(references, places, requests, limit, remarks)
    details = load_version_data(shown, at=None)
    candidates = (
        _build_affected_version(details[version.pk], states, references) for version in shown
    )
    uses = {use.pk: use for use in candidates if use is not None}
    names = _names(details.values(), states[0])
    remarks.extend(_describe_weak_references(digest, names, references, reader))
    return DatasetUsage(
        digest=digest,
        names=names,
        states=states,
        serving=list(_build_deployed_uses(places, uses)),
        coming=list(_build_pending_changes(requests, uses)),
        versions=list(uses.values()),
        remarks=[*remarks, *_remarks(states, reader, found_any=bool(uses))],
    )


def _find_references(states: Sequence[DatasetVersion], reader: User) -> _References:
    """Find the versions that reference the dataset versions. Runs five queries."""
    digests = get_all_digest_forms(states)
    records = ModelVersion.objects.visible_to(reader).filter(
        build_model_version_digest_filter(digests)
    )
    reports = Evidence.objects.visible_to(reader).filter(build_report_digest_filter(digests))
    direct = ArtifactVersion.objects.visible_to(reader).filter(
        artifact__kind=ArtifactKind.DATASET, digest__in=digests
    )
    report_rows = list(reports.values_list("pk", "artifact_version_id", "release_id"))
    references = _References(
        versions={pk for pk in records.values_list("artifact_version_id", flat=True) if pk}
        | {version for _, version, _ in report_rows if version},
        direct=set(direct.values_list("pk", flat=True)),
    )
    items = ReleaseItem.objects.filter(
        release__in=_releases_with_current_report(report_rows),
        artifact_version__artifact__kind=ArtifactKind.MODEL,
    )
    for version, release in items.values_list("artifact_version_id", "release_id"):
        references.releases.setdefault(version, set()).add(release)
    return references


def _releases_with_current_report(
    report_rows: Iterable[tuple[int, int | None, int | None]],
) -> list[int]:
    """Return the releases for which one of these reports is still current."""
    matching = {report: release for report, _, release in report_rows if release}
    current = get_release_data_reports(set(matching.values()))
    return [release for release, rows in current.items() if any(row.pk in matching for row in rows)]


def _find_deployed(references: _References, reader: User) -> list[_DeployedVersion]:
    """Return where the affected versions are deployed. Runs four queries."""
    versions = ArtifactVersion.objects.filter(pk__in=references.all_ids)
    artifacts = dict(versions.values_list("artifact_id", "artifact__project_id"))
    visible = Environment.objects.visible_to(reader).filter(project__in=set(artifacts.values()))
    environments = {
        environment.pk: environment for environment in visible.select_related("project")
    }
    champions = load_champions(environments, artifacts)
    included = ChangeRequest.objects.filter(
        number__in={champion.number for champion in champions.values()}
    )
    release_of = dict(included.values_list("number", "release_id"))
    return [
        _DeployedVersion(
            environment=environments[environment_id],
            version=champion.version.pk,
            release=release_of[champion.number],
            name=champion.release,
            number=champion.number,
            since=champion.since,
        )
        for (environment_id, _), champion in champions.items()
        if champion.version.pk in references.all_ids
    ]


def _find_pending_requests(references: _References, reader: User) -> list[ChangeRequest]:
    """Return the change requests that would deploy an affected version, newest first. Runs three queries.

    Includes failed requests that left their environment in an unknown state.
    """
    requests = ChangeRequest.objects.visible_to(reader)
    requests = requests.filter(release__items__artifact_version__in=references.all_ids).distinct()
    ended = requests.filter(state__in=_UNSUCCESSFUL_STATES)
    places = Environment.objects.filter(pk__in=ended.values("environment"))
    unknown_numbers = [
        unknown.number for _, state in get_deployed_states(places) for unknown in state.doubts
    ]
    requests = requests.filter(~Q(state__in=FINAL_STATES) | Q(number__in=unknown_numbers))
    related = requests.select_related("project", "environment", "release")
    return list(related.prefetch_related("release__items").order_by("-number"))


def _select_versions(
    references: _References,
    places: Iterable[_DeployedVersion],
    requests: Iterable[ChangeRequest],
    limit: int,
    remarks: list[str],
) -> list[ArtifactVersion]:
    """Return the deployed and pending versions, and the newest of the others. Runs one query."""
    required = {place.version for place in places} | references.direct
    required |= {
        item.artifact_version_id for request in requests for item in request.release.items.all()
    }
    others = sorted(references.all_ids - required, reverse=True)
    if len(others) > limit:
        remarks.append(
            f"Showing the newest {limit} of {len(others)} versions that are neither deployed nor pending."
        )
    selected = (required & references.all_ids) | set(others[:limit])
    rows = ArtifactVersion.objects.filter(pk__in=selected).select_related("artifact__project")
    return list(rows.order_by("-pk"))


def _build_affected_version(
    known: ModelVersionData, states: Sequence[DatasetVersion], references: _References
) -> AffectedVersion | None:
    """Return the version's usage, or None if its latest reports no longer reference the dataset."""
    version = known.version
    direct = list(_describe_links(known, states))
    if version.pk in references.direct:
        direct.append("the dataset itself, registered as an artifact")
    releases = references.releases.get(version.pk, set())
    if not direct and not releases:
        return None
    page = reverse("releases:artifact-version", args=[version.pk])
    return AffectedVersion(
        pk=version.pk,
        project=version.artifact.project.slug,
        name=str(version),
        url=reverse("models_registry:version", args=[known.record.pk]) if known.record else page,
        through=list(dict.fromkeys(direct)) or ["listed in a report on its release"],
        only_in=frozenset() if direct else frozenset(releases),
    )


def _describe_links(known: ModelVersionData, states: Sequence[DatasetVersion]) -> Iterator[str]:
    matching = {spelling: state for state in states for spelling in get_digest_forms(state.digest)}
    for dataset in known.datasets:
        for pin in dataset.pins:
            state = matching.get(pin.digest)
            if state is not None:
                origin = f", derived from {state.made_from}" if state.made_from else ""
                yield f"{dataset.name}{origin} ({pin.reported_by})"


def _names(known: Iterable[ModelVersionData], state: DatasetVersion) -> list[str]:
    matching = get_digest_forms(state.digest)
    references = (
        dataset.name
        for details in known
        for dataset in details.datasets
        if any(pin.digest in matching for pin in dataset.pins)
    )
    return sorted(set(references))


def _describe_weak_references(
    digest: str, names: Sequence[str], references: _References, reader: User
) -> Iterator[str]:
    """Yield a note on versions that reference the dataset by a weak digest and so may be affected.

    MLflow computes its own digests consistently, so two different ones mean different versions
    (docs/adr/0026).
    """
    shown = names[:_MAX_NAMES]
    weak_digest = Q()
    for name in shown:
        for strength in (NONE,) if detect_digest_algorithm(digest) == "mlflow" else (NONE, WEAK):
            weak_digest |= Q(datasets__contains=[{"name": name, "strength": strength}])
    rows = (
        ModelVersion.objects.visible_to(reader).filter(weak_digest)
        if shown
        else ModelVersion.objects.none()
    )
    count = rows.exclude(artifact_version__in=references.all_ids).count()
    if count:
        others = "1 other version references" if count == 1 else f"{count} other versions reference"
        yield (
            f"{others} {', '.join(shown)} by a digest that does not identify the content, and "
            "may also be affected."
        )


def _build_deployed_uses(
    places: Iterable[_DeployedVersion], uses: dict[int, AffectedVersion]
) -> Iterator[DeployedDatasetUsage]:
    for place in places:
        use = uses.get(place.version)
        if use is not None and use.is_in(place.release):
            environment = place.environment
            yield DeployedDatasetUsage(
                use=use,
                environment=environment.name,
                environment_url=reverse(
                    "deployments:environment", args=[environment.project.slug, environment.name]
                ),
                release=place.name,
                label=f"CR-{place.number}",
                url=get_change_request_url(place.number),
                since=place.since,
            )


def _build_pending_changes(
    requests: Iterable[ChangeRequest], uses: dict[int, AffectedVersion]
) -> Iterator[PendingChange]:
    for request in requests:
        ids = [item.artifact_version_id for item in request.release.items.all()]
        included = [uses[pk] for pk in ids if pk in uses and uses[pk].is_in(request.release_id)]
        if included:
            yield PendingChange(
                label=request.label,
                url=get_change_request_url(request.number),
                state=request.state,
                project=request.project.slug,
                environment=request.environment.name,
                release=request.release.version,
                names=[use.name for use in included],
            )


def _remarks(states: Sequence[DatasetVersion], reader: User, *, found_any: bool) -> Iterator[str]:
    unfinished = ModelVersion.objects.visible_to(reader).filter(
        build_model_version_digest_filter(get_all_digest_forms(states)), artifact_version=None
    )
    if count := unfinished.count():
        subject = "1 model version" if count == 1 else f"{count} model versions"
        yield f"Also referenced by {subject} whose import is incomplete, so no release is affected yet."
    known = DIGEST_ALGORITHMS[detect_digest_algorithm(states[0].digest)]
    if found_any and known.strength != STRONG:
        yield (
            f"Digest type: {known.label} ({known.guarantee}). Different content can have the "
            "same digest, so some of these results may not be affected."
        )
