"""Full-text search for the audit log. The index is not evidence and can be rebuilt."""
