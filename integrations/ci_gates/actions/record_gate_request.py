"""Store an incoming gate request."""

from django.db import transaction
from django.utils import timezone

from catalog.models import User
from catalog.models.project import find_environment
from integrations.ci_gates.base import GateRequestInput
from integrations.ci_gates.callback_tokens import encrypt_callback_token
from integrations.ci_gates.models import GateConnection, GateRequest, find_gate_request
from integrations.ci_gates.registry import get_ci_systems


@transaction.atomic(durable=True)
def record_gate_request(
    connection: GateConnection, gate_input: GateRequestInput, *, by: User | None = None
) -> GateRequest:
    """Store the request until it is decided. A repeated request returns the same row.

    No audit event is recorded until there is a decision.
    """
    environment = find_environment(connection.project, gate_input.environment.lower())
    gate_request = GateRequest(
        connection=connection,
        external_id=gate_input.external_id,
        run=gate_input.run,
        named=gate_input.environment[:255],
        environment=environment if environment and environment.retired_at is None else None,
        commit=gate_input.commit,
        repository=gate_input.repository[:500],
        asked_by=by,
        asked_for=gate_input.change_request,
        # Shown to users as a link, so accept only HTTP URLs.
        link=gate_input.link if gate_input.link.startswith(("https://", "http://")) else "",
        answer=dict(gate_input.callback),
        lent=gate_input.callback_token
        and encrypt_callback_token(gate_input.callback_token, connection, gate_input.external_id),
        needless=gate_input.exempt_reason,
        expires_at=timezone.now() + get_ci_systems()[connection.system].timeout,
    )
    GateRequest.objects.bulk_create([gate_request], ignore_conflicts=True)
    return find_gate_request(connection, gate_input.external_id) or gate_request
