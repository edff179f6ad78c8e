"""The page of one change request, its live part, and what people decide on it."""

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
        """The number of the address."""
        return int(self.kwargs["number"])

    def story(self) -> Story:
        """Read it afresh; 404 for one that may not be seen."""
        story = Story.of(self.number, self.caller)
        if story is None:
            raise Http404("There is no such change request.")
        return story

    def context(self) -> dict[str, Any]:
        """Return everything the page shows."""
        return whole(self.story())

    def back(self) -> str:
        """Return the page's own address."""
        return reverse("portal:change-request", args=[self.number])


class LiveChangeRequest(ChangeRequestPage):
    """``/change-requests/CR-12/live/``: what changed since the page was drawn, for htmx."""

    template_name = "portal/change_request/live.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Answer 204 when nothing changed, and 286 when nothing will change any more."""
        story = self.story()
        is_acting = story.change_request.state in BEGUN
        if request.GET.get("version") == version_of(story) and story.is_under_way and not is_acting:
            return HttpResponse(status=HTTPStatus.NO_CONTENT)
        has_ended = not story.is_under_way
        context = whole(story) if has_ended else changing(story)
        decision: Decision = context["decision"]
        drawn_in = request.GET.get("version", "").partition("-")[0]
        context["draw_rulings"] = not is_acting or drawn_in != story.change_request.state
        context["draw_changes"] = has_ended  # what ran now is what ran before
        context["draw_decision"] = request.GET.get("decision") != decision.key
        status = STOP_POLLING if has_ended else HTTPStatus.OK
        return render(request, self.template_name, context, status=status)


class Decide(PageAction, ChangeRequestPage):
    """A yes or a no. What is refused is said on the page as it stands then, never on the one they saw."""

    decision: ClassVar[ApprovalDecision]

    def form_of(self, request: HttpRequest) -> type[DecisionForm]:
        """Return the form that was sent."""
        return DecisionForm

    def decide(self, statement_digest: str, comment: str) -> ChangeRequest:
        """Call the action."""
        raise NotImplementedError

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Decide, and show the page anew."""
        self.story()  # 404 before anything else
        form = self.form_of(request)(request.POST)
        if not form.is_valid():
            return self.again(form, HTTPStatus.UNPROCESSABLE_ENTITY)
        digest, comment = form.cleaned_data["statement_digest"], form.cleaned_data["comment"]
        try:
            decided = self.decide(digest, comment)
        except InvalidInput as refusal:
            return self.again(form, write_into(form, refusal))
        except REFUSALS as refusal:
            if isinstance(refusal, Conflict | WrongMoment) and self._was_done(digest):
                return redirect(self.back())  # pressed twice
            if isinstance(refusal, StaleStatement):
                reevaluate(self.number, why="somebody was about to sign", by=the_portal())
            return self.again(form, status_of(refusal), refusal=refusal)
        messages.success(request, self.done(decided))
        return redirect(self.back())

    def done(self, change_request: ChangeRequest) -> str:
        """Return the sentence that says what was done."""
        raise NotImplementedError

    def again(self, form: DecisionForm, status: int, **instead: Any) -> HttpResponse:
        """Show the page as it stands now, with what was typed and the statement of now."""
        context = self.context()
        decision: Decision = context["decision"]
        form.data = {**self.request.POST.dict(), "statement_digest": decision.statement_digest}
        if isinstance(form, RejectForm):
            form.auto_id = "id_reject_%s"
            decision.reject_form = form
        else:
            decision.form = form
        return render(
            self.request, self.template_name, {**context, **instead, "poll": ""}, status=status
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
        """Sign yes."""
        return approve(
            self.number, statement_digest=statement_digest, comment=comment, by=self.caller
        )

    def done(self, change_request: ChangeRequest) -> str:
        """Say whether others have to sign as well."""
        if change_request.state == ChangeRequestState.AWAITING_APPROVAL:
            return f"You approved {change_request.label}. Others have to sign as well."
        return (
            f"You approved {change_request.label}, and every rule is met: {begins(change_request)}."
        )


class Reject(Decide):
    """``/change-requests/CR-12/reject/``."""

    decision = ApprovalDecision.REJECTED

    def form_of(self, request: HttpRequest) -> type[DecisionForm]:
        """Return the form that was sent: the one with both buttons, or the one with the no alone."""
        return RejectForm if "alone" in request.POST else DecisionForm

    def decide(self, statement_digest: str, comment: str) -> ChangeRequest:
        """Sign no."""
        return reject(
            self.number, statement_digest=statement_digest, comment=comment, by=self.caller
        )

    def done(self, change_request: ChangeRequest) -> str:
        """Say that it is final."""
        return f"You rejected {change_request.label}. A new request can be made from it."


class Withdraw(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/withdraw/``."""

    form_class: ClassVar[type[forms.Form] | None] = WithdrawForm
    form_name = "withdraw_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Take it back."""
        self.story()  # 404 before anything else
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action."""
        taken_back = withdraw(self.number, comment=fields["comment"], by=self.caller)
        return f"{taken_back.label} is withdrawn."


class Talk(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/comment/``: say something, ask somebody, or ask for changes."""

    form_name = "talk_form"

    def form(self, data: Any = None) -> forms.Form:
        """Return the form with whom one can ask; 404 for a request that may not be seen."""
        return talk_form(self.story(), data)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action."""
        kind, _, name = (fields.pop("whom") or "").partition(":")
        models = {"person": (User, "username"), "role": (Role, "slug")}
        if kind in models:
            model, key = models[kind]
            fields[kind] = model._default_manager.get(**{key: name})
        comment(self.number, **fields, by=self.caller)
        return "It is said."


class ReviewEmergency(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/review/``: what a look back at an emergency change found."""

    form_class: ClassVar[type[forms.Form] | None] = ReviewForm
    form_name = "review_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Write down the review."""
        self.story()  # 404 before anything else
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action."""
        review_emergency(self.number, **fields, by=self.caller)
        return "Your review is recorded."


class OverrideCalendar(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/override/``."""

    form_class: ClassVar[type[forms.Form] | None] = OverrideForm
    form_name = "override_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Let it through what holds it."""
        self.story()  # 404 before anything else
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action."""
        through = override(self.number, **fields, by=self.caller)
        return f"{through.label} goes through what held it. Everybody who signed is shown why."

    def refused(self, error: DomainError | NotRecordable, form: forms.Form | None) -> HttpResponse:
        """Keep the reason, and bind the form to the restrictions that the page shows now."""
        data = self.request.POST.copy()
        data["reviewed"] = json.dumps(self.story().change_request.held_by)
        form = OverrideForm(data, auto_id="id_override_%s")
        form.full_clean()
        return super().refused(error, form)


class Attest(PageAction, ChangeRequestPage):
    """``/change-requests/CR-12/attest/``: a person says how a deployment by hand went."""

    form_class: ClassVar[type[forms.Form] | None] = AttestForm
    form_name = "attest_form"

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """End the deployment by a person's word."""
        self.story()  # 404 before anything else
        return super().post(request, **kwargs)

    def act(self, fields: dict[str, Any]) -> str:
        """Call the action on the last attempt."""
        last = Deployment.objects.filter(change_request_id=self.number).order_by("-id").first()
        if last is None:
            raise WrongMoment("Nothing is being carried out yet, so there is nothing to attest.")
        attest(last.pk, **fields, by=self.caller)
        return "Your word is recorded."
