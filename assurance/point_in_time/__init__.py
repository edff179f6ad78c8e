"""The point-in-time view of an environment: deployed artifacts, approvals and permissions.

It is computed from the audit events up to that time. Other tables only supply immutable details,
such as a release's items or an approval statement, and are checked against the digests in the
events.
"""
