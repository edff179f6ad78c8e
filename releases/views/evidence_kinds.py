"""Pages that list evidence kinds with their facts and define custom kinds."""

from http import HTTPStatus
from typing import Any

from django import forms
from django.http import Http404, HttpRequest, HttpResponse
from django.urls import reverse

from catalog.permissions import GlobalPermission, has_global_permission, require_global_permission
from catalog.views.action_errors import ACTION_ERRORS
from catalog.views.page import FormPage, Page
from common.forms.outdated import reject_if_outdated
from releases.actions.save_evidence_kind import parse_kind_examples, save_evidence_kind
from releases.evidence.custom_kinds import get_all_kinds
from releases.forms.evidence_kinds import (
    SAMPLE_DEFINITION,
    SAMPLE_REPORT,
    EvidenceKindForm,
    format_json,
)
from releases.models import CustomKind
from report_formats.custom_kind import UserDefinedKind


class EvidenceKindsPage(Page):
    """``/evidence-kinds/``."""

    template_name = "releases/evidence_kinds/list.html"

    def get_context(self) -> dict[str, Any]:
        return {
            "kinds": [
                {
                    "kind": kind.kind,
                    "title": kind.title,
                    "hint": kind.hint,
                    "facts": kind.facts.items(),
                    "is_custom": isinstance(kind, UserDefinedKind),
                }
                for kind in get_all_kinds()
            ],
            "may_edit": has_global_permission(self.caller, GlobalPermission.EDIT_POLICIES),
        }


class EditEvidenceKind(FormPage):
    """``/evidence-kinds/-/new/`` and ``/evidence-kinds/<name>/``: test and save a custom kind."""

    template_name = "releases/evidence_kinds/edit.html"
    form_class = EvidenceKindForm

    def get_form(self, data: Any = None) -> forms.Form:
        """Prefill the form with the latest version or a sample definition."""
        newest = self._get_latest_version()
        definition = newest.definition if newest else SAMPLE_DEFINITION
        example = newest.examples[0]["text"] if newest else format_json(SAMPLE_REPORT)
        return reject_if_outdated(
            EvidenceKindForm(
                data, initial={"definition": format_json(definition), "example": example}
            )
        )

    def _get_latest_version(self) -> CustomKind | None:
        """Return the latest version, or None for a new kind. Raises 404 if the kind is not custom."""
        if "name" not in self.kwargs:
            return None
        latest = CustomKind.objects.filter(name=self.kwargs["name"]).order_by("-version").first()
        if latest is None:
            raise Http404("Custom evidence kind not found.")
        return latest

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        return {
            "crumbs": [("Evidence kinds", reverse("releases:kinds"))],
            "newest": self._get_latest_version(),
        }

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the kind, or test it and show the extracted facts."""
        if "try" not in request.POST:
            return super().post(request, **kwargs)
        require_global_permission(GlobalPermission.EDIT_POLICIES, self.caller)
        form = self.get_form(request.POST)
        if not form.is_valid():
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        fields = form.cleaned_data
        try:
            (parsed,) = parse_kind_examples(fields["definition"], [fields["example"]])
        except ACTION_ERRORS as error:
            return self.render_error(error, form)
        return self.render_page(form=form, tried=parsed, facts=parsed.facts.items())

    def perform_action(self, fields: dict[str, Any]) -> str:
        kind = save_evidence_kind(
            fields["definition"], examples=[fields["example"]], by=self.caller
        )
        return f"{kind} saved. You can now upload {kind.name} reports and use them in gates."

    def get_success_url(self) -> str:
        return reverse("releases:kinds")
