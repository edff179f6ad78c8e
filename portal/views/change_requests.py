"""The change request page, its polling endpoint and its actions."""

import json
from http import HTTPStatus
from typing import Any, ClassVar, Final

from django import forms
from django.contrib import messages
from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse

from audit.errors import NotRecordable
from catalog.errors import Conflict, DomainError, InvalidInput, WrongMoment
from catalog.models import Role, User, the_portal
from catalog.views.page import Page, PageAction
from catalog.views.refusals import REFUSALS, status_of, write_into
from deployments.actions.attest import attest
from deployments.forms import AttestForm
from deployments.models import Deployment
from portal.change_requests.context import changing, talk_form, version_of, whole
from portal.change_requests.decision import Decision, begins
from portal.change_requests.story import Story
from releases.actions.approve import approve
from releases.actions.comment import comment
from releases.actions.override import override
from releases.actions.reevaluate import reevaluate
from releases.actions.reject import reject
from releases.actions.review_emergency import review_emergency
from releases.actions.withdraw import withdraw
from releases.errors import StaleStatement
from releases.forms.calendar import OverrideForm
from releases.forms.changes import DecisionForm, RejectForm, ReviewForm, WithdrawForm
from releases.models import Approval, ApprovalDecision, ChangeRequest
from releases.states import BEGUN, ChangeRequestState

STOP_POLLING: Final = 286


class ChangeRequestPage(Page):
    """``/change-requests/CR-12/``."""

    template_name = "portal/change_request/page.html"

    @property
    def number(self) -> int:
        """The change request number in the URL."""
        return int(self.kwargs["number"])

    def story(self) -> Story:
        """Load the change request without caching. Raises 404 if the user cannot see it."""
        detail = Story.of(self.number, self.caller)
        if detail is None:
            raise Http404("Change request not found.")
        return detail

    def context(self) -> dict[str, Any]:
        return whole(self.story())

    def back(self) -> str:
        return reverse("portal:change-request", args=[self.number])


class LiveChangeRequest(ChangeRequestPage):
    """``/change-requests/CR-12/live/``: the htmx polling endpoint."""

    template_name = "portal/change_request/live.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Return 204 if nothing changed, and 286 to stop polling once the request has ended."""
        detail = self.story()
        is_deploying = detail.change_request.state in BEGUN
        if (
            request.GET.get("version") == version_of(detail)
            and detail.is_under_way
            and not is_deploying
        ):
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        has_ended = not detail.is_under_way
        context = whole(detail) if has_ended else changing(detail)
        decision: Decision = context["decision"]
        rendered_state = request.GET.get("version", "").partition("-")[0]
        context["draw_rulings"] = not is_deploying or rendered_state != detail.change_request.state
        context["draw_changes"] = has_ended  # The current version is now the previous one.
        context["draw_decision"] = request.GET.get("decision") != decision.key
        status = STOP_POLLING if has_ended else HTTPStatus.OK
        return render(request, self.template_name, context, status=status)


class Decide(PageAction, ChangeRequestPage):
    """Base view for approving and rejecting. Errors are shown with the request's current state."""

    decision: ClassVar[ApprovalDecision]

    def form_of(self, request: HttpRequest) -> type[DecisionForm]:
        """Return the class of the submitted form."""
        return DecisionForm

    def decide(self, statement_digest: str, comment: str) -> ChangeRequest:
        """Record the approval or rejection."""
        raise NotImplementedError

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Record the decision and redirect to the change request."""
        self.story()  # Check visibility first.
        form = self.form_of(request)(request.POST)
        if not form.is_valid():
            return self.again(form, HTTPStatus.UNPROCESSABLE_ENTITY)
        digest, comment = form.cleaned_data["statement_digest"], form.cleaned_data["comment"]
        try:
            decided = self.decide(digest, comment)
        except InvalidInput as error:
            return self.again(form, write_into(form, error))
        except REFUSALS as error:
            if isinstance(error, Conflict | WrongMoment) and self._was_done(digest):
                return redirect(self.back())  # Duplicate submission.
            if isinstance(error, StaleStatement):
                reevaluate(self.number, why="an approval was attempted", by=the_portal())
            return self.again(form, status_of(error), refusal=error)
        messages.success(request, self.done(decided))
        return redirect(self.back())

    def done(self, change_request: ChangeRequest) -> str:
        """Return the success message."""
        raise NotImplementedError

    def again(self, form: DecisionForm, status: int, **overrides: Any) -> HttpResponse:
        """Render the page with the user's input and the current statement digest."""
        context = self.context()
        decision: Decision = context["decision"]
        form.data = {**self.request.POST.dict(), "statement_digest": decision.statement_digest}
        if isinstance(form, RejectForm):
            form.auto_id = "id_reject_%s"
            decision.reject_form = form
        else:
            decision.form = form
        return render(
            self.request, self.template_name, {**context, **overrides, "poll": ""}, status=status
        )

    def _was_done(self, digest: str) -> bool:
        return Approval.objects.filter(
            change_request_id=self.number,
            person=self.caller,
            decision=self.decision,
            statement__digest=digest,
            voided_at=None,
        ).exists()


