"""Errors raised by compliance controls."""


class QuestionRefused(Exception):
    """The requested evaluation scope is invalid.

    Attributes:
        sentence: The user-facing message.
        field: The invalid field.
    """

    def __init__(self, sentence: str, *, field: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.field = field


class BrokenCatalogue(Exception):
    """A catalog file does not match the schema or refers to an unknown check."""
