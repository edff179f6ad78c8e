"""Pages that manage the signers whose report signatures a project trusts."""

from typing import Any

from django.shortcuts import get_object_or_404
from django.urls import reverse

from catalog.permissions import Permission
from catalog.views.page import PageAction
from catalog.views.projects import ProjectPage
from releases.actions.stop_trusting import stop_trusting
from releases.actions.trust_signer import trust_signer
from releases.forms.signers import SignerForm
from releases.models import TrustedSigner


class SignersPage(ProjectPage):
    """``/projects/<slug>/trusted-signers/``."""

    template_name = "releases/signers.html"
    tab = "releases:artifacts"

    def back(self) -> str:
        return reverse("releases:signers", args=[self.project.slug])

    def context(self) -> dict[str, Any]:
        trusted = TrustedSigner.objects.standing().filter(project=self.project)
        may_manage = self.permissions.may(Permission.MANAGE_PROJECT)
        return {
            **super().context(),
            "signers": trusted.select_related("added_by"),
            "may_manage": may_manage,
            "form": SignerForm() if may_manage else None,
        }


class TrustSigner(PageAction, SignersPage):
    """``/projects/<slug>/trusted-signers/add/``."""

    form_class = SignerForm

    def act(self, fields: dict[str, Any]) -> str:
        signer = trust_signer(self.project, **fields, by=self.caller)
        return f"{signer.name} is now a trusted signer."


class StopTrusting(PageAction, SignersPage):
    """``/projects/<slug>/trusted-signers/<pk>/remove/``."""

    def act(self, fields: dict[str, Any]) -> str:
        trusted = TrustedSigner.objects.filter(project=self.project)
        signer = stop_trusting(get_object_or_404(trusted, pk=self.kwargs["pk"]), by=self.caller)
        return f"New signatures from {signer.name} are no longer trusted."
