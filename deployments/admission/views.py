"""The admission enforcement page of an environment."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.permissions import Permission, has_permission
from catalog.views.page import FormPage, PageAction
from catalog.views.projects import BaseEnvironmentPage
from common.forms.outdated import reject_if_outdated
from deployments.admission.actions.review_break_glass import review_break_glass
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.downloads import build_download, get_commands
from deployments.admission.forms import ModeForm, ReviewForm
from deployments.admission.history import list_break_glasses
from deployments.admission.location import find_obstacle
from deployments.admission.manifests import GROUP
from deployments.admission.states import Mode
from deployments.admission.status import get_enforcement, get_status
from deployments.models import Target
from deployments.targets.importing.permissions import IMPORT_PERMISSIONS


class BaseEnforcementPage(BaseEnvironmentPage):
    template_name = "admission/enforcement.html"

    @cached_property
    def obstacles(self) -> dict[Mode, str]:
        """Why each mode cannot be selected. The current mode and lower ones always can."""
        target = Target.objects.filter(environment=self.environment).first()
        position = Mode.values.index(get_enforcement(self.environment).mode)
        return {
            mode: find_obstacle(self.environment, target, mode) if index > position else ""
            for index, mode in enumerate(Mode)
        }

    def get_mode_form(self, data: Any = None) -> ModeForm:
        form = reject_if_outdated(
            ModeForm(data, initial={"mode": get_enforcement(self.environment).mode})
        )
        return form.offer([mode for mode, obstacle in self.obstacles.items() if not obstacle])

    def get_context(self) -> dict[str, Any]:
        row = get_enforcement(self.environment)
        break_glasses = list_break_glasses(self.environment)
        to_review = next((item for item in reversed(break_glasses) if item.needs_review), None)
        is_reviewer = has_permission(self.caller, Permission.APPROVE_CHANGE, self.environment)
        entries = row.allowlist.get("run", {}) if row.applied_mode != Mode.OFF else {}
        return {
            **super().get_context(),
            "environment": self.environment,
            "enforcement": row,
            "status": get_status(row),
            "form": self.get_mode_form(),
            "obstacle": next(filter(None, self.obstacles.values()), ""),
            "may_manage": self.permissions.has(Permission.MANAGE_PROJECT),
            "may_import": self.permissions.has(Permission.SUBMIT_CHANGE, self.environment.pk)
            and all(map(self.permissions.has, IMPORT_PERMISSIONS)),
            "commands": {
                name: command.replace(f" {GROUP}/", f" \\\n  {GROUP}/")
                for name, command in get_commands(row).items()
            },
            "needs_import": bool(self.obstacles[Mode.ENFORCE] and not self.obstacles[Mode.WARN]),
            "entries": [
                (image, source, image in row.allowlist["set"])
                for image, source in sorted(entries.items())
            ],
            "break_glasses": break_glasses,
            "to_review": to_review,
            "review_form": ReviewForm(initial={"break_glass": to_review.pk})
            if to_review and is_reviewer
            else None,
        }

    def get_success_url(self) -> str:
        return reverse("deployments:enforcement", args=[self.project.slug, self.environment.name])


class EnforcementPage(FormPage, BaseEnforcementPage):
    """``/projects/<slug>/environments/<name>/enforcement/``."""

    def get_form(self, data: Any = None) -> ModeForm:
        return self.get_mode_form(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        set_enforcement(self.environment, **fields, by=self.caller)
        return f"The mode was set to {fields['mode']}."


class ReviewBreakGlass(PageAction, BaseEnforcementPage):
    """``/projects/<slug>/environments/<name>/enforcement/review/``."""

    form_class = ReviewForm
    form_name = "review_form"

    def perform_action(self, fields: dict[str, Any]) -> str:
        review_break_glass(self.environment, **fields, by=self.caller)
        return "The review was saved."


class ManifestsDownload(BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/enforcement/manifests/``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        return build_download(self.environment)
