"""Decide whether a pipeline run may deploy now."""

from dataclasses import dataclass, replace
from hashlib import sha256
from typing import Final

from django.db import transaction
from django.db.models import QuerySet

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import InvalidInput, NotFound, NotPermitted
from catalog.models import Environment, Membership, User
from catalog.permissions import Permission, has_permission, require_permission
from catalog.roles import ON_CALL_ROLE
from common.db.compiled_query import compiled_query
from common.governance import Exemption, governed
from deployments.actions.claim import lock_for_deployment_start
from integrations.ci_gates.actions.record_gate_request import record_gate_request
from integrations.ci_gates.audit_events import GateEvent
from integrations.ci_gates.base import GateRequestInput
from integrations.ci_gates.decisions import (
    decide_gate_request,
    evaluate_due_requests,
    format_gate_message,
)
from integrations.ci_gates.matching import match_gate_request
from integrations.ci_gates.models import GateConnection, GateRequest, GateState, find_gate_request
from integrations.ci_gates.references import parse_change_request_number
from integrations.ci_gates.registry import get_ci_systems
from releases.history.outdated_builds import check_not_outdated
from releases.models import ChangeKind

_DECISIONS: Final = {True: "approved", False: "rejected", None: "pending"}


@dataclass(frozen=True)
class GateDecision:
    """The gate's response to a pipeline.

    Attributes:
        decision: ``approved``, ``rejected``, or ``pending`` if the pipeline should poll again.
        gate_request: the ID of the stored gate request.
    """

    decision: str
    summary: str
    change_request: int | None
    gate_request: int


@governed(Exemption.RESULTS)
def check_gate(  # noqa: PLR0913 -- the fields of the API call
    environment: Environment,
    *,
    run: str,
    job: str = "",
    commit: str = "",
    repository: str = "",
    change_request: str = "",
    callback: str = "",
    system: str = "pipeline",
    no_downgrade: bool = False,
    by: User,
) -> GateDecision:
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
        no_downgrade: raise ``OutdatedBuild`` instead of clearing or awaiting an outdated release.
        by: the pipeline's account.

    Raises:
        NotPermitted: ``by`` may not submit changes to this environment.
        InvalidInput: the change request reference is invalid, or the system is not connected.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    if change_request and parse_change_request_number(change_request) is None:
        raise InvalidInput.for_field("change_request", "Use the format CR-12.")
    _check_on_call_runs_rollback(environment, parse_change_request_number(change_request), by)
    connection = GateConnection.objects.find_for_run(environment.project, system, run)
    connection = connection or _get_or_create_connection(environment, system, run, by=by)
    connection.project = environment.project
    gate_input = GateRequestInput(
        external_id=f"{environment.name}/{run}/{job}"[:200],
        environment=environment.name,
        run=run,
        commit=commit,
        repository=repository,
        change_request=parse_change_request_number(change_request),
        callback={"path": callback, "job": job},
    )
    gate_input = replace(gate_input, external_id=_resolve_external_id(connection, gate_input))
    return _evaluate(record_gate_request(connection, gate_input, by=by), no_downgrade=no_downgrade)


def _check_on_call_runs_rollback(environment: Environment, number: int | None, user: User) -> None:
    """A job reports its own result. On call may run one only to roll back while CI is down."""
    if not user.is_person or has_permission(user, Permission.DEPLOY, environment):
        return
    roles = Membership.objects.active().of_user_in(user, environment)
    others = roles.exclude(role__slug=ON_CALL_ROLE, role__built_in=True)
    if others.filter(role__permissions__contains=[Permission.SUBMIT_CHANGE.codename]).exists():
        return
    if not environment.change_requests.filter(pk=number or 0, kind=ChangeKind.ROLLBACK).exists():
        raise NotPermitted(
            "With the role On call, you can run the deployment job only for a rollback. Start the "
            "pipeline, or ask a developer or release manager."
        )


@governed(Exemption.RESULTS)
def poll_gate(environment: Environment, gate_request: int, *, by: User) -> GateDecision:
    """Repeat an earlier gate check of the same account, for systems that can only poll with GET.

    Raises:
        NotPermitted: ``by`` may not submit changes to this environment.
        NotFound: this account made no such gate request for the environment.
    """
    require_permission(Permission.SUBMIT_CHANGE, by, environment)
    own_requests = GateRequest.objects.filter(environment=environment, asked_by=by)
    stored_request = own_requests.filter(pk=gate_request).first()
    if stored_request is None:
        raise NotFound(f"This account has no gate request {gate_request} for {environment.name}.")
    return _evaluate(stored_request)


@transaction.atomic(durable=True)
def _get_or_create_connection(
    environment: Environment, name: str, run: str, *, by: User
) -> GateConnection:
    """Return the project's connection, creating it if the system needs no configuration."""
    project, system = lock_row(environment.project), get_ci_systems()[name]
    connection = GateConnection.objects.find_for_run(project, name, run)
    if connection is None and system.required_fields:
        raise InvalidInput.for_field(
            "system",
            f"{system.title} is not connected to {project.slug}. Connect it on the project's CI gates page.",
        )
    if connection is None:
        connection = GateConnection.objects.create(project=project, system=name, created_by=by)
        record(
            GateEvent.CONNECTED, subject=connection, by=by, system=system.title, place="any address"
        )
    return connection


def _resolve_external_id(connection: GateConnection, gate_input: GateRequestInput) -> str:
    """Return a separate ID if the job previously asked about another commit or change request."""
    earlier = find_gate_request(connection, gate_input.external_id)
    subject = (gate_input.run, gate_input.commit, gate_input.change_request)
    if earlier is None or (earlier.run, earlier.commit, earlier.asked_for) == subject:
        return gate_input.external_id
    return sha256(repr((gate_input.external_id, subject)).encode()).hexdigest()


def _evaluate(gate_request: GateRequest, *, no_downgrade: bool = False) -> GateDecision:
    if gate_request.state in {GateState.REJECTED, GateState.EXPIRED}:
        return GateDecision(
            "rejected", gate_request.said, gate_request.change_request_id, gate_request.pk
        )
    evaluate_due_requests(gate_request)
    with transaction.atomic(durable=True):
        [gate_request] = _lock_gate_request(gate_request.pk)
        if no_downgrade:
            _check_not_outdated(gate_request)
        uses_callback = get_ci_systems()[gate_request.connection.system].uses_callback(gate_request)
        match = decide_gate_request(gate_request, uses_callback=uses_callback)
    number = match.request.number if match.request else None
    return GateDecision(
        _DECISIONS[match.approved], format_gate_message(match), number, gate_request.pk
    )


def _check_not_outdated(gate_request: GateRequest) -> None:
    matched = match_gate_request(gate_request).request
    request = lock_for_deployment_start(matched.pk) if matched else None
    if request and not request.is_final:
        check_not_outdated(request.release, request.environment)


@compiled_query("connection", "environment", "asked_by")
def _lock_gate_request(pk: int) -> QuerySet[GateRequest]:
    return GateRequest.objects.select_for_update(of=("self",)).filter(pk=pk)
