"""Find quarantines on a release, by its content and that of its versions, never by name."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

from django.db.models import (
    BooleanField,
    Exists,
    Expression,
    ExpressionWrapper,
    F,
    OuterRef,
    Q,
    QuerySet,
    Subquery,
)

from catalog.artifacts.identity import (
    LOGGED_MODEL_PATH,
    find_fact_sources,
    find_same_content,
    has_any_digest,
    has_any_platform_digest,
)
from catalog.models import ArtifactKind, ArtifactVersion, Bar, QuarantineKind
from common.db.compiled_query import compiled_query
from releases.contents.same_releases import find_same_releases
from releases.errors import Quarantined
from releases.models import Release, ReleaseItem


@dataclass(frozen=True)
class QuarantineMatch:
    """A quarantine and the part of a release that it matches."""

    what: str
    bar: Bar
    project_id: int
    """The project of the release; the label of another project's quarantine is not shown there."""

    @property
    def log_message(self) -> str:
        """The message without user-entered text, for the audit log."""
        is_foreign = self.bar.project_id != self.project_id
        known_as = "" if self._has_same_label or is_foreign else f", as {self.bar.label}"
        return f"{self.what} is quarantined{known_as}"

    @property
    def sentence(self) -> str:
        """The message shown to users, including the reason."""
        return f"{self.log_message}: {self.bar.reason}"

    @property
    def _has_same_label(self) -> bool:
        return self.what.lower() == self.bar.label.lower()


def find_release_quarantines(
    release: Release, versions: Sequence[ArtifactVersion]
) -> list[QuarantineMatch]:
    """Return all quarantines on the release's content, including removed ones, oldest first.

    A composed release also has those on its source releases. Any other takes one query, unless it has a
    model or shares a digest with another quarantined release.
    """
    names = _name_digests(versions) | {release.content_digest: f"Release {release.version}"}
    newest = max(versions, key=lambda version: version.pk, default=None)
    quarantines = _load_quarantines(
        release.project_id,
        list(names),
        _list_digests(versions),
        list(newest.digests if newest else ()),
    )
    if any(row.kind == QuarantineKind.RELEASE and row.digest not in names for row in quarantines):
        same = (row.content_digest for row in find_same_releases(versions))
        names |= dict.fromkeys(same, names[release.content_digest])
    matches = {match.bar.pk: match for match in _match(quarantines, names, release.project_id)}
    for source in release.sources:
        for match in find_release_quarantines(source, load_release_versions(source.pk)):
            if match.bar.kind == QuarantineKind.RELEASE:
                matches.setdefault(match.bar.pk, match)
    return [matches[pk] for pk in sorted(matches)]


def find_version_quarantines(version: ArtifactVersion) -> list[QuarantineMatch]:
    """Return the active quarantines on one version's content; one query, except for a model."""
    names, project_id = _name_digests([version]), version.artifact.project_id
    quarantines = _load_quarantines(project_id, list(names), _list_digests([version]), [])
    return get_active_quarantines(_match(quarantines, names, project_id))


def _name_digests(versions: Sequence[ArtifactVersion]) -> dict[str, str]:
    """Return the version's name for its digests, a hosted model's earlier ones and those of model copies."""
    models = [
        version
        for version in versions
        if version.artifact.kind == ArtifactKind.HOSTED_MODEL
        or LOGGED_MODEL_PATH.search(version.uri)
    ]
    sources = find_fact_sources(models)
    names = {other.digest: str(version) for version in models for other in sources[version.pk]}
    return names | {digest: str(version) for version in versions for digest in version.digests}


def _list_digests(versions: Sequence[ArtifactVersion]) -> list[str]:
    return [digest for version in versions for digest in version.digests]


@compiled_query()
def _load_quarantines(
    project_id: int, digests: list[str], in_images: list[str], in_releases: list[str]
) -> QuerySet[Bar]:
    """Load the quarantines of ``digests``, and of multi-platform images and releases that contain others."""
    indexes = ArtifactVersion.objects.filter(has_any_platform_digest(in_images))
    releases = Release.objects.filter(
        project=project_id,
        artifact_versions__in=ArtifactVersion.objects.filter(has_any_digest(in_releases)),
    )
    platforms = indexes.filter(digest=OuterRef("digest")).values("platform_digests")[:1]
    return (
        Bar.objects.applying_to(project_id)
        .filter(
            Q(digest__in=digests)
            | Q(digest__in=indexes.values("digest"))
            | Q(digest__in=releases.values("content_digest"))
        )
        .annotate(platforms=Subquery(platforms))
        .order_by("pk")
    )


