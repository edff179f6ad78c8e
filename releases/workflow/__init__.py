"""State transitions of change requests, driven by evaluations and approvals."""
