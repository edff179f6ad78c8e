"""Base class for form pages about one change request."""

from typing import Any

from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.views.page import FormPage
from releases.models import ChangeRequest


class ChangeRequestFormPage(FormPage):
    """A single form that leads back to the change request."""

    template_name = "catalog/project_form.html"

    @cached_property
    def change_request(self) -> ChangeRequest:
        """The change request in the URL. Raises 404 if the user cannot view it."""
        visible = ChangeRequest.objects.visible_to(self.caller)
        return get_object_or_404(
            visible.select_related("environment__project", "release", "statement"),
            pk=self.kwargs["number"],
        )

    def get_context(self) -> dict[str, Any]:
        return {
            "cancel_url": self.get_success_url(),
            "crumbs": [
                ("Change requests", reverse("portal:changes")),
                (self.change_request.label, self.get_success_url()),
            ],
        }

    def get_success_url(self) -> str:
        return reverse("portal:change-request", args=[self.kwargs["number"]])
