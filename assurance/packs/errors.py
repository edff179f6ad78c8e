"""Errors raised when requesting, building or downloading a pack."""

from typing import ClassVar


class PackRequestError(Exception):
    """The pack request is invalid.

    Attributes:
        code: A stable, machine-readable error code.
        sentence: The user-facing message.
        field: The invalid field, if any.
    """

    code: ClassVar[str] = "invalid"

    def __init__(self, sentence: str, *, field: str = "") -> None:
        super().__init__(sentence)
        self.sentence = sentence
        self.field = field


class PackPermissionDenied(PackRequestError):
    """The user cannot read the pack's content."""

    code = "not_permitted"


class PackNotReady(PackRequestError):
    """The pack has no file to download."""

    code = "wrong_moment"


class PackBuildError(Exception):
    """The pack cannot be built. The message is shown to the user."""


class CheckpointPending(PackBuildError):
    """No signed checkpoint covers the request yet. A retry may succeed."""
