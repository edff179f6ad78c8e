"""Names that differ only in case, spacing or Unicode form belong to one inventory record."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Final
from unicodedata import normalize

from catalog.errors import InvalidInput
from catalog.models import Artifact

DEPENDENCY_SEPARATOR: Final = "|"
MAX_NAME_LENGTH: Final = 200


def get_record_name(artifact: Artifact) -> str:
    """Return the artifact's display name, or its own name if a record cannot have that one."""
    name = artifact.display_name
    return artifact.name if len(name) > MAX_NAME_LENGTH or DEPENDENCY_SEPARATOR in name else name


def get_name_key(name: str) -> str:
    """Return the text that all spellings of the name share."""
    return " ".join(normalize("NFKC", normalize("NFKC", name).casefold()).split())


class NameIndex:
    """Finds the stored spelling of a name."""

    def __init__(self, stored: Iterable[str], aliases: Mapping[str, str]) -> None:
        """``aliases`` maps the other names of records to their stored names."""
        self._spellings: dict[str, list[str]] = defaultdict(list)
        for name in stored:
            self._spellings[get_name_key(name)].append(name)
        for alias, name in aliases.items():
            self._spellings.setdefault(get_name_key(alias), [name])

    def find(self, name: str) -> list[str]:
        """Return the stored spellings. An unknown name is added, with ordinary spaces."""
        spellings = self._spellings[get_name_key(name)]
        if not spellings:
            spellings.append(" ".join(normalize("NFC", name).split()))
        return [name] if name in spellings else spellings

    def resolve(self, name: str, field_name: str = "name") -> str:
        """Return the one stored spelling.

        Raises:
            InvalidInput: there are several, such as those of two artifacts, and none is exact.
        """
        first, *others = self.find(name)
        if others:
            message = f"{name!r:.80} matches both {first!r} and {others[0]!r}. Use the exact name."
            raise InvalidInput.for_field(field_name, message)
        return first
