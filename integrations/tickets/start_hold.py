"""The blocker for change requests that a ticket system has not cleared."""

import json
from collections.abc import Iterator, Sequence
from typing import Final

from integrations.tickets.asking import deciding_channels
from releases.start_holds.hold import Reason, StartHold

# Rollbacks and emergency changes never wait. A change without a ticket is blocked.
_FOUND: Final = """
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


def _said(rows: Sequence[str]) -> Iterator[StartHold]:
    """Yield a blocker for each ticket system that has not cleared the change."""
    for row in map(json.loads, rows):
        system = deciding_channels()[row["channel"]].system
        if row["state"]:
            message = f"Waiting for approval in {system}: {row['ticket']} is {row['state']}."
        else:
            message = f"Waiting for approval in {system}, which has not reported a ticket yet."
        error = f" The last request failed: {row['trouble']}" if row["trouble"] else ""
        yield StartHold(name="undecided_ticket", sentence=f"{message}{error}")


UNDECIDED_TICKET: Final = Reason(found=_FOUND, said=_said)
