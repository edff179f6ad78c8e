"""Errors of advisory feeds."""


class FeedError(Exception):
    """A download cannot be used completely. The message is shown to administrators."""
