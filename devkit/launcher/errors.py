"""Launcher errors."""


class StartupError(Exception):
    """Gatehouse cannot start on this machine. The message gives the cause and the fix."""
