"""Errors raised by compliance controls."""


class InvalidControlScope(Exception):
    """The requested evaluation scope is invalid.

    Attributes:
        sentence: The user-facing message.
        field: The invalid field.
    """

    def __init__(self, sentence: str, *, field: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.field = field


class InvalidControlCatalog(Exception):
    """A catalog file does not match the schema or refers to an unknown check."""
