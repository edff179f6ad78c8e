"""Low-level helpers for change requests: row locks, task queuing, pins, list rows."""
