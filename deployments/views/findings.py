"""What is found to be wrong: the list, and one with the ways out."""

from typing import Any

from django import forms
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Project
from catalog.permissions import Permission
from catalog.project_permissions import permissions_in
from catalog.views.page import Page, PageAction
from catalog.views.paging import slice_of
from deployments.actions.accept_finding import accept_finding
from deployments.findings.present import FindingRow, history_of
from deployments.findings.registry import known_kinds
from deployments.findings.ways_out import adopt, restore
from deployments.forms import AcceptForm, FindingsForm, ReasonForm
from models_registry.models import Finding, FindingState


class FindingsPage(Page):
    """``/findings/``."""

    template_name = "deployments/findings.html"

    def context(self) -> dict[str, Any]:
        """List them, newest first; those that are still so unless asked otherwise."""
        form = FindingsForm(self.request.GET, visible=Project.objects.visible_to(self.caller))
        along = ("project", "environment", "model", "owner")
        visible = Finding.objects.visible_to(self.caller).select_related(*along)
        shown = slice_of(form.among(visible), self.request, descending=True)
        return {"filter": form, "shown": shown, "rows": [FindingRow(each) for each in shown.rows]}


class FindingPage(Page):
    """``/findings/<id>/``."""

    template_name = "deployments/finding.html"

    @cached_property
    def finding(self) -> Finding:
        """The finding of the address; 404 for one that may not be seen, or that is on a model's page."""
        visible = Finding.objects.visible_to(self.caller).filter(model=None)
        along = visible.select_related("project", "environment__project", "owner", "settled_by")
        return get_object_or_404(along, pk=self.kwargs["pk"])

    def back(self) -> str:
        """Return the address of this page."""
        return reverse("deployments:finding", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        """Show it, with what the reader may do about it."""
        finding = self.finding
        finding.refresh_from_db(fields=["state", "comment", "settled_at", "accepted_until"])
        project, environment = finding.project, finding.environment
        assert project is not None and environment is not None  # noqa: S101, PT018 -- of what runs
        permissions, kind = permissions_in(project, self.caller), known_kinds().get(finding.kind)
        stands = finding.state != FindingState.SETTLED
        may_ask = stands and permissions.may(Permission.SUBMIT_CHANGE, environment.pk)
        place = reverse("deployments:environment", args=[project.slug, environment.name])
        return {
            "row": FindingRow(finding),
            "closes": kind.closes if kind else "",
            "entries": history_of(finding, may_read_log=permissions.may(Permission.VIEW_AUDIT)),
            "may_restore": may_ask and kind is not None and kind.can_restore,
            "may_adopt": may_ask and kind is not None and kind.can_adopt,
            "may_register": permissions.may(Permission.REGISTER_ARTIFACT),
            "may_accept": finding.state == FindingState.OPEN
            and permissions.may(Permission.DEPLOY, environment.pk),
            "restore_form": ReasonForm(auto_id="id_restore_%s"),
            "adopt_form": ReasonForm(auto_id="id_adopt_%s"),
            "accept_form": AcceptForm(auto_id="id_accept_%s"),
            "crumbs": [
                ("Projects", reverse("catalog:projects")),
                (project.name, reverse("portal:project", args=[project.slug])),
                (environment.name, place),
            ],
        }


class RestoreFinding(PageAction, FindingPage):
    """``/findings/<id>/restore/``."""

    form_name = "restore_form"

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with what was typed."""
        return ReasonForm(data, auto_id="id_restore_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Open the change request and go there."""
        request = restore(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AdoptFinding(PageAction, FindingPage):
    """``/findings/<id>/adopt/``."""

    form_name = "adopt_form"

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with what was typed."""
        return ReasonForm(data, auto_id="id_adopt_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Open the change request and go there."""
        request = adopt(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AcceptFinding(PageAction, FindingPage):
    """``/findings/<id>/accept/``."""

    form_name = "accept_form"

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with what was typed."""
        return AcceptForm(data, auto_id="id_accept_%s")

    def act(self, fields: dict[str, Any]) -> str:
        """Accept it."""
        accept_finding(self.finding, **fields, by=self.caller)
        return "It is accepted. It comes back when the time is over, or when something else runs there."
