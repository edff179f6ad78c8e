"""The pages on which a manual fix is recorded and reviewed."""

from typing import Any

from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.utils.functional import cached_property

from catalog.errors import DomainError
from catalog.permissions import Permission, require_permission
from catalog.views.page import FormPage
from catalog.views.projects import BaseEnvironmentPage
from deployments.manual_fixes.actions.record_manual_fix import (
    list_fixable_artifacts,
    record_manual_fix,
)
from deployments.manual_fixes.actions.review_manual_fix import require_reviewer, review_manual_fix
from deployments.manual_fixes.forms import ManualFixForm, ManualFixReviewForm
from deployments.manual_fixes.models import ManualFix


class RecordManualFixPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/manual-fixes/new/``."""

    template_name = "catalog/project_form.html"

    def get_form(self, data: Any = None) -> ManualFixForm:
        initial = {"artifact": self.request.GET.get("artifact")}
        return ManualFixForm(data, list_fixable_artifacts(self.environment), initial=initial)

    def get_context(self) -> dict[str, Any]:
        require_permission(Permission.HANDLE_INCIDENTS, self.caller, self.environment)
        return {
            **super().get_context(),
            "title": f"Record a manual fix in {self.environment.name}",
            "lead": (
                "Report a change that you made outside Gatehouse. The team is notified, and another "
                "person reviews it. Nothing is deployed or approved."
            ),
            "submit_label": "Record fix",
            "cancel_url": self.environment_url,
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        return redirect(record_manual_fix(self.environment, **fields, by=self.caller))


class ManualFixPage(FormPage, BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/manual-fixes/<id>/``."""

    template_name = "manual_fixes/detail.html"
    form_class = ManualFixReviewForm

    @cached_property
    def fix(self) -> ManualFix:
        related = ("artifact", "finding", "recorded_by", "reviewed_by")
        fixes = self.environment.manual_fixes.select_related(*related)
        return get_object_or_404(fixes, pk=self.kwargs["pk"])

    def get_context(self) -> dict[str, Any]:
        return {**super().get_context(), "fix": self.fix, "may_review": self._may_review()}

    def _may_review(self) -> bool:
        try:
            require_reviewer(self.fix, self.caller)
        except DomainError:
            return False
        return True

    def perform_action(self, fields: dict[str, Any]) -> str:
        review_manual_fix(self.fix, **fields, by=self.caller)
        return "The review was saved."

    def get_success_url(self) -> str:
        return self.fix.get_absolute_url()
