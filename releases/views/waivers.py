"""Pages that list, show, create and revoke waivers."""

from datetime import timedelta
from typing import Any, Final, NamedTuple

from django import forms
from django.http import HttpResponse
from django.shortcuts import get_object_or_404
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from audit.errors import InvalidAuditEvent
from catalog.errors import DomainError
from catalog.models import get_system_user
from catalog.permissions import Permission, has_permission, require_permission
from catalog.views.page import Page, PageAction
from catalog.views.pagination import paginate
from releases.actions.confirm_waiver import confirm_waiver
from releases.actions.reevaluate import reevaluate
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import get_waivable_gates, waive_gate
from releases.context.change import ChangeContext
from releases.errors import StaleStatement
from releases.evaluation.evaluator import evaluate
from releases.forms.waivers import RevokeWaiverForm, WaiveGateForm, get_gate_choices
from releases.gates.violations import list_findings
from releases.models import Waiver, WaiverRequest
from releases.models.waiver import WaiverQuerySet
from releases.policy.baselines.effective import get_evaluated_policy
from releases.states import REEVALUATED_STATES
from releases.views.request_form_page import ChangeRequestFormPage

PAGE_SIZE = 25

DEFAULT_WAIVER_DURATION: Final = timedelta(days=7)


class WaiversPage(Page):
    """``/waivers/``. ``?standing=1`` lists only active waivers."""

    template_name = "releases/waivers.html"

    def get_context(self) -> dict[str, Any]:
        only_active = self.request.GET.get("standing") == "1"
        waivers = _get_visible_waivers(self)
        if only_active:
            waivers = waivers.active()
        result_page = paginate(waivers, self.request, descending=True, size=PAGE_SIZE)
        return {"shown": result_page, "only_standing": only_active}


class WaiverPage(Page):
    """``/waivers/<id>/``."""

    template_name = "releases/waiver.html"

    @cached_property
    def waiver(self) -> Waiver:
        """The waiver in the URL. Raises 404 if the user cannot view it."""
        return get_object_or_404(_get_visible_waivers(self), pk=self.kwargs["pk"])

    def get_success_url(self) -> str:
        return reverse("releases:waiver", args=[self.kwargs["pk"]])

    def get_context(self) -> dict[str, Any]:
        waiver = get_object_or_404(_get_visible_waivers(self), pk=self.waiver.pk)
        can_revoke = has_permission(self.caller, Permission.WAIVE_GATE, waiver.environment)
        return {
            "waiver": waiver,
            "may_confirm": waiver.is_pending
            and waiver.waived_by_id != self.caller.pk
            and (
                can_revoke
                or has_permission(self.caller, Permission.APPROVE_CHANGE, waiver.environment)
            ),
            "crumbs": [("Waivers", reverse("releases:waivers"))],
            "form": RevokeWaiverForm() if waiver.is_standing and can_revoke else None,
        }


class RevokeWaiver(PageAction, WaiverPage):
    """``/waivers/<id>/end/``."""

    def get_form(self, data: Any = None) -> forms.Form:
        return RevokeWaiverForm(data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        revoke_waiver(self.waiver, **fields, by=self.caller)
        return "Waiver revoked."


class ConfirmWaiver(PageAction, WaiverPage):
    """``/waivers/<id>/confirm/``."""

    def get_success_url(self) -> str:
        return reverse("portal:change-request", args=[self.waiver.change_request_id])

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Gate {confirm_waiver(self.waiver, by=self.caller).gate} waived."


class WaivableGate(NamedTuple):
    """What a waiver of the gate would accept, and the pending request for it."""

    name: str
    title: str
    message: str
    findings: list[str]
    request: WaiverRequest | None


class WaiveGate(ChangeRequestFormPage):
    """``/change-requests/CR-12/waive/``. ``?gate=`` selects a gate."""

    template_name = "releases/waive.html"

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the form, listing the gates that block the request."""
        request = self.change_request
        versions = request.release.artifact_versions.select_related("artifact")
        return WaiveGateForm(
            data,
            gates=get_gate_choices(request, include_waived=True),
            versions=[
                (version.pk, f"{version}, in every request for this environment")
                for version in versions
            ],
            label=request.label,
            initial={
                "statement_digest": request.statement.digest if request.statement else "",
                "gate": self.request.GET.get("gate"),
                "expires_at": timezone.now() + DEFAULT_WAIVER_DURATION,
            },
        )

    def render_error(
        self, error: DomainError | InvalidAuditEvent, form: forms.Form | None
    ) -> HttpResponse:
        """Keep the user's input, and show the current gate results if they have changed."""
        if isinstance(error, StaleStatement):
            reevaluate(self.change_request.number, by=get_system_user())
            self.change_request.refresh_from_db()
            data = self.request.POST.copy()
            data["statement_digest"] = str(error.extra["statement_digest"])
            form = self.get_form(data)
            form.full_clean()
        return super().render_error(error, form)

    def get_context(self) -> dict[str, Any]:
        """Check the permission before showing the form."""
        request = self.change_request
        require_permission(Permission.WAIVE_GATE, self.caller, request.environment)
        return {
            **super().get_context(),
            "title": f"Waive a gate on {request.label}",
            "lead": "The waiver covers the gate's current findings until it expires. New or worse findings "
            "block again. Approvers see the waiver and approve it with the change.",
            "submit_label": "Waive gate",
            "gates": self._describe_gates(),
        }

    def _describe_gates(self) -> list[WaivableGate]:
        request = self.change_request
        if request.state not in REEVALUATED_STATES:
            return []
        results = evaluate(ChangeContext(request)).gates
        pending = WaiverRequest.objects.pending().filter(change_request=request)
        requests = {each.gate: each for each in pending.select_related("requested_by")}
        policy, gates = get_evaluated_policy(request), []
        for name, message in get_waivable_gates(request).items():
            findings = [
                f"{result.item.artifact_version.artifact.display_name}: {text}"
                if result.item
                else text
                for result in results
                if result.gate == name
                for text in list_findings(result.violations)
                if text != result.outcome.message
            ]
            title = policy.get_gate_title(name) if policy else name
            gates.append(WaivableGate(name, title, message, findings, requests.get(name)))
        return sorted(gates, key=lambda gate: gate.name != self.request.GET.get("gate"))

    def perform_action(self, fields: dict[str, Any]) -> str:
        waiver = waive_gate(self.change_request.number, **fields, by=self.caller)
        if waiver.needs_confirmation:
            return "Waiver saved. It takes effect when a second person confirms it."
        return f"Gate {waiver.gate} waived."


def _get_visible_waivers(page: Page) -> WaiverQuerySet:
    return Waiver.objects.visible_to(page.caller).select_related(
        "environment__project",
        "artifact_version__artifact",
        "change_request",
        "waived_by",
        "confirmed_by",
        "ended_by",
    )
