"""Recording audit events: event types, request origin and data subjects."""
