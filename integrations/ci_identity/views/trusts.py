"""Which pipelines sign in as a machine, without a secret."""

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
    """The jobs that a machine trusts, and the pipeline to copy."""

    template_name = "ci_identity/trusts.html"

    @cached_property
    def account(self) -> ServiceAccount:
        """The machine that the address names."""
        visible = ServiceAccount.objects.visible_to(self.caller).select_related("user", "project")
        return get_object_or_404(visible, user__username=self.kwargs["username"])

    @cached_property
    def kind(self) -> Issuer:
        """The kind of CI that the address names; GitHub where it names none."""
        kind = known().get(self.kwargs.get("kind", "github"))
        if kind is None:
            raise Http404
        return kind

    def back(self) -> str:
        """Stay with the pipeline: it is copied next."""
        return self._address(self.kwargs.get("kind", "github"))

    def _address(self, kind: str) -> str:
        return reverse("ci-identity:trusts-of", args=[self.kwargs["username"], kind])

    def context(self) -> dict[str, Any]:
        """Show whom the machine trusts."""
        machine = self.account.user
        may_manage = allowed(self.caller, Permission.MANAGE_SERVICE_ACCOUNTS, self.account.project)
        trusts = Trust.objects.filter(account=self.account, ended_at=None)
        return {
            "account": self.account,
            "machine": machine,
            "crumbs": [
                ("Machines", reverse("catalog:service-accounts")),
                (machine.username, reverse("catalog:service-account", args=[machine.username])),
            ],
            "tabs": [
                {
                    "label": each.title,
                    "url": self._address(each.kind),
                    "is_current": each is self.kind,
                }
                for each in known().values()
            ],
            "kind": self.kind,
            "trusts": [(each, known()[each.kind].title) for each in trusts[:_SHOWN]],
            "may_manage": may_manage and machine.is_active,
            "may_act": memberships_of(machine, self.caller).exists(),
            "pipeline": self._pipeline(),
        }

    def _pipeline(self) -> str:
        """Return one that asks for the first environment: a later one may take only what ran there."""
        project = self.account.project
        first = Environment.objects.in_use().filter(project=project).order_by("position").first()
        images = project.artifacts.filter(kind=ArtifactKind.IMAGE).count()
        return fitted_pipeline(
            self.kind.kind, project.slug, to=first.name if first else "staging", images=images
        )


class TrustsPage(FormPage, WhomItTrusts):
    """``/service-accounts/<username>/trusts/<kind>/``: with the form to trust more."""

    def form(self, data: Any = None) -> forms.Form:
        """Return the form for this kind of CI."""
        self.typed = TrustForm(self.kind, data)
        return self.typed

    def act(self, fields: dict[str, Any]) -> str:
        """Trust them."""
        trust(self.account, **self.typed.trusted(), by=self.caller)
        return f"These jobs may act as {self.account.user.username} now. Copy the pipeline below."


class EndTrust(PageAction, WhomItTrusts):
    """``/service-accounts/<username>/trusts/<pk>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        """End it."""
        row = get_object_or_404(Trust, account=self.account, pk=self.kwargs["pk"])
        end_trust(row, by=self.caller)
        return f"These jobs may no longer act as {self.account.user.username}."
