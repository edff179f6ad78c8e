"""The page on which an approver reviews a train and approves several members at once."""

from collections import defaultdict
from http import HTTPStatus
from typing import Any, NamedTuple

from django.contrib import messages
from django.db.models import Prefetch, prefetch_related_objects
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse

from catalog.accounts.authentication_methods import ReauthenticationRequirement
from catalog.accounts.reauthentication import get_reauthentication_method
from catalog.models import User
from catalog.views.page import FormPage
from catalog.views.suspended_forms import suspend_form
from common.text_lists import join_with_and
from deployments.trains.actions.approve_members import ApprovalResult, approve_members
from deployments.trains.forms import ApproveMembersForm
from deployments.trains.models import TrainMember
from deployments.trains.views.trains import BaseTrainPage
from releases.changes.list_rows import get_approvable_rules, is_listed, summarize_blockers
from releases.errors import ReauthenticationRequired
from releases.evaluation.gate_summary import summarize_gates
from releases.forms.shown_risks import format_shown_findings
from releases.models import ChangeRequest, GateResult, ReleaseItem
from releases.reasons import Effect, Reason
from releases.reasons.reason import list_finding_ids
from releases.reasons.stored import get_reasons, get_unaccepted_risk, render_notices
from releases.states import ChangeRequestState, GateVerdict
from releases.workflow.decisions import describe_decision_error


class ArtifactChange(NamedTuple):
    """An artifact's deployed version and its version in the release."""

    artifact: str
    old: str
    new: str
    is_unchanged: bool


class MemberReview(NamedTuple):
    """A member as its approver sees it. Everything comes from the evaluation that made its statement."""

    member: TrainMember
    changes: list[ArtifactChange]
    gates_summary: str
    gates: list[GateResult]
    """The gates that did not simply pass."""
    can_approve: bool
    note: str
    notices: list[str]
    """The warnings that not every member has, and the restrictions that will delay it."""

    @property
    def risks(self) -> list[Reason]:
        return get_reasons(self.member.change_request, Effect.RISK)

    @property
    def shown_findings(self) -> str:
        return format_shown_findings(list_finding_ids(self.risks))

    @property
    def has_serious_risk(self) -> bool:
        return any(risk.is_serious for risk in self.risks)


class ReviewTrainPage(FormPage, BaseTrainPage):
    """``/release-trains/3/review/``. It does not poll, so the digests stay those that the user read."""

    template_name = "trains/review.html"
    form_class = ApproveMembersForm

    def get_context(self) -> dict[str, Any]:
        overview = self.load_overview()
        items = ReleaseItem.objects.select_related("artifact_version__artifact")
        prefetch_related_objects(
            [member.change_request for member in overview.members],
            "gate_results",
            Prefetch("release__items", items),
        )
        shared = _find_shared_notices([member.change_request for member in overview.members])
        stages = [
            (stage, [_build_review(member, self.caller, shared) for member in stage.members])
            for stage in overview.stages
        ]
        return {
            "train": self.train,
            "overview": overview,
            "stages": stages,
            "shared_notices": shared,
            "approvable_count": sum(row.can_approve for _, rows in stages for row in rows),
            "crumbs": [
                ("Release trains", reverse("deployments:trains")),
                (self.train.name, self.train.get_absolute_url()),
            ],
        }

    def post(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        self.get_success_url()  # Check visibility first.
        return super().post(request, **kwargs)

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Return to the train, or show the page again with the reason for each failed approval."""
        method = get_reauthentication_method(self.request)
        results = approve_members(self.train, **fields, reauthentication=method, by=self.caller)
        approved = [result for result in results if result.approved]
        if approved:
            labels = join_with_and([f"CR-{result.change_request}" for result in approved])
            messages.success(self.request, f"You approved {labels}.")
        if response := self._suspend_remaining(results, fields):
            return response
        errors = [
            f"CR-{result.change_request}: {describe_decision_error(result.error)}"
            for result in results
            if result.error is not None
        ]
        if errors:
            form = ApproveMembersForm(initial={"comment": fields["comment"]})
            return self.render_page(HTTPStatus.CONFLICT, form=form, errors=errors)
        return redirect(self.get_success_url())

    def _suspend_remaining(
        self, results: list[ApprovalResult], fields: dict[str, Any]
    ) -> HttpResponse | None:
        """Re-authenticate if a member requires it, then retry every member that failed."""
        errors = [result.error for result in results]
        required = {e.requirement for e in errors if isinstance(e, ReauthenticationRequired)}
        failed = [result.change_request for result in results if not result.approved]
        digests = [("statement_digests", f"{n} {fields['statement_digests'][n]}") for n in failed]
        risks = [(f"risks_{n}", self.request.POST.get(f"risks_{n}", "")) for n in failed]
        for requirement in (ReauthenticationRequirement.PASSKEY, ReauthenticationRequirement.ANY):
            if requirement in required and (
                response := suspend_form(
                    self.request,
                    requirement,
                    purpose=f"approve {join_with_and([f'CR-{number}' for number in failed])}",
                    fields=[*digests, *risks, ("comment", fields["comment"])],
                )
            ):
                return response
        return None


def _find_shared_notices(requests: list[ChangeRequest]) -> list[str]:
    """Return the warnings that every request has. Repeated on each, they would hide the others."""
    if not requests[1:]:
        return []
    return [
        text
        for text in render_notices(get_reasons(requests[0]))
        if all(text in r.notices for r in requests)
    ]


def _build_review(member: TrainMember, user: User, shared_notices: list[str]) -> MemberReview:
    request = member.change_request
    gates = list(request.gate_results.all())
    notable = [gate for gate in gates if gate.status != GateVerdict.PASS]
    is_awaiting = request.state == ChangeRequestState.AWAITING_APPROVAL
    can_confirm = is_awaiting and is_listed(request.rules, "can_confirm", user)
    can_approve = is_awaiting and user.pk in request.waiting_for and not can_confirm
    if can_confirm:
        note = f"You cannot approve {request.label}. Open it to endorse the work of the others."
    elif can_approve and (reason := get_unaccepted_risk(request)):
        note = reason.message
    elif can_approve:
        rules = " or ".join(get_approvable_rules(request.rules, user))
        note = f"Your approval counts toward {rules}." if rules else ""
    else:
        note = _explain_not_approvable(request, user)
    changes, summary = _compare_versions(request), summarize_gates(gates)
    notices = [text for text in render_notices(get_reasons(request)) if text not in shared_notices]
    notices += request.held_by if request.held_until != request.not_before else []
    return MemberReview(member, changes, summary, notable, can_approve, note, notices)


def _explain_not_approvable(request: ChangeRequest, user: User) -> str:
    for group in ("signed_by", "excluded"):
        for entry in (entry for rule in request.rules for entry in rule[group]):
            if entry["username"] == user.username:
                why = entry.get("why")
                return f"You cannot approve: you {why}." if why else "You approved this request."
    return summarize_blockers(request)


def _compare_versions(request: ChangeRequest) -> list[ArtifactChange]:
    deployed = defaultdict(list)
    for entry in request.running or ():
        deployed[entry["artifact"]].append(entry)
    versions = (item.artifact_version for item in request.release.items.all())
    return [
        ArtifactChange(
            version.artifact.display_name,
            " or ".join(entry["version"] for entry in deployed[version.artifact.name]),
            version.version,
            {entry["digest"] for entry in deployed[version.artifact.name]} == {version.digest},
        )
        for version in versions
    ]
