"""A released value of the setting ``DEPLOYED``."""

from releases.state_history.reader import present_in, spans_in

__all__ = ["present_in", "spans_in"]
