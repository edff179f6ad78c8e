"""The findings list, and the finding page with its actions."""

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
        """List the findings, newest first. Shows unresolved findings by default."""
        form = FindingsForm(self.request.GET, visible=Project.objects.visible_to(self.caller))
        related = ("project", "environment", "model", "owner")
        visible = Finding.objects.visible_to(self.caller).select_related(*related)
        page = slice_of(form.among(visible), self.request, descending=True)
        return {"filter": form, "shown": page, "rows": [FindingRow(row) for row in page.rows]}


class FindingPage(Page):
    """``/findings/<id>/``."""

    template_name = "deployments/finding.html"

    @cached_property
    def finding(self) -> Finding:
        """The finding in the URL. Returns 404 if it is not visible or is a model finding."""
        visible = Finding.objects.visible_to(self.caller).filter(model=None)
        related = visible.select_related("project", "environment__project", "owner", "settled_by")
        return get_object_or_404(related, pk=self.kwargs["pk"])

    def back(self) -> str:
        return reverse("deployments:finding", args=[self.kwargs["pk"]])

    def context(self) -> dict[str, Any]:
        """Return the finding and the actions available to the user."""
        finding = self.finding
        finding.refresh_from_db(fields=["state", "comment", "settled_at", "accepted_until"])
        project, environment = finding.project, finding.environment
        assert project is not None and environment is not None  # noqa: S101, PT018 -- always set for environment findings
        permissions, kind = permissions_in(project, self.caller), known_kinds().get(finding.kind)
        is_unresolved = finding.state != FindingState.SETTLED
        may_submit = is_unresolved and permissions.may(Permission.SUBMIT_CHANGE, environment.pk)
        environment_url = reverse("deployments:environment", args=[project.slug, environment.name])
        return {
            "row": FindingRow(finding),
            "closes": kind.closes if kind else "",
            "entries": history_of(finding, may_read_log=permissions.may(Permission.VIEW_AUDIT)),
            "may_restore": may_submit and kind is not None and kind.can_restore,
            "may_adopt": may_submit and kind is not None and kind.can_adopt,
            "may_register": permissions.may(Permission.REGISTER_ARTIFACT),
            "may_accept": finding.state == FindingState.OPEN
            and permissions.may(Permission.DEPLOY, environment.pk),
            "restore_form": ReasonForm(auto_id="id_restore_%s"),
            "adopt_form": ReasonForm(auto_id="id_adopt_%s"),
            "accept_form": AcceptForm(auto_id="id_accept_%s"),
            "crumbs": [
                ("Projects", reverse("catalog:projects")),
                (project.name, reverse("portal:project", args=[project.slug])),
                (environment.name, environment_url),
            ],
        }


class RestoreFinding(PageAction, FindingPage):
    """``/findings/<id>/restore/``."""

    form_name = "restore_form"

    def form(self, data: Any = None) -> forms.Form:
        return ReasonForm(data, auto_id="id_restore_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        request = restore(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AdoptFinding(PageAction, FindingPage):
    """``/findings/<id>/adopt/``."""

    form_name = "adopt_form"

    def form(self, data: Any = None) -> forms.Form:
        return ReasonForm(data, auto_id="id_adopt_%s")

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        request = adopt(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AcceptFinding(PageAction, FindingPage):
    """``/findings/<id>/accept/``."""

    form_name = "accept_form"

    def form(self, data: Any = None) -> forms.Form:
        return AcceptForm(data, auto_id="id_accept_%s")

    def act(self, fields: dict[str, Any]) -> str:
        accept_finding(self.finding, **fields, by=self.caller)
        return (
            "The risk was accepted. The finding reopens when the acceptance expires or the live "
            "state changes."
        )
