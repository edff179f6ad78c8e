"""The page that tells administrators which tokens to revoke."""

from typing import Any

from django.urls import reverse

from catalog.secrets.exposed.actions import get_exposures_to_resolve, resolve_exposure
from catalog.secrets.exposed.masking import exposed_names
from catalog.views.page import Page, PageAction


class ExposedSecretsPage(Page):
    """``/exposed-tokens/``."""

    template_name = "catalog/secrets/exposed.html"

    def get_context(self) -> dict[str, Any]:
        return {"exposures": get_exposures_to_resolve(self.caller).select_related("project")}

    def get_success_url(self) -> str:
        return reverse("secrets:exposed")


class ResolveExposure(PageAction, ExposedSecretsPage):
    """``/exposed-tokens/<pk>/resolve/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        is_token = "unmask" not in self.request.GET
        exposed = resolve_exposure(self.kwargs["pk"], is_token=is_token, by=self.caller)
        exposed_names.reload()
        return f"Marked {exposed} as {exposed.get_state_display()}."
