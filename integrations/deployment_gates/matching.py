"""To which change request a question belongs. It is never guessed: two that fit are none."""

from dataclasses import dataclass

from django.db.models import QuerySet

from integrations.deployment_gates.commits import describe_commit_mismatch
from integrations.deployment_gates.models import GateRequest
from releases.models import ChangeRequest
from releases.rows import held_up_by, in_words
from releases.states import BEGUN, FINAL, GRANTED, ChangeRequestState


@dataclass(frozen=True)
class Match:
    """How a question stands.

    Attributes:
        request: the change request that it belongs to, if exactly one fits.
        yes: the answer; None while there is none.
        text: for whoever waits at the CI system.
        needs_clearance: the request is approved and fits the run; the clearance check decides.
        logged: for the audit log, if ``text`` may quote what a user wrote.
    """

    text: str
    request: ChangeRequest | None = None
    yes: bool | None = None
    needs_clearance: bool = False
    logged: str = ""


def standing_of(question: GateRequest) -> Match:
    """Find the change request. This reads stored state only, so it never clears a deployment."""
    if question.needless:
        return Match(question.needless, yes=True)
    if question.environment is None:
        return Match(
            f"Gatehouse knows no environment {question.named} in this project. Name yours alike.",
        )
    fitting = list(_fitting(question)[:5])
    if len(fitting) > 1:
        names = in_words([each.label for each in fitting])
        return Match(f"{names} fit, and Gatehouse does not guess. Let the pipeline name one.")
    if not fitting and question.change_request:
        return _of(question, question.change_request)  # it has ended since
    if not fitting:
        return Match(_nothing_fits(question))
    return _of(question, fitting[0])


def _fitting(question: GateRequest) -> QuerySet[ChangeRequest]:
    related = ChangeRequest.objects.select_related("project", "environment", "release")
    if question.has_claimed and question.change_request_id:
        return related.filter(pk=question.change_request_id)
    here = related.filter(environment=question.environment)
    if question.asked_for:
        return here.filter(pk=question.asked_for)
    if not question.commit:
        return here.none()
    # One that has ended answers nothing new: an approval is used once.
    return (
        here.exclude(state__in=FINAL)
        .filter(release__artifact_versions__commit=question.commit)
        .distinct()
        .order_by("-number")
    )


def _nothing_fits(question: GateRequest) -> str:
    if question.asked_for:
        return f"There is no CR-{question.asked_for} for {question.named}."
    if not question.commit:
        return "The pipeline names neither a change request nor a commit."
    return (
        f"No change request to {question.named} has a release with something built from commit "
        f"{question.commit[:12]}. Register it, seal a release and ask for one."
    )


def _of(question: GateRequest, request: ChangeRequest) -> Match:
    state = ChangeRequestState(request.state)
    if mismatch := describe_commit_mismatch(question, request):
        return Match(mismatch, request, yes=False)
    if _other_run(question, request):
        text = f"{request.label} has let another run through. Ask for a new one."
        return Match(text, request, yes=False)
    if state in (*GRANTED, *BEGUN) or (question.has_claimed and request.deployed_at):
        return Match(f"{request.label} is approved.", request, needs_clearance=True)
    if state in FINAL:
        text = f"{request.label} is {state.label.lower()}. Ask for a new change request."
        return Match(text, request, yes=False)
    waits = held_up_by(request) or f"It is {state.label.lower()}."
    return Match(f"{request.label}: {waits}", request)


def _other_run(question: GateRequest, request: ChangeRequest) -> bool:
    """Return whether its approval was used by another run; the jobs of one run share it."""
    used = GateRequest.objects.filter(change_request=request, has_claimed=True)
    return used.exclude(connection=question.connection_id, run=question.run).exists()
