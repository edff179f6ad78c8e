"""The two ways in which a call to a deployment target or a renderer fails."""


class PermanentError(Exception):
    """The target rejected the change, or verification failed. Retrying cannot help."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence


class TransientError(Exception):
    """The target did not respond, or is temporarily unavailable. Retrying may help."""

    def __init__(self, sentence: str) -> None:
        super().__init__(sentence)
        self.sentence = sentence
