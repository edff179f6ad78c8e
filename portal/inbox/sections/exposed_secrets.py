"""Inbox section: tokens to revoke in the projects that the user administers."""

from collections.abc import Sequence
from typing import Final

from django.urls import reverse

from catalog.permissions import Permission
from catalog.secrets.models import ExposedSecret
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection, build_administers_sql


class ExposedSecretsSection(InboxSection):
    name = "exposed_secrets"
    title = "Exposed tokens"
    position = 4
    source = f"""(
            SELECT id AS number, project_id FROM secrets_exposedsecret exposed
            WHERE state IN ('new', 'reported')
              AND {build_administers_sql("exposed.project_id", Permission.MANAGE_PROJECT)}
        ) cr WHERE true"""  # noqa: S608 -- composed of constants
    needs_action = True
    lists_requests = False

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        return [
            InboxRow(
                key=f"exposed-secret-{exposed.pk}",
                url=reverse("secrets:exposed"),
                title=f"Revoke the token ending in {exposed.name[-4:]}",
                when=None,
                reason=exposed.project.name if exposed.project else "Organization settings",
                ask="It was saved as the name of a secret, and is in the audit log.",
            )
            for exposed in ExposedSecret.objects.filter(pk__in=ids).select_related("project")
        ]


SECTION: Final = ExposedSecretsSection()
