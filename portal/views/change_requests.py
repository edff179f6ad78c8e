"""The change request page, its polling endpoint and its actions."""

import json
from http import HTTPStatus
from typing import Any, ClassVar, Final

from django import forms
from django.contrib import messages
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse

from audit.errors import InvalidAuditEvent
from catalog.accounts.reauthentication import get_reauthentication_method
from catalog.errors import Conflict, DomainError, InvalidInput, InvalidState
from catalog.models import Role, User, get_system_user
from catalog.views.action_errors import ACTION_ERRORS, add_errors_to_form, get_error_status
from catalog.views.page import Page, PageAction
from catalog.views.suspended_forms import suspend_form
from deployments.actions.dispatch import retry_dispatch
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.forms import ReportResultForm
from deployments.models import Deployment
from portal.change_requests.context import (
    build_comment_form,
    build_live_context,
    build_page_context,
    compute_page_version,
)
from portal.change_requests.decision import DecisionPanel, describe_deployment_start
from portal.change_requests.detail import ChangeRequestDetail
from portal.change_requests.tabs import OVERVIEW, TAB_NAMES, PageTabs
from releases.actions.approve import approve, endorse_change
from releases.actions.comment import add_comment
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.actions.review_emergency import review_emergency
from releases.actions.withdraw import withdraw
from releases.contents.diffs import format_diff, load_diff
from releases.errors import ReauthenticationRequired, StaleStatement
from releases.forms.calendar import OverrideForm
from releases.forms.changes import DecisionForm, RejectForm, ReviewForm, WithdrawForm
from releases.forms.validations import ApprovalForm
from releases.models import Approval, ApprovalDecision, ChangeRequest
from releases.reasons.stored import get_unaccepted_risk
from releases.states import STARTED_STATES, ChangeRequestState
from releases.workflow.decisions import describe_decision_error

LAST_FRAGMENT_STATUS: Final = 286


class ChangeRequestPage(Page):
    """``/change-requests/CR-12/``."""

    template_name = "portal/change_request/page.html"

    @property
    def number(self) -> int:
        return int(self.kwargs["number"])

    def load_detail(self) -> ChangeRequestDetail:
        """Load the change request without caching. Raises 404 if the user cannot see it."""
        detail = ChangeRequestDetail.load(self.number, self.caller)
        if detail is None:
            raise Http404("Change request not found.")
        return detail

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the page, or the whole manifest diff for ``?diff=text``."""
        if request.GET.get("diff") != "text":
            return super().get(request, **kwargs)
        diff = load_diff(self.load_detail().change_request)
        if diff is None:
            raise Http404("This change request has no manifest diff.")
        return HttpResponse(format_diff(diff), content_type="text/plain; charset=utf-8")

    def get_context(self) -> dict[str, Any]:
        return build_page_context(self.load_detail(), self.get_tabs())

    def get_page_url(self) -> str:
        """Return the URL of the overview."""
        return reverse("portal:change-request", args=[self.number])

    def get_tabs(self) -> PageTabs:
        """Select the tab in ``?tab=``. The errors of a form are always shown on the overview."""
        name = self.request.GET.get("tab", "")
        is_valid = name in TAB_NAMES and self.request.method != "POST"
        return PageTabs(self.get_page_url(), name if is_valid else OVERVIEW)

    def get_success_url(self) -> str:
        return self.get_page_url()


class ChangeRequestLiveFragment(ChangeRequestPage):
    """``/change-requests/CR-12/live/``: the htmx polling endpoint."""

    template_name = "portal/change_request/poll_response.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing changed, and 286 once the request has ended."""
        detail = self.load_detail()
        is_deploying = detail.change_request.state in STARTED_STATES
        version = compute_page_version(detail)
        if request.GET.get("version") == version and detail.is_in_progress and not is_deploying:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        has_ended = not detail.is_in_progress
        rendered = request.GET.get("version", "").split("-")
        # A deployment changes the current version, and a new statement may have another diff.
        render_tab = has_ended or rendered[2:3] != [str(detail.change_request.statement_id or 0)]
        render_tab |= rendered[-1] != version.rpartition("-")[2]  # its reports have changed
        build_context = build_page_context if render_tab else build_live_context
        context = build_context(detail, self.get_tabs())
        decision: DecisionPanel = context["decision"]
        context["render_tab"] = render_tab
        context["keep_gates"] = is_deploying and rendered[0] == detail.change_request.state
        context["render_decision"] = request.GET.get("decision") != decision.key
        status = LAST_FRAGMENT_STATUS if has_ended else HTTPStatus.OK
        return render(request, self.template_name, context, status=status)


