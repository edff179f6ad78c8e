"""A pipeline asks whether it may deploy now."""

from dataclasses import dataclass

from django.db import transaction

from audit.record import record
from catalog.errors import InvalidInput
from catalog.locking import locked
from catalog.models import Environment, User
from catalog.permissions import Permission, require
from integrations.deployment_gates.actions.take_question import take_question
from integrations.deployment_gates.audit_events import GateEvent
from integrations.deployment_gates.keeping import keep, settled, text_of
from integrations.deployment_gates.matching import MAY_RUN, Match
from integrations.deployment_gates.models import GateConnection, GateRequest, GateState
from integrations.deployment_gates.naming import number_in
from integrations.deployment_gates.registry import known_systems
from integrations.deployment_gates.system import Question
from releases.models import ChangeRequest
from releases.states import ChangeRequestState


@dataclass(frozen=True)
class Answer:
    """What the pipeline reads.

    Attributes:
        decision: ``approved``, ``rejected`` or ``pending``: then it asks again.
    """

    decision: str
    summary: str
    change_request: int | None


def ask(
    environment: Environment,
    *,
    run: str,
    job: str = "",
    commit: str = "",
    change_request: str = "",
    callback: str = "",
    system: str = "pipeline",
    by: User,
) -> Answer:
    """Answer at once; the same run may ask as often as it likes.

    Args:
        environment: where it wants to deploy.
        run: what the pipeline calls this run; one approval serves one run.
        job: of it, where several ask.
        commit: that it deploys.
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
    asked = take_question(
        _connection(environment, system, by=by),
        Question(
            external_id=f"{environment.name}/{run}/{job}"[:200],
            environment=environment.name,
            run=run,
            commit=commit,
            change_request=number_in(change_request),
            answer={"path": callback, "job": job},
        ),
    )
    return _answer(asked.pk)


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


@transaction.atomic(durable=True)
def _answer(pk: int) -> Answer:
    rows = GateRequest.objects.select_for_update(of=("self",))
    asked = rows.select_related("connection", "environment", "change_request").get(pk=pk)
    if asked.state != GateState.WAITING:
        return _once_more(asked)
    standing = settled(asked)
    if standing.yes is None:
        return Answer("pending", text_of(standing), _number(standing))
    if not known_systems()[asked.connection.system].is_called(asked):
        keep(asked, standing, text_of(standing))
    return Answer("approved" if standing.yes else "rejected", text_of(standing), _number(standing))


def _once_more(asked: GateRequest) -> Answer:
    """Repeat an answer. A yes holds as long as nothing else took its place there."""
    request = asked.change_request
    number = request.number if request else None
    if asked.state != GateState.APPROVED or request is None:
        return Answer("rejected", asked.said, number)
    runs = ChangeRequest.objects.running().filter(environment=request.environment_id)
    if request.state in MAY_RUN or (
        request.state == ChangeRequestState.DEPLOYED
        and request.pk in set(runs.values_list("pk", flat=True))
    ):
        return Answer("approved", asked.said, number)
    text = f"{request.label} let this run through, and is over. Ask for a new change request."
    return Answer("rejected", text, number)


def _number(standing: Match) -> int | None:
    return standing.request.number if standing.request else None
