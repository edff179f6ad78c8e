"""The webhook executor: sends a signed POST to an external system, which reports the result."""