class DecisionView(PageAction, ChangeRequestPage):
    """Base view for approving and rejecting. Errors are shown with the request's current state."""

    decision: ClassVar[ApprovalDecision]

    def get_form_class(self, request: HttpRequest) -> type[DecisionForm]:
        return ApprovalForm

    def decide(self, fields: dict[str, Any]) -> ChangeRequest:
        """Record the approval or rejection."""
        raise NotImplementedError

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Record the decision and redirect to the change request."""
        self.load_detail()  # Check visibility first.
        form = self.get_form_class(request)(request.POST)
        if not form.is_valid():
            return self.render_with_errors(form, HTTPStatus.UNPROCESSABLE_ENTITY)
        digest = form.cleaned_data["statement_digest"]
        try:
            decided = self.decide(form.cleaned_data)
        except InvalidInput as error:
            return self.render_with_errors(form, add_errors_to_form(form, error))
        except ReauthenticationRequired as error:
            return self._reauthenticate(form, error)
        except ACTION_ERRORS as error:
            if isinstance(error, Conflict | InvalidState) and self._is_already_recorded(digest):
                return redirect(self.get_success_url())  # Duplicate submission.
            if isinstance(error, StaleStatement):
                reevaluate(self.number, why="an approval was attempted", by=get_system_user())
            return self.render_with_errors(form, get_error_status(error), refusal=error)
        messages.success(request, self.get_success_message(decided))
        return redirect(self.get_success_url())

    def get_success_message(self, change_request: ChangeRequest) -> str:
        raise NotImplementedError

    def render_with_errors(self, form: DecisionForm, status: int, **overrides: Any) -> HttpResponse:
        """Render the page with the user's input and the current statement digest."""
        context = self.get_context()
        decision: DecisionPanel = context["decision"]
        form.data = {**self.request.POST.dict(), **decision.reviewed, "unpin": ""}
        if isinstance(form, RejectForm):
            form.auto_id = "id_reject_%s"
            decision.reject_form = form
        else:
            decision.form = form
        return render(
            self.request, self.template_name, {**context, **overrides, "poll": ""}, status=status
        )

    def _reauthenticate(self, form: DecisionForm, error: ReauthenticationRequired) -> HttpResponse:
        """Keep the input and the reviewed digest while the user re-authenticates."""
        fields = [(name, form.data[name]) for name in form.fields if form.data.get(name)]
        purpose = f"approve CR-{self.number}"
        response = suspend_form(self.request, error.requirement, purpose=purpose, fields=fields)
        if response is not None:
            return response
        form.add_error(None, describe_decision_error(error))
        return self.render_with_errors(form, HTTPStatus.FORBIDDEN)

    def _is_already_recorded(self, digest: str) -> bool:
        return Approval.objects.filter(
            change_request_id=self.number,
            person=self.caller,
            decision=self.decision,
            statement__digest=digest,
            voided_at=None,
        ).exists()


class ApproveChangeRequest(DecisionView):
    """``/change-requests/CR-12/approve/``."""

    decision = ApprovalDecision.APPROVED

    def decide(self, fields: dict[str, Any]) -> ChangeRequest:
        return approve(
            self.number,
            **fields,
            reauthentication=get_reauthentication_method(self.request),
            by=self.caller,
        )

    def get_success_message(self, change_request: ChangeRequest) -> str:
        """Report whether more approvals are required."""
        if reason := get_unaccepted_risk(change_request):
            return f"Your review of {change_request.label} is recorded. {reason.message}"
        if change_request.state == ChangeRequestState.AWAITING_APPROVAL:
            return f"You {self.decision.label.lower()} {change_request.label}. More approvals are required."
        return (
            f"You {self.decision.label.lower()} {change_request.label}. All approval rules are met: "
            f"{describe_deployment_start(change_request)}."
        )


