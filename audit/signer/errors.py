"""Signer errors."""


class SignerError(Exception):
    """Base class for errors that prevent signing."""


class LogMismatch(SignerError):
    """The database does not match the signed log. Sequencing must halt until it is recovered."""


class CheckpointSigningError(SignerError):
    """The signer's keys, state or files are unusable. The database may be intact."""
