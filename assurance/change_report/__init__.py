"""The change report: one row for each deployment, and for each change made outside Gatehouse."""
