"""The page that creates a policy."""

from typing import Any
from urllib.parse import urlencode

from django.http import HttpResponse
from django.urls import reverse

from catalog.views.page import FormPage
from releases.actions.create_policy import create_policy
from releases.forms.policies import (
    NewPolicyForm,
)
from releases.models import Policy
from releases.policy.editors import require_policy_editor


class NewPolicyPage(FormPage):
    """``/policies/-/new/``."""

    template_name = "releases/policies/policy_new.html"
    form_class = NewPolicyForm

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        require_policy_editor(self.caller, Policy())
        return {"crumbs": [("Policies", reverse("releases:policies"))]}

    def perform_action(self, fields: dict[str, Any]) -> str | HttpResponse:
        self.begins_with = fields.pop("begins_with")
        self.created = create_policy(**fields, by=self.caller)
        return f"{self.created.title} created. Write its first version below."

    def get_success_url(self) -> str:
        """Redirect to the editor for the first version."""
        page = reverse("releases:edit-policy", args=[self.created.name])
        query = urlencode({"begins_with": self.begins_with})
        return f"{page}?{query}" if self.begins_with else page
