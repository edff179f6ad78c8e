"""Tag private values with their data subjects, whose keys encrypt and erase them."""

from typing import Protocol, Self


class DataSubject(Protocol):
    """A user as identified in the audit log."""

    pseudonym: str

    @property
    def display_name(self) -> str:
        """The user's current display name."""


class PersonalText(str):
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


def personal_text(user: DataSubject, value: str) -> PersonalText:
    return PersonalText(value, user.pseudonym)


def personal_name(user: DataSubject) -> PersonalText:
    """Return the user's current name, tagged as personal data."""
    return personal_text(user, user.display_name)
