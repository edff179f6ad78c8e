"""Errors in transparency log documents."""


class TlogError(ValueError):
    """Base class for transparency log errors."""


class MalformedDocument(TlogError):
    """A document does not follow its format."""


class InvalidSignature(TlogError):
    """A signature by a known key is invalid, or no known key signed."""


class InvalidProof(TlogError):
    """A proof does not match the root hash."""
