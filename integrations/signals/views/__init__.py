"""Pages for alerts."""
