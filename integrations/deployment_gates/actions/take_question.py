"""Take a question of a CI system."""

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
    """Keep it until it is answered; asked again, it is the same one.

    A question changes nothing that is decided here, so it leaves no event; the answer does.
    """
    here = connection.project.environments.in_use().filter(
        name__now_or_formerly=question.environment.lower()
    )
    found, _ = GateRequest.objects.get_or_create(
        connection=connection,
        external_id=question.external_id,
        defaults={
            "run": question.run,
            "named": question.environment[:255],
            "environment": here.first(),
            "commit": question.commit,
            "repository": question.repository[:500],
            "asked_by": by,
            "asked_for": question.change_request,
            # People follow it: what leads to no page is left out.
            "link": question.link if question.link.startswith(("https://", "http://")) else "",
            "answer": dict(question.answer),
            "lent": question.lent and sealed(question.lent, connection, question.external_id),
            "needless": question.needless,
            "expires_at": timezone.now() + known_systems()[connection.system].waits_for,
        },
    )
    return found
