"""Notification: a service account's token or a stored secret is about to expire."""

from collections.abc import Collection
from typing import Final

from django.urls import reverse
from django.utils import timezone

from catalog.audit_events import CatalogEvent
from catalog.models import ApiToken
from catalog.permissions import Permission
from catalog.secrets.audit_events import SecretEvent
from catalog.secrets.models import StoredSecret
from common.credential_expiry import NOTICE_PERIOD
from integrations.notifications.kind import NotificationType, get_administrator_ids
from integrations.notifications.message import EventContext, Message
from integrations.outbound.text import build_absolute_url, to_single_line


class CredentialExpiringNotification(NotificationType):
    """Sent two weeks before the expiry, to those who can replace the credential."""

    name = "credential_expiring"
    title = "A CI token or a secret is about to expire"
    position = 96
    events = (CatalogEvent.TOKEN_EXPIRING, SecretEvent.EXPIRING)
    needs_action = True
    verb = "expiring"

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        if _is_token(context):
            return get_administrator_ids(Permission.MANAGE_SERVICE_ACCOUNTS, context)
        return get_administrator_ids(Permission.MANAGE_PROJECT, context)

    def is_still_relevant(self, context: EventContext, user_id: int | None) -> bool:
        if _is_token(context):
            return ApiToken.objects.expiring().filter(pk=_get_id(context)).exists()
        expiring = StoredSecret.objects.filter(expires_at__lt=timezone.now() + NOTICE_PERIOD)
        return expiring.active().filter(pk=_get_id(context)).exists()

    def compose(self, context: EventContext, message_id: str) -> Message:
        project, until = context.event.project or "", context.data["until"]
        if _is_token(context):
            token = ApiToken.objects.select_related("user").get(pk=_get_id(context))
            subject = f"The token “{token.name}” of {token.user.username}"
            text = "Create its replacement and store that in your CI system. Both work until then."
            action, url = (
                "Replace token",
                reverse("catalog:token", args=[token.user.username, token.pk]),
            )
        else:
            subject = f"The secret {StoredSecret.objects.get(pk=_get_id(context))}"
            text = "Get a new value from its issuer, and rotate the secret."
            action, url = "View secrets", reverse("secrets:project", args=[project])
        return Message(
            id=message_id,
            kind=self.name,
            title=to_single_line(f"[{project}] {subject} expires on {until}"),
            text=text,
            url=build_absolute_url(url),
            action=action,
            thread=context.subject,
            project=project,
            at=context.event.recorded_at,
            payload={
                "subject": "credential",
                "verb": self.verb,
                "content": {"project": project, "expiresOn": until},
            },
        )


def _is_token(context: EventContext) -> bool:
    return context.event.type == CatalogEvent.TOKEN_EXPIRING


def _get_id(context: EventContext) -> int:
    return int(context.event.facts["object"]["id"])


KIND: Final = CredentialExpiringNotification()
