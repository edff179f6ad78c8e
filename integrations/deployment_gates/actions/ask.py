"""Decide whether a pipeline run may deploy now."""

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
    """The gate's response to a pipeline.

    Attributes:
        decision: ``approved``, ``rejected``, or ``pending`` if the pipeline should poll again.
        gate_request: the ID of the stored gate request.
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
    """Check clearance now. A run may call this repeatedly, and every call is checked again.

    Args:
        environment: the deployment's destination.
        run: the pipeline's ID for this run. An approval can be used by one run only.
        job: the job name, if several jobs of the run call the gate.
        commit: the commit being deployed.
        repository: URL of the repository that the commit belongs to.
        change_request: the change request, if the pipeline knows it.
        callback: a path under the connection's URL that receives the decision.
        system: the CI system, if Gatehouse must resume the job there.
        by: the pipeline's account.

    Raises:
        NotPermitted: ``by`` may not submit changes to this environment.
        InvalidInput: the change request reference is invalid, or the system is not connected.
    """
    require(Permission.SUBMIT_CHANGE, by, environment)
    if change_request and number_in(change_request) is None:
        raise InvalidInput.of("change_request", "Use the format CR-12.")
    connection = _connection(environment, system, by=by)
    gate_input = Question(
        external_id=f"{environment.name}/{run}/{job}"[:200],
        environment=environment.name,
        run=run,
        commit=commit,
        repository=repository,
        change_request=number_in(change_request),
        answer={"path": callback, "job": job},
    )
    gate_input = replace(gate_input, external_id=_external_id(connection, gate_input))
    return _answer(take_question(connection, gate_input, by=by))


def ask_again(environment: Environment, gate_request: int, *, by: User) -> Answer:
    """Repeat an earlier gate check of the same account, for systems that can only poll with GET.

    Raises:
        NotPermitted: ``by`` may not submit changes to this environment.
        NotFound: this account made no such gate request for the environment.
    """
    require(Permission.SUBMIT_CHANGE, by, environment)
    own_requests = GateRequest.objects.filter(environment=environment, asked_by=by)
    stored_request = own_requests.filter(pk=gate_request).first()
    if stored_request is None:
        raise NotFound(f"This account has no gate request {gate_request} for {environment.name}.")
    return _answer(stored_request)


@transaction.atomic(durable=True)
def _connection(environment: Environment, name: str, *, by: User) -> GateConnection:
    """Return the project's connection, creating it if the system needs no configuration."""
    project, system = locked(environment.project), known_systems()[name]
    connection = GateConnection.objects.filter(project=project, system=name, ended_at=None).first()
    if connection is None and system.needs:
        raise InvalidInput.of(
            "system",
            f"{system.title} is not connected to {project.slug}. Connect it on the project's CI gates page.",
        )
    if connection is None:
        connection = GateConnection.objects.create(project=project, system=name, created_by=by)
        record(
            GateEvent.CONNECTED, subject=connection, by=by, system=system.title, place="any address"
        )
    return connection


def _external_id(connection: GateConnection, gate_input: Question) -> str:
    """Return a separate ID if the job previously asked about another commit or change request."""
    earlier = connection.requests.filter(external_id=gate_input.external_id).first()
    subject = (gate_input.run, gate_input.commit, gate_input.change_request)
    if earlier is None or (earlier.run, earlier.commit, earlier.asked_for) == subject:
        return gate_input.external_id
    return sha256(repr((gate_input.external_id, subject)).encode()).hexdigest()


def _answer(gate_request: GateRequest) -> Answer:
    if gate_request.state in {GateState.REJECTED, GateState.EXPIRED}:
        return Answer(
            "rejected", gate_request.said, gate_request.change_request_id, gate_request.pk
        )
    evaluate_due_requests(gate_request)
    with transaction.atomic(durable=True):
        rows = GateRequest.objects.select_for_update(of=("self",))
        related = rows.select_related("connection", "environment", "change_request")
        gate_request = related.get(pk=gate_request.pk)
        match = decide(gate_request)
        uses_callback = known_systems()[gate_request.connection.system].is_called(gate_request)
        if match.yes is not None and gate_request.state == GateState.WAITING and not uses_callback:
            keep(gate_request, match, text_of(match))
    number = match.request.number if match.request else None
    return Answer(_DECISIONS[match.yes], text_of(match), number, gate_request.pk)
