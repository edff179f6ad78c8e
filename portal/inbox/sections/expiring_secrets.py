"""Inbox section: stored secrets that expire soon, in the projects that the user administers."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from django.urls import reverse

from catalog.permissions import Permission
from catalog.secrets.models import StoredSecret
from common.credential_expiry import NOTICE_PERIOD
from portal.inbox.row import InboxRow
from portal.inbox.section import IS_UNARCHIVED_SQL, InboxSection, build_administers_sql


class ExpiringSecretsSection(InboxSection):
    """An expired secret stays until it is rotated or deleted."""

    name = "expiring_secrets"
    title = "Expiring secrets"
    position = 32
    source = f"""(
            SELECT id AS number, project_id, expires_at FROM secrets_storedsecret secret
            WHERE expires_at < statement_timestamp() + %(notice_period)s AND ciphertext <> ''
              AND {build_administers_sql("secret.project_id", Permission.MANAGE_PROJECT)}
        ) cr WHERE {IS_UNARCHIVED_SQL}"""  # noqa: S608 -- composed of constants
    order = "cr.expires_at"
    needs_action = True
    lists_requests = False

    def get_parameters(self) -> Mapping[str, Any]:
        return {"notice_period": NOTICE_PERIOD}

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        secrets = StoredSecret.objects.filter(pk__in=ids).order_by("expires_at")
        return [
            InboxRow(
                key=f"expiring-secret-{secret.pk}",
                url=reverse("secrets:rotate", args=[secret.project.slug, secret.name]),
                title=f"Rotate the secret {secret}",
                when=None,
                reason=secret.project.name,
                ask=f"It {secret.describe_expiry()}.",
            )
            for secret in secrets.select_related("project")
        ]


SECTION: Final = ExpiringSecretsSection()
