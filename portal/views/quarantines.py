"""Quarantine pages: the list, and each quarantine's blocked requests and affected environments."""

from typing import Any

from django import forms
from django.db.models import QuerySet
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Bar, Project
from catalog.permissions import GlobalPermission, Permission, has_global_permission, has_permission
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from deployments.live_state.quarantined_environments import find_quarantined_environments
from releases.actions.remove_quarantine import remove_quarantine
from releases.changes.list_rows import LIST_RELATED_FIELDS, build_request_row, summarize_blockers
from releases.forms.quarantines import RemoveQuarantineForm
from releases.models import ChangeRequest
from releases.quarantine.lookup import find_requests_containing_digest
from releases.states import OPEN_STATES

PAGE_SIZE = 25
MAX_BLOCKED_REQUESTS = 50


class QuarantineListPage(Page):
    """``/bars/``."""

    template_name = "portal/quarantine_list.html"

    def get_context(self) -> dict[str, Any]:
        """List all quarantines, including removed ones, newest first."""
        page_slice = paginate(
            _get_visible_quarantines(self), self.request, descending=True, size=PAGE_SIZE
        )
        return {"shown": page_slice}


class QuarantineDetailPage(Page):
    """``/bars/<id>/``."""

    template_name = "portal/quarantine_detail.html"

    @cached_property
    def quarantine(self) -> Bar:
        """The quarantine in the URL. Raises 404 if the user cannot see it."""
        return get_object_or_404(_get_visible_quarantines(self), pk=self.kwargs["pk"])

    def get_success_url(self) -> str:
        return reverse("portal:bar", args=[self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        """Show the reason, the blocked requests and the affected environments."""
        quarantine = get_object_or_404(
            _get_visible_quarantines(self), pk=self.quarantine.pk
        )  # Reload after a failed action.
        is_active = quarantine.lifted_at is None
        visible_projects = Project.objects.visible_to(self.caller)
        projects = (
            visible_projects
            if quarantine.everywhere
            else visible_projects.filter(pk=quarantine.project_id)
        )
        blocked = ChangeRequest.objects.filter(
            find_requests_containing_digest(quarantine.digest), project__in=projects
        )
        return {
            "bar": quarantine,
            "crumbs": [("Quarantine", reverse("portal:bars"))],
            "places": [
                affected.environment
                for affected in (
                    find_quarantined_environments(lambda: projects) if is_active else []
                )
                if quarantine.pk in {match.bar.pk for match in affected.bars}
            ],
            "stopped": [
                build_request_row(request, ask=summarize_blockers(request))
                for request in blocked.filter(state__in=OPEN_STATES)
                .select_related(*LIST_RELATED_FIELDS)
                .order_by("-number")[:MAX_BLOCKED_REQUESTS]
            ]
            if is_active
            else [],
            "form": RemoveQuarantineForm() if is_active and self._can_remove(quarantine) else None,
        }

    def _can_remove(self, quarantine: Bar) -> bool:
        if quarantine.everywhere and not has_global_permission(
            self.caller, GlobalPermission.QUARANTINE_GLOBALLY
        ):
            return False
        return has_permission(self.caller, Permission.QUARANTINE_CONTENT, quarantine.project)


class RemoveQuarantine(PageAction, QuarantineDetailPage):
    """``/bars/<id>/lift/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return RemoveQuarantineForm(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_quarantine(self.quarantine, **fields, by=self.caller)
        return "Quarantine removed. Blocked requests continue once they are approved again."


def _get_visible_quarantines(page: Page) -> QuerySet[Bar]:
    quarantines = Bar.objects.redacted_for(page.caller)
    return quarantines.select_related("project", "barred_by", "lifted_by")
