"""The base class for audit event types."""

from enum import StrEnum
from string import Formatter
from typing import Self

BUILT_IN_PLACEHOLDERS = frozenset({"actor", "object", "project"})
"""Placeholders that are available in every event description."""


class EventName(StrEnum):
    """Base class for an app's event types: ``NAME = "<app>.<past_tense>", "<description>"``.

    An optional third value names the status style (icon and color) used on timelines.

    The description is a format string that can use ``{actor}``, ``{object}``, ``{project}`` and any
    key of ``data`` or ``private``. A missing key, such as an erased name, is rendered as
    "(erased)".
    """

    sentence: str
    look: str
    words: frozenset[str]

    def __new__(cls, value: str, sentence: str, look: str = "recorded") -> Self:
        """Create a string member with a description template and a timeline style."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.sentence = sentence
        member.look = look
        member.words = frozenset(word for _, word, _, _ in Formatter().parse(sentence) if word)
        return member
