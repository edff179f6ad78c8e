"""Long polls that wait without a thread, and the messages that wake them (docs/adr/0040)."""
