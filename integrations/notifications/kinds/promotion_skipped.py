"""Notification: a release stopped before an environment that no pipeline job will request."""

from collections.abc import Collection
from typing import Final

from django.db.models import Exists, OuterRef, Q

from catalog.models import ArtifactKind
from integrations.notifications.kind import (
    ChangeRequestNotification,
    fall_back_to_deployers,
)
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import AutoPromotion, ChangeRequest
from releases.states import UNSUCCESSFUL_STATES


class PromotionSkippedNotification(ChangeRequestNotification):
    """With a trigger, the run has ended green, and a model has none. Nothing else tells the authors."""

    name = "promotion_skipped"
    title = "Release not promoted"
    position = 14
    events = (ReleaseEvent.AUTO_PROMOTION_SKIPPED,)
    is_mandatory = True
    needs_action = True
    verb = "promotionskipped"

    def applies_to(self, context: EventContext) -> bool:
        """Nobody has to act if this release or a later one was requested there."""
        if context.request is None:
            return False
        is_unattended = Q(environment__target__options__has_key="trigger")
        if not context.data.get("is_covered"):  # by another request, or by the owner's task
            is_unattended |= Q(
                source__release__artifact_versions__artifact__kind=ArtifactKind.MODEL
            )
        promotions = AutoPromotion.objects.filter(is_unattended, source=context.request)
        requested = ChangeRequest.objects.filter(
            environment=OuterRef("environment"), release__gte=context.request.release_id
        )
        requested = requested.exclude(state__in=UNSUCCESSFUL_STATES)
        return promotions.exclude(Exists(requested)).exists()

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        return fall_back_to_deployers(super().get_recipient_ids(context), context)

    def get_headline(self, request: ChangeRequest) -> str:
        return f"was not promoted after {request.environment.name}"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        why, environment = context.data.get("why"), context.data.get("environment")
        return (
            f"{why} If {environment} should get this release, select Promote on the request's page."
        )


KIND: Final = PromotionSkippedNotification()