class Approve(Decide):
    """``/change-requests/CR-12/approve/``."""

    decision = ApprovalDecision.APPROVED

    def decide(self, statement_digest: str, comment: str) -> ChangeRequest:
        return approve(
            self.number, statement_digest=statement_digest, comment=comment, by=self.caller
        )

    def done(self, change_request: ChangeRequest) -> str:
        """Report whether more approvals are required."""
        if change_request.state == ChangeRequestState.AWAITING_APPROVAL:
            return f"You approved {change_request.label}. More approvals are required."
        return f"You approved {change_request.label}. All approval rules are met: {begins(change_request)}."


class Reject(Decide):
    """``/change-requests/CR-12/reject/``."""

    decision = ApprovalDecision.REJECTED

    def form_of(self, request: HttpRequest) -> type[DecisionForm]:
        """Distinguish the reject-only form from the form with both buttons."""
        return RejectForm if "alone" in request.POST else DecisionForm

    def decide(self, statement_digest: str, comment: str) -> ChangeRequest:
        return reject(
            self.number, statement_digest=statement_digest, comment=comment, by=self.caller
        )

    def done(self, change_request: ChangeRequest) -> str:
        return f"You rejected {change_request.label}. It can be copied to a new request."


class Withdraw(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/withdraw/``."""

    form_class: ClassVar[type[forms.Form] | None] = WithdrawForm
    form_name = "withdraw_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.story()  # Check visibility first.
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        withdrawn = withdraw(self.number, comment=fields["comment"], by=self.caller)
        return f"{withdrawn.label} was withdrawn."


class Talk(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/comment/``: comment, ask a question or request changes."""

    form_name = "talk_form"

    def form(self, data: Any = None) -> forms.Form:
        """Return the comment form. Raises 404 if the user cannot see the request."""
        return talk_form(self.story(), data)

    def act(self, fields: dict[str, Any]) -> str:
        kind, _, name = (fields.pop("whom") or "").partition(":")
        models = {"person": (User, "username"), "role": (Role, "slug")}
        if kind in models:
            model, key = models[kind]
            fields[kind] = model._default_manager.get(**{key: name})
        comment(self.number, **fields, by=self.caller)
        return "Comment added."


class ReviewEmergency(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/review/``: the post-incident review of an emergency change."""

    form_class: ClassVar[type[forms.Form] | None] = ReviewForm
    form_name = "review_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.story()  # Check visibility first.
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        review_emergency(self.number, **fields, by=self.caller)
        return "Review submitted."


class OverrideCalendar(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/override/``."""

    form_class: ClassVar[type[forms.Form] | None] = OverrideForm
    form_name = "override_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.story()  # Check visibility first.
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        overridden = override(self.number, **fields, by=self.caller)
        return f"Restrictions overridden for {overridden.label}. Its approvers can see your reason."

    def refused(self, error: DomainError | NotRecordable, form: forms.Form | None) -> HttpResponse:
        """Keep the reason, and bind the form to the restrictions that the page shows now."""
        data = self.request.POST.copy()
        data["reviewed"] = json.dumps(self.story().change_request.held_by)
        form = OverrideForm(data, auto_id="id_override_%s")
        form.full_clean()
        return super().refused(error, form)


class Attest(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/attest/``: report the result of a manual deployment or check."""

    form_class: ClassVar[type[forms.Form] | None] = AttestForm
    form_name = "attest_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.story()  # Check visibility first.
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Record the result for the latest deployment attempt."""
        deployment = (
            Deployment.objects.filter(change_request_id=self.number).order_by("-id").first()
        )
        if deployment is None:
            raise WrongMoment("Cannot report a result because the deployment has not started.")
        attest(deployment.pk, **fields, by=self.caller)
        return "Result submitted."
