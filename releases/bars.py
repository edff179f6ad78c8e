"""What of a release is barred: by the digest of its content or of a version in it. Names do not count."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from django.db.models import BooleanField, Exists, Expression, ExpressionWrapper, OuterRef, Q

from catalog.models import ArtifactVersion, Bar
from releases.errors import Barred
from releases.models import Release, ReleaseItem

IS_BARRED: Final = "is barred"


@dataclass(frozen=True)
class BarOn:
    """A bar, and what it is on in this release."""

    what: str
    bar: Bar
    project_id: int
    """The project of the release; the label of another project's quarantine is not shown there."""

    @property
    def plain(self) -> str:
        """The sentence without anything that somebody typed, for the log."""
        is_foreign = self.bar.project_id != self.project_id
        known_as = "" if self._is_its_name or is_foreign else f", as {self.bar.label}"
        return f"{self.what} {IS_BARRED}{known_as}"

    @property
    def sentence(self) -> str:
        """What people read."""
        return f"{self.plain}: {self.bar.reason}"

    @property
    def _is_its_name(self) -> bool:
        return self.what.lower() == self.bar.label.lower()


def bars_on(release: Release, versions: Sequence[ArtifactVersion]) -> list[BarOn]:
    """Return every bar on the release, also the lifted ones, oldest first; one query."""
    names = {version.digest: str(version) for version in versions}
    names[release.content_digest] = f"Release {release.version}"
    found = Bar.objects.on(names.keys(), release.project_id).order_by("pk")
    return [BarOn(names[each.digest], each, release.project_id) for each in found]


def bars_on_version(version: ArtifactVersion) -> list[BarOn]:
    """Return the bars that stand on one version; one query."""
    found = Bar.objects.standing().on([version.digest], version.artifact.project_id)
    return [BarOn(str(version), each, version.artifact.project_id) for each in found.order_by("pk")]


def standing(bars: Sequence[BarOn]) -> list[BarOn]:
    """Return those that nobody has lifted."""
    return [each for each in bars if each.bar.lifted_at is None]


def refuse_barred(release: Release) -> None:
    """Refuse to go on with a release that is barred; two queries.

    Raises:
        Barred: says what in it, and why.
    """
    versions = release.artifact_versions.select_related("artifact")
    in_force = standing(bars_on(release, list(versions)))
    if in_force:
        raise Barred(
            " ".join(each.sentence for each in in_force),
            extra={"bars": [each.bar.pk for each in in_force]},
        )


def is_barred(release: str = "") -> Expression:
    """Return the condition that a release is barred, for a queryset.

    Args:
        release: the way to it from the queryset's rows, such as ``change_request__release__``.
    """
    project = OuterRef(f"{release}project")
    on_content = _standing_on(OuterRef(f"{release}content_digest"), project)
    # From the few items to their bars: there may be many bars.
    in_it = ReleaseItem.objects.filter(
        _standing_on(OuterRef("artifact_version__digest"), OuterRef(project)),
        release=OuterRef(f"{release}pk"),
    )
    return ExpressionWrapper(Q(on_content) | Q(Exists(in_it)), output_field=BooleanField())


def _standing_on(digest: OuterRef, project: OuterRef) -> Exists:
    holds = Q(everywhere=True) | Q(project=project)
    return Exists(Bar.objects.standing().filter(holds, digest=digest))


def containing(digest: str) -> Q:
    """Return which change requests would put this content somewhere."""
    items = ReleaseItem.objects.filter(artifact_version__digest=digest)
    releases = Release.objects.filter(Q(content_digest=digest) | Q(pk__in=items.values("release")))
    return Q(release__in=releases.values("pk"))
