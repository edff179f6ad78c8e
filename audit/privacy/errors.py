"""Errors raised when encrypting or decrypting personal data."""


class WrongPrivacyKey(RuntimeError):
    """A subject key was encrypted with a different PRIVACY_KEY.

    Attributes:
        code: A stable, machine-readable error code.
        message: The human-readable message.
    """

    code = "wrong_privacy_key"

    def __init__(self) -> None:
        self.message = (
            "Personal data was encrypted with a different PRIVACY_KEY. Restart Gatehouse with "
            "the previous key, which you can add after the new one in the same file."
        )
        super().__init__(self.message)
