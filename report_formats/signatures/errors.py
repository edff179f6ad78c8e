"""The exception raised when signature verification fails."""


class SignatureVerificationError(Exception):
    """A signature is invalid or not from a trusted signer. The message is shown to the user."""
