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
from deployments.lineage.reports import reports_of
from deployments.lineage.states import (
    State,
    records_with,
    reports_with,
    spellings,
    spelt,
    states_of,
)
from deployments.running import what_runs
from models_registry.models import ModelVersion
from releases.comparing.champion import champions_in
from releases.comparing.known import Known, known_of
from releases.models import ChangeRequest, Evidence, ReleaseItem
from releases.parsers.pins import ALGORITHMS, NONE, STRONG, WEAK, algorithm_of
from releases.rows import address_of
from releases.states import FINAL, ChangeRequestState

FOR_A_PAGE: Final = 50
FOR_THE_API: Final = 500
_MOST_NAMES: Final = 5
_ENDED_BADLY: Final = (ChangeRequestState.FAILED, ChangeRequestState.ERRORED)


@dataclass(frozen=True, slots=True, kw_only=True)
class Use:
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
class Serving:
    """An affected version that is currently deployed to an environment."""

    use: Use
    environment: str
    environment_url: str
    release: str
    label: str
    url: str
    since: datetime | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Coming:
    """A change request that would deploy affected versions, or whose outcome is unknown."""

    label: str
    url: str
    state: str
    project: str
    environment: str
    release: str
    names: Sequence[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Uses:
    """The usage of a dataset version.

    Attributes:
        names: the names of the dataset.
        states: the requested version and those derived from it.
        versions: all listed artifact versions, including deployed and pending ones.
    """

    digest: str
    names: Sequence[str]
    states: Sequence[State]
    serving: Sequence[Serving]
    coming: Sequence[Coming]
    versions: Sequence[Use]
    remarks: Sequence[str]

    @property
    def prepared(self) -> list[State]:
        """The derived dataset versions."""
        return [state for state in self.states if state.made_from]


@dataclass(slots=True)
class _Named:
    """The IDs of the artifact versions that reference the dataset versions."""

    versions: set[int]
    direct: set[int]
    """Dataset artifacts that have one of the digests themselves."""
    releases: dict[int, set[int]] = field(default_factory=dict)
    """Versions referenced through a release-level report: version ID → release IDs."""

    @property
    def everybody(self) -> set[int]:
        """The IDs of all versions that may be affected."""
        return self.versions | self.direct | self.releases.keys()


@dataclass(frozen=True, slots=True, kw_only=True)
class _Place:
    """A version that is deployed to an environment, and its change request."""

    environment: Environment
    version: int
    release: int
    name: str
    number: int
    since: datetime | None


def uses_of(digest: str, *, reader: User, most: int) -> Uses:
    """Return the usage of the dataset version with this digest, in the projects the reader can view.

    Args:
        limit: the maximum number of versions listed besides deployed and pending ones.
    """
    remarks: list[str] = []
    states = states_of(digest, reader=reader, remarks=remarks)
    references = _named(states, reader)
    places = _places(references, reader)
    requests = _requests(references, reader)
    shown = _shown(references, places, requests, most, remarks)
    details = known_of(shown, at=None)
    candidates = (_use(details[version.pk], states, references) for version in shown)
    uses = {use.pk: use for use in candidates if use is not None}
    names = _names(details.values(), states[0])
    remarks.extend(_doubts(digest, names, references, reader))
    return Uses(
        digest=digest,
        names=names,
        states=states,
        serving=list(_serving(places, uses)),
        coming=list(_coming(requests, uses)),
        versions=list(uses.values()),
        remarks=[*remarks, *_remarks(states, reader, found_any=bool(uses))],
    )


def _named(states: Sequence[State], reader: User) -> _Named:
    """Find the versions that reference the dataset versions. Runs five queries."""
    digests = spelt(states)
    records = ModelVersion.objects.visible_to(reader).filter(records_with(digests))
    reports = Evidence.objects.visible_to(reader).filter(reports_with(digests))
    direct = ArtifactVersion.objects.visible_to(reader).filter(
        artifact__kind=ArtifactKind.DATASET, digest__in=digests
    )
    report_rows = list(reports.values_list("pk", "artifact_version_id", "release_id"))
    references = _Named(
        versions={pk for pk in records.values_list("artifact_version_id", flat=True) if pk}
        | {version for _, version, _ in report_rows if version},
        direct=set(direct.values_list("pk", flat=True)),
    )
    items = ReleaseItem.objects.filter(
        release__in=_releases_that_say_so(report_rows),
        artifact_version__artifact__kind=ArtifactKind.MODEL,
    )
    for version, release in items.values_list("artifact_version_id", "release_id"):
        references.releases.setdefault(version, set()).add(release)
    return references


def _releases_that_say_so(report_rows: Iterable[tuple[int, int | None, int | None]]) -> list[int]:
    """Return the releases for which one of these reports is still current."""
    matching = {report: release for report, _, release in report_rows if release}
    current = reports_of(set(matching.values()))
    return [release for release, rows in current.items() if any(row.pk in matching for row in rows)]


def _places(references: _Named, reader: User) -> list[_Place]:
    """Return where the affected versions are deployed. Runs four queries."""
    versions = ArtifactVersion.objects.filter(pk__in=references.everybody)
    artifacts = dict(versions.values_list("artifact_id", "artifact__project_id"))
    visible = Environment.objects.visible_to(reader).filter(project__in=set(artifacts.values()))
    environments = {
        environment.pk: environment for environment in visible.select_related("project")
    }
    champions = champions_in(environments, artifacts)
    serving = {
        environment_id: champion
        for (environment_id, _), champion in champions.items()
        if champion.version.pk in references.everybody
    }
    included = ChangeRequest.objects.filter(
        number__in={champion.number for champion in champions.values()}
    )
    release_of = dict(included.values_list("number", "release_id"))
    return [
        _Place(
            environment=environments[environment_id],
            version=champion.version.pk,
            release=release_of[champion.number],
            name=champion.release,
            number=champion.number,
            since=champion.since,
        )
        for environment_id, champion in serving.items()
    ]


def _requests(references: _Named, reader: User) -> list[ChangeRequest]:
    """Return the change requests that would deploy an affected version, newest first. Runs three queries.

    Includes failed requests that left their environment in an unknown state.
    """
    requests = ChangeRequest.objects.visible_to(reader)
    requests = requests.filter(release__items__artifact_version__in=references.everybody).distinct()
    ended = requests.filter(state__in=_ENDED_BADLY)
    places = Environment.objects.filter(pk__in=ended.values("environment"))
    unknown_numbers = [unknown.number for _, state in what_runs(places) for unknown in state.doubts]
    requests = requests.filter(~Q(state__in=FINAL) | Q(number__in=unknown_numbers))
    related = requests.select_related("project", "environment", "release")
    return list(related.prefetch_related("release__items").order_by("-number"))


def _shown(
    references: _Named,
    places: Iterable[_Place],
    requests: Iterable[ChangeRequest],
    limit: int,
    remarks: list[str],
) -> list[ArtifactVersion]:
    """Return the deployed and pending versions, and the newest of the others. Runs one query."""
    required = {place.version for place in places} | references.direct
    required |= {
        item.artifact_version_id for request in requests for item in request.release.items.all()
    }
    others = sorted(references.everybody - required, reverse=True)
    if len(others) > limit:
        remarks.append(
            f"Showing the newest {limit} of {len(others)} versions that are neither deployed nor pending."
        )
    selected = (required & references.everybody) | set(others[:limit])
    rows = ArtifactVersion.objects.filter(pk__in=selected).select_related("artifact__project")
    return list(rows.order_by("-pk"))


def _use(known: Known, states: Sequence[State], references: _Named) -> Use | None:
    """Return the version's usage, or None if its latest reports no longer reference the dataset."""
    version = known.version
    direct = list(_through(known, states))
    if version.pk in references.direct:
        direct.append("the dataset itself, registered as an artifact")
    releases = references.releases.get(version.pk, set())
    if not direct and not releases:
        return None
    page = reverse("releases:artifact-version", args=[version.pk])
    return Use(
        pk=version.pk,
        project=version.artifact.project.slug,
        name=str(version),
        url=reverse("models_registry:version", args=[known.record.pk]) if known.record else page,
        through=list(dict.fromkeys(direct)) or ["listed in a report on its release"],
        only_in=frozenset() if direct else frozenset(releases),
    )


def _through(known: Known, states: Sequence[State]) -> Iterator[str]:
    matching = {spelling: state for state in states for spelling in spellings(state.digest)}
    for dataset in known.datasets:
        for pin in dataset.pins:
            state = matching.get(pin.digest)
            if state is not None:
                origin = f", derived from {state.made_from}" if state.made_from else ""
                yield f"{dataset.name}{origin} ({pin.said_by})"


def _names(known: Iterable[Known], state: State) -> list[str]:
    matching = spellings(state.digest)
    references = (
        dataset.name
        for details in known
        for dataset in details.datasets
        if any(pin.digest in matching for pin in dataset.pins)
    )
    return sorted(set(references))


def _doubts(digest: str, names: Sequence[str], references: _Named, reader: User) -> Iterator[str]:
    """Yield a note on versions that reference the dataset by a weak digest and so may be affected.

    MLflow computes its own digests consistently, so two different ones mean different versions
    (docs/adr/0026).
    """
    shown = names[:_MOST_NAMES]
    weak_digest = Q()
    for name in shown:
        for strength in (NONE,) if algorithm_of(digest) == "mlflow" else (NONE, WEAK):
            weak_digest |= Q(datasets__contains=[{"name": name, "strength": strength}])
    rows = (
        ModelVersion.objects.visible_to(reader).filter(weak_digest)
        if shown
        else ModelVersion.objects.none()
    )
    count = rows.exclude(artifact_version__in=references.everybody).count()
    if count:
        others = "1 other version references" if count == 1 else f"{count} other versions reference"
        yield (
            f"{others} {', '.join(shown)} by a digest that does not identify the content, and "
            "may also be affected."
        )


def _serving(places: Iterable[_Place], uses: dict[int, Use]) -> Iterator[Serving]:
    for place in places:
        use = uses.get(place.version)
        if use is not None and use.is_in(place.release):
            environment = place.environment
            yield Serving(
                use=use,
                environment=environment.name,
                environment_url=reverse(
                    "deployments:environment", args=[environment.project.slug, environment.name]
                ),
                release=place.name,
                label=f"CR-{place.number}",
                url=address_of(place.number),
                since=place.since,
            )


def _coming(requests: Iterable[ChangeRequest], uses: dict[int, Use]) -> Iterator[Coming]:
    for request in requests:
        ids = [item.artifact_version_id for item in request.release.items.all()]
        included = [uses[pk] for pk in ids if pk in uses and uses[pk].is_in(request.release_id)]
        if included:
            yield Coming(
                label=request.label,
                url=address_of(request.number),
                state=request.state,
                project=request.project.slug,
                environment=request.environment.name,
                release=request.release.version,
                names=[use.name for use in included],
            )


def _remarks(states: Sequence[State], reader: User, *, found_any: bool) -> Iterator[str]:
    unfinished = ModelVersion.objects.visible_to(reader).filter(
        records_with(spelt(states)), artifact_version=None
    )
    if count := unfinished.count():
        subject = "1 model version" if count == 1 else f"{count} model versions"
        yield f"Also referenced by {subject} whose import is incomplete, so no release is affected yet."
    known = ALGORITHMS[algorithm_of(states[0].digest)]
    if found_any and known.strength != STRONG:
        yield (
            f"The digest is {known.words}, {known.proves}. Different content can have the "
            "same digest, so some of these results may not be affected."
        )
