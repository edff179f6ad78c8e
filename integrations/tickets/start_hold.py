"""A ticket system that has not let the change begin."""

import json
from collections.abc import Iterator, Sequence
from typing import Final

from integrations.tickets.asking import deciding_channels
from releases.start_holds.hold import Reason, StartHold

# What mends something waits for nobody. Without any word the answer is no.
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


def _said(found: Sequence[str]) -> Iterator[StartHold]:
    """Hold it until that system says otherwise."""
    for row in map(json.loads, found):
        system = deciding_channels()[row["channel"]].system
        if row["state"]:
            why = f"{row['ticket']} is {row['state']} in {system}, and {system} decides when this begins."
        else:
            why = f"{system} decides when this begins, and has said nothing of it yet."
        trouble = f" It does not answer: {row['trouble']}" if row["trouble"] else ""
        yield StartHold(name="undecided_ticket", sentence=f"{why}{trouble}")


UNDECIDED_TICKET: Final = Reason(found=_FOUND, said=_said)