class EndorseChangeRequest(ApproveChangeRequest):
    """``/change-requests/CR-12/confirm/``."""

    decision = ApprovalDecision.ENDORSED

    def get_form_class(self, request: HttpRequest) -> type[DecisionForm]:
        return DecisionForm

    def decide(self, fields: dict[str, Any]) -> ChangeRequest:
        method = get_reauthentication_method(self.request)
        return endorse_change(self.number, **fields, reauthentication=method, by=self.caller)


class RejectChangeRequest(DecisionView):
    """``/change-requests/CR-12/reject/``."""

    decision = ApprovalDecision.REJECTED

    def get_form_class(self, request: HttpRequest) -> type[DecisionForm]:
        """Distinguish the reject-only form from the form with both buttons."""
        return RejectForm if "alone" in request.POST else ApprovalForm

    def decide(self, fields: dict[str, Any]) -> ChangeRequest:
        return reject(
            self.number,
            statement_digest=fields["statement_digest"],
            comment=fields["comment"],
            by=self.caller,
        )

    def get_success_message(self, change_request: ChangeRequest) -> str:
        return f"You rejected {change_request.label}. It can be copied to a new request."


class WithdrawChangeRequest(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/withdraw/``."""

    form_class: ClassVar[type[forms.Form] | None] = WithdrawForm
    form_name = "withdraw_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.load_detail()  # Check visibility first.
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> str:
        withdrawn = withdraw(self.number, comment=fields["comment"], by=self.caller)
        return f"{withdrawn.label} was withdrawn."


class RetryPipelineStart(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/retry-pipeline/``."""

    def perform_action(self, fields: dict[str, Any]) -> str:
        retry_dispatch(self.load_detail().change_request.pk, by=self.caller)
        return "Gatehouse is starting the deployment job again."


class AddComment(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/comment/``: comment, ask a question or request changes."""

    form_name = "comment_form"

    def get_form(self, data: Any = None) -> forms.Form:
        """Return the comment form. Raises 404 if the user cannot see the request."""
        return build_comment_form(self.load_detail(), data)

    def perform_action(self, fields: dict[str, Any]) -> str:
        kind, _, name = (fields.pop("whom") or "").partition(":")
        models = {"person": (User, "username"), "role": (Role, "slug")}
        if kind in models:
            model, key = models[kind]
            fields[kind] = model._default_manager.get(**{key: name})
        add_comment(self.number, **fields, by=self.caller)
        return "Comment added."


class ReviewEmergency(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/review/``: the post-incident review of an emergency change."""

    form_class: ClassVar[type[forms.Form] | None] = ReviewForm
    form_name = "review_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.load_detail()  # Check visibility first.
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> str:
        review_emergency(self.number, **fields, by=self.caller)
        return "Review submitted."


class OverrideCalendar(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/override/``."""

    form_class: ClassVar[type[forms.Form] | None] = OverrideForm
    form_name = "override_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.load_detail()  # Check visibility first.
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> str:
        overridden = override_restrictions(self.number, **fields, by=self.caller)
        return f"Restrictions overridden for {overridden.label}. Its approvers can see your reason."

    def render_error(
        self, error: DomainError | InvalidAuditEvent, form: forms.Form | None
    ) -> HttpResponse:
        """Keep the reason, and bind the form to the restrictions that the page shows now."""
        data = self.request.POST.copy()
        data["reviewed"] = json.dumps(self.load_detail().change_request.held_by)
        form = OverrideForm(data, auto_id="id_override_%s")
        form.full_clean()
        return super().render_error(error, form)


class ReportDeploymentResult(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/attest/``: report the result of a manual deployment or check."""

    form_class: ClassVar[type[forms.Form] | None] = ReportResultForm
    form_name = "attest_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.load_detail()  # Check visibility first.
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> str:
        """Record the result for the latest deployment attempt."""
        deployment = (
            Deployment.objects.filter(change_request_id=self.number).order_by("-id").first()
        )
        if deployment is None:
            raise InvalidState("Cannot report a result because the deployment has not started.")
        submit_manual_result(deployment.pk, **fields, by=self.caller)
        return "Result submitted."
