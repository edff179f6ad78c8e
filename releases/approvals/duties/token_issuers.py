"""Whoever issues a static CI token sees it, and could act as CI. Approvals record that."""

from collections.abc import Sequence

from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import ApiToken, ArtifactVersion, User


def has_issued_build_token(user: User, versions: Sequence[ArtifactVersion]) -> bool:
    """Return whether one of the versions was registered with a token that the user issued to CI."""
    accounts = {version.registered_by_id for version in versions} - {user.pk}
    tokens = list(
        ApiToken.objects.filter(created_by=user, user__in=accounts).values_list("pk", flat=True)
    )
    return (
        bool(tokens)
        and Event.objects.filter(
            stream__in=[version.audit_stream for version in versions],
            type=str(CatalogEvent.ARTIFACT_VERSION_REGISTERED),
            facts__source__token__in=tokens,
        ).exists()
    )
