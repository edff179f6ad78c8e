"""The secret store: which project may use which secret, and for which host."""
