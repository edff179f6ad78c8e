"""Reading the audit log: pagination, event descriptions and read tracking."""
