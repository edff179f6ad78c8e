"""Parses the dependency and output entries of a `dvc.lock`."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from common.canonical import LARGEST_INTEGER, Json
from releases.parsers.bounded_read import clip
from releases.parsers.errors import EvidenceRejected
from releases.parsers.pins import ALGORITHMS, digest_in
from releases.parsers.strict_yaml import Node

LONGEST_PATH: Final = 1000
LONGEST_VALUE: Final = 200
_MD5: Final = re.compile(r"[0-9a-f]{32}(\.dir)?")
_WHOLE: Final = re.compile(r"[0-9]{1,16}")
_NOTHING: Final = frozenset({"", "null", "~"})
# Fields that identify a version in remote storage, strongest first, with their algorithm names.
_OF_REMOTES: Final = (("version_id", "version-id"), ("etag", "etag"), ("checksum", "checksum"))


@dataclass(frozen=True, slots=True)
class Item:
    """A file or directory. `size` (in bytes) and `files` are set if the lock file has them."""

    path: str
    algorithm: str
    digest: str
    size: int | None = None
    files: int | None = None

    def facts(self) -> dict[str, Json]:
        """Return the entry as facts for gates."""
        algorithm = ALGORITHMS[self.algorithm]
        fields: dict[str, Json] = {
            "name": self.path,
            "digest": self.digest,
            "algorithm": self.algorithm,
            "strength": algorithm.strength,
            "cryptographic": algorithm.is_cryptographic,
        }
        numbers = {"size": self.size, "files": self.files}
        return fields | {name: number for name, number in numbers.items() if number is not None}


def item_of(fields: Mapping[str, Node], label: str) -> Item:
    """Parse an entry. Raise EvidenceRejected if its path or digest is invalid."""
    path = _text(fields, "path")
    if not path or len(path) > LONGEST_PATH:
        raise EvidenceRejected(
            f"{label} has an entry whose path is missing or longer than {LONGEST_PATH} characters."
        )
    algorithm, value = _state(fields, f"{label}, {clip(path, 80)}")
    return Item(
        path=path,
        algorithm=algorithm if value else "",
        digest=digest_in(algorithm, value),
        size=_whole(fields, "size", label),
        files=_whole(fields, "nfiles", label),
    )


def names_of(entries: Iterator[Mapping[str, Node]]) -> Iterator[Mapping[str, Node]]:
    """Yield the entries of `datasets:` with the path `ds://name`, which stages use to refer to them."""
    for entry in entries:
        name = _text(entry, "name")
        if not name:
            raise EvidenceRejected("The lock file has a dataset without a name.")
        yield {**entry, "path": f"ds://{name}"}


def members_of(fields: Node, name: str, label: str) -> Mapping[str, Node]:
    """Return a nested mapping. Raise EvidenceRejected if the value has another type."""
    value = fields.get(name, {}) if isinstance(fields, Mapping) else None
    if isinstance(value, str) and value in _NOTHING:
        return {}
    if not isinstance(value, Mapping):
        raise EvidenceRejected(f"{label} has an invalid {name} field. Expected a mapping.")
    return value


def objects_of(fields: Mapping[str, Node], name: str, label: str) -> Iterator[Mapping[str, Node]]:
    """Yield the mappings in a list field. Raise EvidenceRejected if a value has another type."""
    entries = fields.get(name, [])
    if isinstance(entries, str) and entries in _NOTHING:
        return
    if not isinstance(entries, list):
        raise EvidenceRejected(f"{label} has an invalid {name} field. Expected a list.")
    for entry in entries:
        if not isinstance(entry, Mapping):
            raise EvidenceRejected(f"{label} has an invalid entry in {name}. Expected a mapping.")
        yield entry


def _state(fields: Mapping[str, Node], label: str) -> tuple[str, str]:
    """Return the algorithm and value of the entry's strongest digest, or two empty strings."""
    md5 = _text(fields, "md5")
    if md5:
        if not _MD5.fullmatch(md5):
            raise EvidenceRejected(
                f"{label}: {clip(md5, 60)} is not a valid DVC MD5. Expected 32 lowercase "
                "hexadecimal digits, followed by .dir for a directory."
            )
        # DVC before 3.0 omits the `hash` field and normalizes line endings before hashing.
        return ("md5" if _text(fields, "hash") == "md5" else "md5-dos2unix"), md5
    commit = _text(fields, "rev_lock")
    if commit:
        return "git", clip(commit, LONGEST_VALUE)
    for section in (fields, *_remotes(fields)):
        for field, algorithm in _OF_REMOTES:
            if value := _text(section, field):
                return algorithm, clip(value, LONGEST_VALUE)
    return "", ""


def _remotes(fields: Mapping[str, Node]) -> Iterator[Mapping[str, Node]]:
    for name in ("cloud", "meta"):
        section = fields.get(name)
        if isinstance(section, Mapping):
            yield section
            yield from (entry for entry in section.values() if isinstance(entry, Mapping))


def _text(fields: Mapping[str, Node], name: str) -> str:
    value = fields.get(name, "")
    return value if isinstance(value, str) and value not in _NOTHING else ""


def _whole(fields: Mapping[str, Node], name: str, label: str) -> int | None:
    value = _text(fields, name)
    if not value:
        return None
    if not _WHOLE.fullmatch(value) or int(value) > LARGEST_INTEGER:
        raise EvidenceRejected(
            f"{label} has the invalid {name} {clip(value, 30)}. Expected an integer."
        )
    return int(value)
