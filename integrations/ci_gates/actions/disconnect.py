"""Disconnect a CI system."""

from django.db import transaction
from django.utils import timezone

from audit.recording.record import record
from catalog.errors import NotFound
from catalog.models import User
from catalog.permissions import Permission, require_permission
from integrations.ci_gates.audit_events import GateEvent
from integrations.ci_gates.models import GateConnection, GateState


@transaction.atomic(durable=True)
def disconnect_ci_system(pk: int, *, by: User) -> GateConnection:
    """Disconnect a CI system. Its waiting jobs get no decision and eventually time out.

    Raises:
        NotFound: the connection does not exist or is not visible to ``by``.
        NotPermitted: the user lacks ``manage_project``.
    """
    visible = GateConnection.objects.visible_to(by).filter(pk=pk, ended_at=None)
    rows = GateConnection.objects.select_for_update(of=("self",), no_key=True)
    connection = rows.select_related("project").filter(pk__in=visible).first()
    if connection is None:
        raise NotFound("The connection does not exist, or you do not have permission to view it.")
    require_permission(Permission.MANAGE_PROJECT, by, connection.project)
    now = timezone.now()
    connection.ended_at = now
    connection.save(update_fields=["ended_at"])
    waiting = connection.requests.filter(state=GateState.WAITING)
    waiting.update(
        state=GateState.EXPIRED, answered_at=now, said="The CI system was disconnected.", lent=""
    )
    record(GateEvent.DISCONNECTED, subject=connection, by=by, place=connection.url or "any address")
    return connection
