"""Whoever issues a static CI token sees it, and could act as CI. Approvals record that."""

from collections.abc import Sequence
from typing import Any

from django.db.models import QuerySet

from audit.models import Event
from catalog.audit_events import CatalogEvent
from catalog.models import ApiToken, ArtifactVersion, User
from common.db.compiled_query import compiled_values


def has_issued_build_token(user: User, versions: Sequence[ArtifactVersion]) -> bool:
    """Return whether one of the versions was registered with a token that the user issued to CI."""
    accounts = {version.registered_by_id for version in versions} - {user.pk}
    tokens = [pk for (pk,) in _load_tokens(user.pk, list(accounts))] if accounts else []
    return (
        bool(tokens)
        and Event.objects.filter(
            stream__in=[version.audit_stream for version in versions],
            type=str(CatalogEvent.ARTIFACT_VERSION_REGISTERED),
            facts__source__token__in=tokens,
        ).exists()
    )


@compiled_values
def _load_tokens(issuer_id: int, accounts: list[int]) -> QuerySet[ApiToken, Any]:
    return (
        ApiToken.objects.filter(created_by=issuer_id, user__in=accounts)
        .order_by()
        .values_list("pk")
    )
