"""Notification: a release train cannot continue until someone acts."""

from collections.abc import Collection
from typing import Final

from audit.parts import get_facts_section
from catalog.models import EnvironmentUserObjectPermission, User, UserKind
from deployments.trains.audit_events import TrainEvent
from deployments.trains.models import ReleaseTrain, TrainMember
from deployments.trains.states import TrainState
from integrations.notifications.kind import NotificationType
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url


class TrainBlockedNotification(NotificationType):
    """Sent to the train's creator. A train spans projects, so the message names no member."""

    name = "train_blocked"
    title = "Your release train is blocked"
    position = 31
    events = (TrainEvent.BLOCKED,)
    is_mandatory = True
    needs_action = True
    verb = "blocked"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Return the creator or, for a service account or a leaver, who can deploy in the stage."""
        train = _get_train_id(context)
        owned = ReleaseTrain.objects.filter(
            pk=train, created_by__kind=UserKind.PERSON, created_by__is_active=True
        )
        if creators := list(owned.values_list("created_by", flat=True)):
            return creators
        members = TrainMember.objects.filter(train=train, stage__position=context.data["stage"])
        grants = EnvironmentUserObjectPermission.objects.with_permission("deploy_to_environment")
        in_stage = grants.filter(content_object__in=members.values("change_request__environment"))
        return set(in_stage.values_list("user_id", flat=True))

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        """Relevant while the train is blocked and the recipient can view it."""
        trains = ReleaseTrain.objects.all()
        if user_id is not None:
            trains = trains.visible_to(User.objects.get(pk=user_id))
        blocked = trains.filter(state=TrainState.RUNNING, blocked_since__isnull=False)
        return blocked.filter(pk=_get_train_id(context)).exists()

    def compose(self, context: EventContext, message_id: str) -> Message:
        train, stage = ReleaseTrain(pk=_get_train_id(context)), context.data["stage"]
        return Message(
            id=message_id,
            kind=self.name,
            title=f"[Gatehouse] Release train {train.label} is blocked in stage {stage}",
            text="The train continues when the cause is resolved. Its page shows the cause.",
            url=build_absolute_url(train.get_absolute_url()),
            action="View release train",
            thread=train.label,
            at=context.event.recorded_at,
            payload={
                "subject": "releasetrain",
                "verb": self.verb,
                "content": {"releaseTrain": train.label, "stage": stage},
            },
        )


def _get_train_id(context: EventContext) -> int:
    return int(get_facts_section(context.event.facts, "object")["id"])


KIND: Final = TrainBlockedNotification()
