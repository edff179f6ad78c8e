"""The finding page with its actions."""

from typing import Any

from django import forms
from django.db.models import Exists, FilteredRelation, OuterRef, Q
from django.http import HttpRequest, HttpResponse
from django.http.response import HttpResponseBase
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.access.project_permissions import get_project_permissions
from catalog.errors import DomainError
from catalog.models import Environment
from catalog.permissions import Permission
from catalog.protection.review import find_proposals
from catalog.views.page import Page, PageAction
from deployments.actions.accept_finding import accept_finding
from deployments.actions.assign_finding import assign_finding
from deployments.findings.comparison import compare_versions
from deployments.findings.configuration.display import get_diff
from deployments.findings.display import FindingRow, get_finding_history, with_condition_text
from deployments.findings.fixes import find_pending_fixes
from deployments.findings.permissions import get_acceptance_permission
from deployments.findings.registry import get_finding_kinds
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.findings.vulnerability_details import describe_vulnerability
from deployments.forms import AcceptRiskForm, ReasonForm
from deployments.inventory.acceptance_duties import (
    ACCEPT_ACTION,
    get_protected_production,
    load_acceptance_duties,
)
from deployments.inventory.acceptances import DEFAULT_ACCEPTANCE_PERIOD
from deployments.inventory.finding_resolution import describe_unchecked_artifacts
from deployments.live_state.rollback import plan_redeployment
from deployments.views.rollback_preview import preview_plan
from models_registry.models import Finding, FindingState
from models_registry.models.finding import VULNERABILITY_KIND
from releases.models import ChangeKind
from releases.policy.approval_preview import describe_required_approvals, parse_loaded_policies
from releases.policy.baselines.scope import build_baselines_annotation, filter_applicable_summaries


