"""Log recovery errors."""


class LogRecoveryError(Exception):
    """The recovery failed and nothing was changed."""
