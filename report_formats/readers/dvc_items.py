"""Parses the dependency and output entries of a `dvc.lock`."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from common.canonical import MAX_SAFE_INTEGER, Json
from report_formats.errors import EvidenceRejected
from report_formats.facts.dataset_versions import DIGEST_ALGORITHMS, format_dataset_digest
from report_formats.parsing.bounded_read import truncate_line
from report_formats.parsing.strict_yaml import YamlNode

MAX_PATH_LENGTH: Final = 1000
MAX_DIGEST_LENGTH: Final = 200
_MD5: Final = re.compile(r"[0-9a-f]{32}(\.dir)?")
_INTEGER_PATTERN: Final = re.compile(r"[0-9]{1,16}")
_NULL_VALUES: Final = frozenset({"", "null", "~"})
# Fields that identify a version in remote storage, strongest first, with their algorithm names.
_REMOTE_VERSION_FIELDS: Final = (
    ("version_id", "version-id"),
    ("etag", "etag"),
    ("checksum", "checksum"),
)


@dataclass(frozen=True, slots=True)
class LockEntry:
    """A file or directory. `size` (in bytes) and `files` are set if the lock file has them."""

    path: str
    algorithm: str
    digest: str
    size: int | None = None
    files: int | None = None

    def facts(self) -> dict[str, Json]:
        algorithm = DIGEST_ALGORITHMS[self.algorithm]
        fields: dict[str, Json] = {
            "name": self.path,
            "digest": self.digest,
            "algorithm": self.algorithm,
            "strength": algorithm.strength,
            "cryptographic": algorithm.is_cryptographic,
        }
        numbers = {"size": self.size, "files": self.files}
        return fields | {name: number for name, number in numbers.items() if number is not None}


def parse_lock_entry(fields: Mapping[str, YamlNode], label: str) -> LockEntry:
    """Parse an entry. Raise EvidenceRejected if its path or digest is invalid."""
    path = _get_string(fields, "path")
    if not path or len(path) > MAX_PATH_LENGTH:
        raise EvidenceRejected(
            f"{label} has an entry whose path is missing or longer than {MAX_PATH_LENGTH} characters."
        )
    algorithm, value = _find_digest(fields, f"{label}, {truncate_line(path, 80)}")
    return LockEntry(
        path=path,
        algorithm=algorithm if value else "",
        digest=format_dataset_digest(algorithm, value),
        size=_get_int(fields, "size", label),
        files=_get_int(fields, "nfiles", label),
    )


def add_dataset_paths(
    entries: Iterator[Mapping[str, YamlNode]],
) -> Iterator[Mapping[str, YamlNode]]:
    """Yield the entries of `datasets:` with the path `ds://name`, which stages use to refer to them."""
    for entry in entries:
        name = _get_string(entry, "name")
        if not name:
            raise EvidenceRejected("The lock file has a dataset without a name.")
        yield {**entry, "path": f"ds://{name}"}


def require_mapping(fields: YamlNode, name: str, label: str) -> Mapping[str, YamlNode]:
    """Return a nested mapping. Raise EvidenceRejected if the value has another type."""
    value = fields.get(name, {}) if isinstance(fields, Mapping) else None
    if isinstance(value, str) and value in _NULL_VALUES:
        return {}
    if not isinstance(value, Mapping):
        raise EvidenceRejected(f"{label} has an invalid {name} field. Expected a mapping.")
    return value


def iter_mappings(
    fields: Mapping[str, YamlNode], name: str, label: str
) -> Iterator[Mapping[str, YamlNode]]:
    """Yield the mappings in a list field. Raise EvidenceRejected if a value has another type."""
    entries = fields.get(name, [])
    if isinstance(entries, str) and entries in _NULL_VALUES:
        return
    if not isinstance(entries, list):
        raise EvidenceRejected(f"{label} has an invalid {name} field. Expected a list.")
    for entry in entries:
        if not isinstance(entry, Mapping):
            raise EvidenceRejected(f"{label} has an invalid entry in {name}. Expected a mapping.")
        yield entry


def _find_digest(fields: Mapping[str, YamlNode], label: str) -> tuple[str, str]:
    """Return the algorithm and value of the entry's strongest digest, or two empty strings."""
    md5 = _get_string(fields, "md5")
    if md5:
        if not _MD5.fullmatch(md5):
            raise EvidenceRejected(
                f"{label}: {truncate_line(md5, 60)} is not a valid DVC MD5. Expected 32 lowercase "
                "hexadecimal digits, followed by .dir for a directory."
            )
        # DVC before 3.0 omits the `hash` field and normalizes line endings before hashing.
        return ("md5" if _get_string(fields, "hash") == "md5" else "md5-dos2unix"), md5
    commit = _get_string(fields, "rev_lock")
    if commit:
        return "git", truncate_line(commit, MAX_DIGEST_LENGTH)
    for section in (fields, *_iter_remotes(fields)):
        for field, algorithm in _REMOTE_VERSION_FIELDS:
            if value := _get_string(section, field):
                return algorithm, truncate_line(value, MAX_DIGEST_LENGTH)
    return "", ""


def _iter_remotes(fields: Mapping[str, YamlNode]) -> Iterator[Mapping[str, YamlNode]]:
    for name in ("cloud", "meta"):
        section = fields.get(name)
        if isinstance(section, Mapping):
            yield section
            yield from (entry for entry in section.values() if isinstance(entry, Mapping))


def _get_string(fields: Mapping[str, YamlNode], name: str) -> str:
    value = fields.get(name, "")
    return value if isinstance(value, str) and value not in _NULL_VALUES else ""


def _get_int(fields: Mapping[str, YamlNode], name: str, label: str) -> int | None:
    value = _get_string(fields, name)
    if not value:
        return None
    if not _INTEGER_PATTERN.fullmatch(value) or int(value) > MAX_SAFE_INTEGER:
        raise EvidenceRejected(
            f"{label} has the invalid {name} {truncate_line(value, 30)}. Expected an integer."
        )
    return int(value)
