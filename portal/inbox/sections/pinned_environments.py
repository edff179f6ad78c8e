"""Inbox section: environments that accept no promotion until a user unpins them."""

from collections.abc import Sequence
from typing import Final

from django.urls import reverse

from catalog.permissions import Permission
from catalog.templatetags.ui import after_name
from portal.inbox.row import InboxRow
from portal.inbox.section import InboxSection, build_can_deploy_sql
from releases.models import Pin


class PinnedEnvironmentsSection(InboxSection):
    """Shown to users who can unpin."""

    name = "pinned_environments"
    title = "Pinned environments"
    position = 17
    source = f"""(
        SELECT pin.id AS number, pin.environment_id, e.project_id
        FROM releases_pin pin JOIN catalog_environment e ON e.id = pin.environment_id
        WHERE pin.ended_at IS NULL AND e.retired_at IS NULL
    ) cr WHERE {build_can_deploy_sql("cr.environment_id", Permission.HANDLE_INCIDENTS)}"""  # noqa: S608 -- composed of constants
    order = "cr.number"
    needs_action = True
    action_label = "Unpin"
    lists_requests = False

    def load_rows(self, ids: Sequence[int]) -> list[InboxRow]:
        pins = Pin.objects.filter(pk__in=ids).order_by("pk")
        return [
            InboxRow(
                key=f"pin-{pin.pk}",
                label=pin.change_request.label,
                url=reverse(
                    "deployments:environment",
                    args=[pin.environment.project.slug, pin.environment.name],
                ),
                title=_build_title(pin),
                environment=pin.environment.name,
                when=pin.pinned_at,
                reason="Rollback",
                ask="Unpin the environment when promotions can resume.",
            )
            for pin in pins.select_related("environment__project", "change_request__release")
        ]


def _build_title(pin: Pin) -> str:
    project = pin.environment.project.name
    return f"{project} {after_name(pin.change_request.release.version, project)}"


SECTION: Final = PinnedEnvironmentsSection()
