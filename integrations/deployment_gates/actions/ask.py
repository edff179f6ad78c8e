"""A pipeline asks whether it may deploy now."""

from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Final

from django.db import transaction

from audit.record import record
from catalog.errors import InvalidInput, NotFound
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from integrations.deployment_gates.actions.take_question import take_question
from integrations.deployment_gates.audit_events import GateEvent
from integrations.deployment_gates.keeping import decide, evaluate_due_requests, keep, text_of
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.naming import number_in
from integrations.deployment_gates.registry import known_systems
from integrations.deployment_gates.system import Question

_DECISIONS: Final = {True: "approved", False: "rejected", None: "pending"}


@dataclass(frozen=True)
class Answer:
    """What the pipeline reads.

    Attributes:
        decision: ``approved``, ``rejected`` or ``pending``: then it asks again.
        gate_request: id of the stored question.
    """

    decision: str
    summary: str
    change_request: int | None
    gate_request: int


def ask(  # noqa: PLR0913 -- the fields of the API call
    environment: Environment,
    *,
    run: str,
    job: str = "",
    commit: str = "",
    repository: str = "",
    change_request: str = "",
    callback: str = "",
    system: str = "pipeline",
    by: User,
) -> Answer:
    """Check clearance now. The same run may ask again, and every call is checked again.

    Args:
        environment: where it wants to deploy.
        run: what the pipeline calls this run; one approval serves one run.
        job: of it, where several ask.
        commit: that it deploys.
        repository: URL of the repository that the commit belongs to.
        change_request: that it names itself.
        callback: path below the connection's address that is called when there is an answer.
        system: the one whose job waits, where we act there ourselves.
        by: the pipeline's account.

    Raises:
        NotPermitted: ``by`` may not ask for changes to this environment.
        InvalidInput: it names something that is none, or a system that is not connected.
    """
    require(Permission.SUBMIT_CHANGE, by, environment)
    if change_request and number_in(change_request) is None:
        raise InvalidInput.of("change_request", "Name it as CR-12.")
    connection = _connection(environment, system, by=by)
    question = Question(
        external_id=f"{environment.name}/{run}/{job}"[:200],
        environment=environment.name,
        run=run,
        commit=commit,
        repository=repository,
        change_request=number_in(change_request),
        answer={"path": callback, "job": job},
    )
    question = replace(question, external_id=_external_id(connection, question))
    return _answer(take_question(connection, question, by=by))


def ask_again(environment: Environment, gate_request: int, *, by: User) -> Answer:
    """Repeat an earlier ``ask`` of the same account, for systems that can only poll with GET.

    Raises:
        NotPermitted: ``by`` may not submit changes to this environment.
        NotFound: this account made no such gate request here.
    """
    require(Permission.SUBMIT_CHANGE, by, environment)
    own = GateRequest.objects.filter(environment=environment, asked_by=by)
    question = own.filter(pk=gate_request).first()
    if question is None:
        raise NotFound(f"This account has no gate request {gate_request} for {environment.name}.")
    return _answer(question)


@transaction.atomic(durable=True)
def _connection(environment: Environment, name: str, *, by: User) -> GateConnection:
    """Return the project's own; what needs no settings is made when there is none."""
    project, system = locked(environment.project), known_systems()[name]
    found = GateConnection.objects.filter(project=project, system=name, ended_at=None).first()
    if found is None and system.needs:
        raise InvalidInput.of(
            "system", f"{system.title} is not connected to {project.slug}: see its page Gates."
        )
    if found is None:
        found = GateConnection.objects.create(project=project, system=name, created_by=by)
        record(GateEvent.CONNECTED, subject=found, by=by, system=system.title, place="any address")
    return found


def _external_id(connection: GateConnection, question: Question) -> str:
    """Return a separate id if the job asked about another commit or change request before."""
    earlier = connection.requests.filter(external_id=question.external_id).first()
    subject = (question.run, question.commit, question.change_request)
    if earlier is None or (earlier.run, earlier.commit, earlier.asked_for) == subject:
        return question.external_id
    return sha256(repr((question.external_id, subject)).encode()).hexdigest()


def _answer(question: GateRequest) -> Answer:
    if question.state in {GateState.REJECTED, GateState.EXPIRED}:
        return Answer("rejected", question.said, question.change_request_id, question.pk)
    evaluate_due_requests(question)
    with transaction.atomic(durable=True):
        rows = GateRequest.objects.select_for_update(of=("self",))
        related = rows.select_related("connection", "environment", "change_request")
        question = related.get(pk=question.pk)
        match = decide(question)
        is_called = known_systems()[question.connection.system].is_called(question)
        if match.yes is not None and question.state == GateState.WAITING and not is_called:
            keep(question, match, text_of(match))
    number = match.request.number if match.request else None
    return Answer(_DECISIONS[match.yes], text_of(match), number, question.pk)
