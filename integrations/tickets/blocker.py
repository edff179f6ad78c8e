"""The blocker for change requests that a ticket system has not cleared."""

import json
from collections.abc import Iterator, Sequence
from typing import Final

from integrations.tickets.polling import get_ticket_gate_channels
from releases.blockers.base import BlockerSource, StartBlocker
from releases.reasons import Wait
from releases.reasons.params import ReasonParams

# Rollbacks and emergency changes never wait. A change without a ticket is blocked.
_PENDING_TICKETS_SQL: Final = """
SELECT json_build_object(
    'channel', s.channel, 'ticket', t.number, 'state', t.state, 'trouble', d.trouble)::text
FROM notifications_subscription s
LEFT JOIN tickets_decidingsystem d ON d.subscription_id = s.id
LEFT JOIN tickets_ticket t ON t.system_id = d.id AND t.change_request_id = %(change_request)s
WHERE %(kind)s = 'promotion' AND s.ended_at IS NULL AND s.channel LIKE '%%-gate'
    AND (s.project_id IS NULL OR s.project_id = %(project)s)
    AND (s.environment_id IS NULL OR s.environment_id = %(environment)s)
    AND t.lets_begin IS NOT TRUE
"""


def _build_blockers(rows: Sequence[str]) -> Iterator[StartBlocker]:
    """Yield a blocker for each ticket system that has not cleared the change."""
    for row in map(json.loads, rows):
        system = get_ticket_gate_channels()[row["channel"]].system
        template = (
            "Waiting for approval in {system}: {ticket} is {state}."
            if row["state"]
            else "Waiting for approval in {system}, which has not reported a ticket yet."
        ) + (" The last request failed: {error}" if row["trouble"] else "")
        params: ReasonParams = {
            "system": system,
            "ticket": row["ticket"],
            "state": row["state"],
            "error": row["trouble"],
        }
        yield StartBlocker(Wait.UNDECIDED_TICKET(template, **params))


TICKET_APPROVAL_BLOCKER: Final = BlockerSource(
    sql=_PENDING_TICKETS_SQL, build_blockers=_build_blockers
)
