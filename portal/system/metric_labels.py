"""Label values of ``gatehouse_part_trouble``.

Alert rules match these values, so they keep their released form when a display name changes.
"""

import re
from typing import Final

# Display name pattern: released label value.
_RELEASED_LABELS: Final = {
    "CI systems, Git providers and ticket systems": "CI systems, forges and tickets",
    "Notifications and webhooks": "Messages and webhooks",
    "Background tasks": "Work for any worker",
    "Deployment tasks": "Changes to carry out",
    "Queued change requests": "Changes in the queue",
    "Audit events awaiting sequencing": "Entries of the audit log to seal",
    "Task queues": "Messages",
    "Evidence": "Reports",
    "Undelivered in the last 24 hours": "Given up in the last day",
    "Email": "E-mail",
    "Streaming to (.+)": r"Copy to \1",
    "CI gate for (.+)": r"Gate of \1",
    r"Ticket system for (subscription \d+)": r"Tickets of \1",
}


def get_metric_label(display_name: str) -> str:
    """Return the label value for a group or component of the status page."""
    for pattern, label in _RELEASED_LABELS.items():
        if match := re.fullmatch(pattern, display_name):
            return match.expand(label)
    return display_name
