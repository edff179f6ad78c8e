"""Pages that list evidence kinds with their facts and define custom kinds."""

from http import HTTPStatus
from typing import Any

from django import forms
from django.http import Http404, HttpRequest, HttpResponse
from django.urls import reverse

from catalog.permissions import PortalPermission, allowed_portal, require_portal
from catalog.views.page import FormPage, Page
from catalog.views.refusals import REFUSALS
from releases.actions.save_kind import save_kind, try_kind
from releases.custom_kinds import every_kind
from releases.forms.kinds import STARTING_DEFINITION, STARTING_EXAMPLE, KindForm, written
from releases.models import CustomKind
from releases.parsers.custom import Custom


class KindsPage(Page):
    """``/evidence-kinds/``."""

    template_name = "releases/kinds/kinds.html"

    def context(self) -> dict[str, Any]:
        return {
            "kinds": [
                {
                    "kind": kind.kind,
                    "title": kind.title,
                    "hint": kind.hint,
                    "facts": kind.facts.items(),
                    "is_custom": isinstance(kind, Custom),
                }
                for kind in every_kind()
            ],
            "may_edit": allowed_portal(self.caller, PortalPermission.EDIT_POLICIES),
        }


class EditKind(FormPage):
    """``/evidence-kinds/-/new/`` and ``/evidence-kinds/<name>/``: test and save a custom kind."""

    template_name = "releases/kinds/edit.html"
    form_class = KindForm

    def form(self, data: Any = None) -> forms.Form:
        """Prefill the form with the latest version or a sample definition."""
        newest = self._newest()
        definition = newest.definition if newest else STARTING_DEFINITION
        example = newest.examples[0]["text"] if newest else written(STARTING_EXAMPLE)
        return KindForm(data, initial={"definition": written(definition), "example": example})

    def _newest(self) -> CustomKind | None:
        """Return the latest version, or None for a new kind. Raises 404 if the kind is not custom."""
        if "name" not in self.kwargs:
            return None
        latest = CustomKind.objects.filter(name=self.kwargs["name"]).order_by("-version").first()
        if latest is None:
            raise Http404("Custom evidence kind not found.")
        return latest

    def context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_portal(PortalPermission.EDIT_POLICIES, self.caller)
        return {
            "crumbs": [("Evidence kinds", reverse("releases:kinds"))],
            "newest": self._newest(),
        }

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Save the kind, or test it and show the extracted facts."""
        if "try" not in request.POST:
            return super().post(request, **kwargs)
        require_portal(PortalPermission.EDIT_POLICIES, self.caller)
        form = self.form(request.POST)
        if not form.is_valid():
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form)
        fields = form.cleaned_data
        try:
            (parsed,) = try_kind(fields["definition"], [fields["example"]])
        except REFUSALS as error:
            return self.refused(error, form)
        return self.show(form=form, tried=parsed, facts=parsed.facts.items())

    def act(self, fields: dict[str, Any]) -> str:
        kind = save_kind(fields["definition"], examples=[fields["example"]], by=self.caller)
        return f"{kind} saved. You can now upload {kind.name} reports and use them in gates."

    def back(self) -> str:
        return reverse("releases:kinds")