def _match(
    quarantines: Sequence[Bar], names: Mapping[str, str], project_id: int
) -> list[QuarantineMatch]:
    matches = []
    for row in quarantines:
        digests = (row.digest, *(vars(row)["platforms"] or ()))
        if name := next((names[digest] for digest in digests if digest in names), ""):
            matches.append(QuarantineMatch(name, row, project_id))
    return matches


def get_active_quarantines(bars: Sequence[QuarantineMatch]) -> list[QuarantineMatch]:
    """Return the quarantines that have not been removed."""
    return [bar for bar in bars if bar.bar.lifted_at is None]


def find_active_quarantines(release: Release) -> list[QuarantineMatch]:
    """Return the active quarantines on the release's content."""
    return get_active_quarantines(
        find_release_quarantines(release, load_release_versions(release.pk))
    )


def check_not_quarantined(release: Release, versions: Sequence[ArtifactVersion]) -> None:
    """Reject a release with quarantined content; see ``reject_quarantined``."""
    reject_quarantined(find_release_quarantines(release, versions))


def reject_quarantined(matches: Sequence[QuarantineMatch]) -> None:
    """Reject content with an active quarantine.

    Raises:
        Quarantined: names the content and the reason.
    """
    active = get_active_quarantines(matches)
    if active:
        raise Quarantined(
            " ".join(match.sentence for match in active),
            extra={"bars": [match.bar.pk for match in active]},
        )


@compiled_query("artifact")
def load_release_versions(release_id: int) -> QuerySet[ArtifactVersion]:
    return ArtifactVersion.objects.filter(releases=release_id)


def is_quarantined_expression(release: str = "") -> Expression:
    """Return a query expression that is true for quarantined releases.

    Args:
        release: the lookup prefix from the queryset's model, such as ``change_request__release__``.
    """
    project = OuterRef(f"{release}project")
    on_content = _has_active_quarantine(OuterRef(f"{release}content_digest"), project)
    # Start from the release's few items, because there may be many quarantines.
    quarantined_items = ReleaseItem.objects.filter(
        _has_active_quarantine(OuterRef("artifact_version__digest"), OuterRef(project)),
        release=OuterRef(f"{release}pk"),
    )
    quarantined_sources = ReleaseItem.objects.filter(
        _has_active_quarantine(OuterRef("source__content_digest"), OuterRef(project)),
        Q(release__base=None) | Q(release__base=F("source")),
        release=OuterRef(f"{release}pk"),
    )
    is_composed = Q(**{f"{release}composed_for__isnull": False})
    return ExpressionWrapper(
        on_content | Exists(quarantined_items) | (is_composed & Exists(quarantined_sources)),
        output_field=BooleanField(),
    )


def _has_active_quarantine(digest: OuterRef, project: OuterRef) -> Exists:
    return Exists(Bar.objects.active().applying_to(project).filter(digest=digest))


def find_requests_containing_digest(digest: str) -> Q:
    """Return a filter for the change requests that a quarantine of the digest can affect."""
    versions = list(
        ArtifactVersion.objects.filter(has_any_digest([digest])).select_related("artifact")
    )
    items = ReleaseItem.objects.filter(
        artifact_version__in=list(chain(versions, *find_same_content(versions).values()))
    )
    release = Release.objects.filter(content_digest=digest).first()
    contents = list(release.artifact_versions.select_related("artifact")) if release else []
    digests = [digest, *(row.content_digest for row in find_same_releases(contents))]
    releases = Release.objects.filter(
        Q(content_digest__in=digests) | Q(pk__in=items.values("release"))
    )
    composed = Release.objects.composed_from(releases)
    return Q(release__in=releases.values("pk")) | Q(release__in=composed.values("pk"))
