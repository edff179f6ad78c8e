"""Access review actions, one per module."""
