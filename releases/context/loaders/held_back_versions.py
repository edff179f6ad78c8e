"""Versions that claim a new digest for a URI whose content was held back."""

from collections.abc import Sequence
from typing import NamedTuple

from django.db.models import Exists, OuterRef, Q

from catalog.artifacts.identity import may_share_location, parse_location
from catalog.models import ArtifactVersion, Bar
from releases.contents.locations import find_identified_by_uri
from releases.models import ChangeRequest
from releases.states import APPROVED_STATES, STARTED_STATES, ChangeRequestState


class HeldBackVersion(NamedTuple):
    """A requested version, and another digest at its URI."""

    version: ArtifactVersion
    other: ArtifactVersion
    is_quarantined: bool


def load_held_back_versions(
    change_request: ChangeRequest, changed: Sequence[ArtifactVersion]
) -> list[HeldBackVersion]:
    """Return those that are quarantined, or were requested here without getting approved and staying."""
    versions = find_identified_by_uri(change_request.environment_id, changed)
    if not versions:
        return []
    quarantines = Bar.objects.active().for_digests([OuterRef("digest")], change_request.project_id)
    unfinished = ChangeRequest.objects.filter(
        environment=change_request.environment_id,
        release__items__artifact_version=OuterRef("pk"),
    ).exclude(state__in=[*APPROVED_STATES, *STARTED_STATES, ChangeRequestState.DEPLOYED])
    rows = ArtifactVersion.objects.filter(
        may_share_location(versions), artifact__project=change_request.project_id
    ).annotate(is_quarantined=Exists(quarantines))
    held = list(rows.filter(Q(is_quarantined=True) | Exists(unfinished)).select_related("artifact"))
    return [
        HeldBackVersion(version, other, vars(other)["is_quarantined"])
        for version in versions
        for other in held
        if other.digest != version.digest
        and parse_location(other.uri) == parse_location(version.uri)
    ]
