"""Actions for alerts and alert sources."""
