"""Signer errors."""


class NotSigned(Exception):
    """Base class for errors that prevent signing."""


class Refused(NotSigned):
    """The database does not match the signed log. Sequencing must halt until it is recovered."""


class CannotSign(NotSigned):
    """The signer's keys, state or files are unusable. The database may be intact."""
