"""Tag private values with their data subjects, whose keys encrypt and erase them."""

from typing import Protocol, Self


class Named(Protocol):
    """A user as identified in the audit log."""

    pseudonym: str

    @property
    def display_name(self) -> str:
        """The user's current display name."""


class Personal(str):
    """A private value about users other than the actor.

    Attributes:
        subjects: The users' pseudonyms. Erasing any one of them erases the value.
    """

    __slots__ = ("subjects",)

    subjects: tuple[str, ...]

    def __new__(cls, value: str, *subjects: str) -> Self:
        """Tag the value with the given pseudonyms."""
        text = super().__new__(cls, value)
        text.subjects = tuple(sorted(set(subjects)))
        return text


def about(user: Named, value: str) -> Personal:
    """Tag a text as the user's personal data."""
    return Personal(value, user.pseudonym)


def name_of(user: Named) -> Personal:
    """Return the user's current name, tagged as personal data."""
    return about(user, user.display_name)
