"""Release one artifact version on its own, such as a model."""

import re
import unicodedata
from itertools import chain, count

from django.db.models import Exists, F, Max, OuterRef

from catalog.models import ArtifactVersion, User
from common.governance import Safeguard, governed
from models_registry.models import RegisteredModel
from releases.actions.create_release import create_release
from releases.models import Release, ReleaseItem

MAX_PART_LENGTH = 60


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def release_version(version: ArtifactVersion, *, notes: str = "", by: User) -> Release:
    """Return the release that contains only this version. A new one is named like ``credit-risk-3``.

    Raises:
        NotPermitted: ``by`` may not create releases here.
    """
    label = _choose_label(version)  # first, so that concurrent calls choose the same one
    existing = find_own_release(version)
    return create_release(
        version.artifact.project,
        version=existing.version if existing else label,
        artifact_versions=[version.pk],
        notes=notes,
        by=by,
    )


def find_own_release(version: ArtifactVersion) -> Release | None:
    """Return the most recently requested release that contains only this version."""
    others = ReleaseItem.objects.filter(release=OuterRef("pk")).exclude(artifact_version=version)
    releases = (
        version.releases.filter(composed_for=None)
        .exclude(Exists(others))
        .annotate(last=Max("change_requests"))
    )
    return releases.order_by(F("last").desc(nulls_last=True), "pk").first()


def _choose_label(version: ArtifactVersion) -> str:
    artifact = version.artifact
    model = RegisteredModel.objects.filter(artifact=artifact).first()
    name = _sanitize(model.name if model else "") or _sanitize(artifact.name)
    base = f"{name}-{_sanitize(version.version)}".strip("-")
    similar = artifact.project.releases.filter(version__startswith=base)
    taken = set(similar.values_list("version", flat=True))
    labels = chain([base], (f"{base}_{number}" for number in count(2)))
    return next(label for label in labels if label not in taken)


def _sanitize(text: str) -> str:
    text = unicodedata.normalize("NFKD", text).encode("ascii", "ignore").decode()
    return re.sub(r"[^A-Za-z0-9._]+", "-", text)[:MAX_PART_LENGTH].strip("._-")
