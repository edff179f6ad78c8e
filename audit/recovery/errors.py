"""Log recovery errors."""


class CannotRecover(Exception):
    """The recovery failed and nothing was changed."""