class FindingPage(Page):
    """``/findings/<id>/``."""

    template_name = "deployments/finding.html"

    @cached_property
    def finding(self) -> Finding:
        """The finding in the URL. Returns 404 if it is not visible."""
        visible = with_condition_text(Finding.objects.visible_to(self.caller))
        related = visible.annotate(
            baselines=build_baselines_annotation(),
            is_protected=Exists(get_protected_production().filter(project=OuterRef("project"))),
            activation=FilteredRelation(
                "environment__policy_activations",
                condition=Q(environment__policy_activations__ended_at=None),
            ),
        ).select_related(
            "project",
            "environment__project",
            "owner",
            "settled_by",
            "manual_fix",
            "activation__policy_version",
        )  # type: ignore[misc]  # FilteredRelation
        return get_object_or_404(related, pk=self.kwargs["pk"])

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponseBase:
        """Redirect to the model or inventory record if the finding is handled there."""
        if request.user.is_authenticated:
            finding = self.finding
            if finding.model_id is not None:
                return redirect(f"{FindingRow(finding).url}#findings-title")
            if finding.environment is None and finding.inventory_model is not None:
                return redirect(finding.inventory_model)
        return super().dispatch(request, *args, **kwargs)

    def get_success_url(self) -> str:
        return reverse("deployments:finding", args=[self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        """Return the finding and the actions available to the user."""
        finding = self.finding
        if self.request.method == "POST":  # the action failed, possibly because of a newer state
            finding.refresh_from_db(fields=["state", "comment", "settled_at", "accepted_until"])
        project, environment = finding.project, finding.environment
        assert project is not None and environment is not None  # noqa: S101, PT018 -- always set for environment findings
        permissions, kind = (
            get_project_permissions(project, self.caller),
            get_finding_kinds().get(finding.kind),
        )
        is_unresolved = finding.state != FindingState.SETTLED
        may_submit = is_unresolved and permissions.has(Permission.SUBMIT_CHANGE, environment.pk)
        environment_url = reverse("deployments:environment", args=[project.slug, environment.name])
        may_deploy = is_unresolved and permissions.has(Permission.DEPLOY, environment.pk)
        can_restore = kind is not None and kind.can_restore and finding.facts.get("approved") != ""
        may_restore = may_submit and can_restore
        is_open_vulnerability = is_unresolved and finding.kind == VULNERABILITY_KIND
        return {
            "vulnerability": describe_vulnerability(finding),
            "unchecked": describe_unchecked_artifacts(finding) if is_open_vulnerability else [],
            "says_unconfirmed": is_open_vulnerability and "successors" in finding.facts,
            "comparison": compare_versions(finding),
            **(
                self._describe_approvals(environment, may_restore=may_restore) if may_submit else {}
            ),
            "may_assign": may_deploy
            and finding.inventory_model_id is None
            and finding.owner_id != self.caller.pk,
            "row": FindingRow(finding),
            "closes": kind.resolution if kind else "",
            "diff": get_diff(finding, self.caller) if kind and kind.has_diff else None,
            "entries": get_finding_history(
                finding, may_read_log=permissions.has(Permission.VIEW_AUDIT)
            ),
            "pending_fixes": find_pending_fixes(finding),
            "may_restore": may_restore,
            "may_adopt": may_submit and kind is not None and kind.can_adopt,
            "may_record_fix": permissions.has(Permission.HANDLE_INCIDENTS, environment.pk),
            "may_register": permissions.has(Permission.REGISTER_ARTIFACT),
            "may_accept": (
                is_unresolved
                if finding.kind == VULNERABILITY_KIND
                else finding.state == FindingState.OPEN
            )
            and permissions.has(get_acceptance_permission(finding, self.caller), environment.pk),
            **(self._describe_acceptance() if is_unresolved else {}),
            "restore_form": ReasonForm(auto_id="id_restore_%s"),
            "adopt_form": ReasonForm(auto_id="id_adopt_%s"),
            "accept_form": self.build_accept_form(),
            "crumbs": [
                ("Projects", reverse("catalog:projects")),
                (project.name, reverse("portal:project", args=[project.slug])),
                (environment.name, environment_url),
            ],
        }

    def build_accept_form(self, data: Any = None) -> forms.Form:
        form = AcceptRiskForm(data, auto_id="id_accept_%s")
        if self.finding.kind == VULNERABILITY_KIND:
            days = DEFAULT_ACCEPTANCE_PERIOD.days
            form.fields["until"].help_text = f"Leave empty to accept the risk for {days} days."
        return form

    def _describe_acceptance(self) -> dict[str, Any]:
        finding = self.finding
        is_governed = finding.kind == VULNERABILITY_KIND and vars(finding)["is_protected"]
        duties = load_acceptance_duties(finding) if is_governed else None
        if duties is None:
            return {}
        return {
            "accept_denial": duties.get_denial(self.caller),
            "accept_needs_approval": bool(duties.get_involvement(self.caller)),
            "who_can_accept": duties.describe_who_can_accept(),
            "proposal": find_proposals(ACCEPT_ACTION, finding).first(),
        }

    def _describe_approvals(self, environment: Environment, *, may_restore: bool) -> dict[str, str]:
        activation = getattr(self.finding, "activation", None)
        baselines = filter_applicable_summaries(environment, self.finding.baselines)  # type: ignore[attr-defined]  # annotated
        restore_approvers = describe_required_approvals(activation, baselines, ChangeKind.ROLLBACK)
        policy = parse_loaded_policies(activation, baselines).own
        if may_restore and policy and policy.immediate_rollback:
            restore_approvers = self._preview_revert(environment) or restore_approvers
        return {
            "restore_approvers": restore_approvers,
            "adopt_approvers": describe_required_approvals(
                activation, baselines, ChangeKind.PROMOTION
            ),
        }

    def _preview_revert(self, environment: Environment) -> str:
        """Return who must approve the user's rollback, which may be immediate. Empty if it is blocked."""
        try:
            plan = plan_redeployment(environment, {str(self.finding.facts.get("artifact", ""))})
            return preview_plan(plan, environment, self.caller).approvers
        except DomainError:
            return ""


class RevertDrift(PageAction, FindingPage):
    """``/findings/<id>/restore/``."""

    form_name = "restore_form"

    def get_form(self, data: Any = None) -> forms.Form:
        return ReasonForm(data, auto_id="id_restore_%s")

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        request = revert_drift(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AdoptLiveState(PageAction, FindingPage):
    """``/findings/<id>/adopt/``."""

    form_name = "adopt_form"

    def get_form(self, data: Any = None) -> forms.Form:
        return ReasonForm(data, auto_id="id_adopt_%s")

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        request = adopt_live_state(self.finding, **fields, by=self.caller)
        return redirect("portal:change-request", request.number)


class AcceptFinding(PageAction, FindingPage):
    """``/findings/<id>/accept/``."""

    form_name = "accept_form"

    def get_form(self, data: Any = None) -> forms.Form:
        return self.build_accept_form(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        accept_finding(self.finding, **fields, by=self.caller)
        if self.finding.kind == VULNERABILITY_KIND:
            return (
                "The risk was accepted. The finding reopens when the acceptance expires or the "
                "vulnerability becomes known exploited."
            )
        return (
            "The risk was accepted. The finding reopens when the acceptance expires or the live "
            "state changes."
        )


class AssignFinding(PageAction, FindingPage):
    """``/findings/<id>/assign/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        assign_finding(self.finding, by=self.caller)
        return "The finding was assigned to you."
