"""Notification: someone rolls back without the usual approval."""

from collections.abc import Collection
from typing import Final

from catalog.models import EnvironmentUserObjectPermission
from catalog.permissions import Permission
from integrations.notifications.kind import ChangeRequestNotification, get_deployer_ids
from integrations.notifications.message import EventContext
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest


class ImmediateRollbackNotification(ChangeRequestNotification):
    """Mandatory, so that a deployment by one person cannot go unnoticed."""

    name = "immediate_rollback"
    title = "Immediate rollback requested"
    position = 91
    events = (ReleaseEvent.ALL_RULES_MET,)
    is_mandatory = True
    is_urgent = True
    shows_risks = True
    verb = "immediaterollback"

    def applies_to(self, context: EventContext) -> bool:
        return context.request is not None and "immediate" in context.data

    def get_dedup_key(self, context: EventContext) -> str:
        return context.subject

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify everyone else who can approve or deploy in the environment."""
        grants = EnvironmentUserObjectPermission.objects.filter(
            content_object=context.environment_id
        )
        approvers = grants.with_permission(Permission.APPROVE_CHANGE.codename)
        team = {*approvers.values_list("user", flat=True), *get_deployer_ids(context)}
        return team - {context.request.requested_by_id} if context.request else team

    def get_headline(self, request: ChangeRequest) -> str:
        return f"of {request.environment.name} goes ahead, and is reviewed afterward"

    def get_body(self, context: EventContext, request: ChangeRequest) -> str:
        return (
            f"{request.requested_by.display_name} is restoring {request.release.version} as an immediate "
            "rollback. Check that it is expected."
        )


KIND: Final = ImmediateRollbackNotification()
