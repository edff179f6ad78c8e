"""Pages that list, add and revoke a service account's OIDC trusts."""

from typing import Any

from django import forms
from django.http import Http404
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import ArtifactKind, Environment, ServiceAccount
from catalog.permissions import Permission, allowed
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.people import memberships_of
from integrations.ci_identity.actions.end_trust import end_trust
from integrations.ci_identity.actions.trust import trust
from integrations.ci_identity.forms import TrustForm
from integrations.ci_identity.issuers.known import known
from integrations.ci_identity.issuers.port import Issuer
from integrations.ci_identity.models import Trust
from integrations.ci_identity.pipelines import fitted_pipeline

_SHOWN = 100


class WhomItTrusts(Page):
    """Lists a service account's trusts and shows a pipeline template."""

    template_name = "ci_identity/trusts.html"

    @cached_property
    def account(self) -> ServiceAccount:
        """The service account in the URL."""
        visible = ServiceAccount.objects.visible_to(self.caller).select_related("user", "project")
        return get_object_or_404(visible, user__username=self.kwargs["username"])

    @cached_property
    def kind(self) -> Issuer:
        """The issuer type in the URL. Defaults to GitHub."""
        kind = known().get(self.kwargs.get("kind", "github"))
        if kind is None:
            raise Http404
        return kind

    def back(self) -> str:
        """Return to the same tab, because the user copies the pipeline next."""
        return self._address(self.kwargs.get("kind", "github"))

    def _address(self, kind: str) -> str:
        return reverse("ci-identity:trusts-of", args=[self.kwargs["username"], kind])

    def context(self) -> dict[str, Any]:
        account_user = self.account.user
        may_manage = allowed(self.caller, Permission.MANAGE_SERVICE_ACCOUNTS, self.account.project)
        trusts = Trust.objects.filter(account=self.account, ended_at=None)
        return {
            "account": self.account,
            "machine": account_user,
            "crumbs": [
                ("Service accounts", reverse("catalog:service-accounts")),
                (
                    account_user.username,
                    reverse("catalog:service-account", args=[account_user.username]),
                ),
            ],
            "tabs": [
                {
                    "label": issuer_type.title,
                    "url": self._address(issuer_type.kind),
                    "is_current": issuer_type is self.kind,
                }
                for issuer_type in known().values()
            ],
            "kind": self.kind,
            "trusts": [(trust, known()[trust.kind].title) for trust in trusts[:_SHOWN]],
            "may_manage": may_manage and account_user.is_active,
            "may_act": memberships_of(account_user, self.caller).exists(),
            "pipeline": self._pipeline(),
        }

    def _pipeline(self) -> str:
        """Return a pipeline for the first environment, because later ones may require promotion."""
        project = self.account.project
        first = Environment.objects.in_use().filter(project=project).order_by("position").first()
        images = project.artifacts.filter(kind=ArtifactKind.IMAGE).count()
        return fitted_pipeline(
            self.kind.kind, project.slug, to=first.name if first else "staging", images=images
        )


class TrustsPage(FormPage, WhomItTrusts):
    """``/service-accounts/<username>/trusts/<kind>/``, with the form to add a trust."""

    def form(self, data: Any = None) -> forms.Form:
        self.typed = TrustForm(self.kind, data)
        return self.typed

    def act(self, fields: dict[str, Any]) -> str:
        trust(self.account, **self.typed.trusted(), by=self.caller)
        return f"OIDC trust added for {self.account.user.username}. Copy the pipeline below."


class EndTrust(PageAction, WhomItTrusts):
    """``/service-accounts/<username>/trusts/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        row = get_object_or_404(Trust, account=self.account, pk=self.kwargs["pk"])
        end_trust(row, by=self.caller)
        return f"OIDC trust revoked for {self.account.user.username}."
