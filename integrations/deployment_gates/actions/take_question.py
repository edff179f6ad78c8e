"""Store an incoming gate request."""

from django.db import transaction
from django.utils import timezone

from catalog.models import User
from integrations.deployment_gates.lent import sealed
from integrations.deployment_gates.models import GateConnection, GateRequest
from integrations.deployment_gates.registry import known_systems
from integrations.deployment_gates.system import Question


@transaction.atomic(durable=True)
def take_question(
    connection: GateConnection, question: Question, *, by: User | None = None
) -> GateRequest:
    """Store the request until it is decided. A repeated request returns the same row.

    No audit event is recorded until there is a decision.
    """
    environments = connection.project.environments.in_use().filter(
        name__now_or_formerly=question.environment.lower()
    )
    gate_request, _ = GateRequest.objects.get_or_create(
        connection=connection,
        external_id=question.external_id,
        defaults={
            "run": question.run,
            "named": question.environment[:255],
            "environment": environments.first(),
            "commit": question.commit,
            "repository": question.repository[:500],
            "asked_by": by,
            "asked_for": question.change_request,
            # Shown to users as a link, so accept only HTTP URLs.
            "link": question.link if question.link.startswith(("https://", "http://")) else "",
            "answer": dict(question.answer),
            "lent": question.lent and sealed(question.lent, connection, question.external_id),
            "needless": question.needless,
            "expires_at": timezone.now() + known_systems()[connection.system].waits_for,
        },
    )
    return gate_request
