#!/usr/bin/env python3
# Generated from audit/verify/src/ by `python -m devkit.build_programs`. Do not edit.
"""Verify files exported from Gatehouse, without Gatehouse, its database or a network.

    gatehouse_verify.py PACK.zip             an evidence pack, or the folder it was unpacked into
    gatehouse_verify.py LOG_DIRECTORY        the published log: checkpoint, tiles, entries
    gatehouse_verify.py RECEIPT.zip          an erasure receipt
    gatehouse_verify.py EVENT.tlog-proof --entry EVENT.json

    --log-key KEY      the log's verifier key (or a file containing it), from a trusted source
    --policy FILE      a tlog-policy: trusted logs, witnesses and the required quorum
    --signers FILE     an allowed_signers file for the manifest of a pack
    --earlier FILE     an earlier checkpoint that the log must be consistent with
    --forms            check that every entry of a full log is canonical JSON

Exit status: 0 verified; 1 a check failed; 2 a check could not run. The result is only as trustworthy
as the keys used. Without --log-key and --signers, the pack's own keys are used and the output lists
this as a limit. --strict treats every limit as a check that could not run.

Requires Python 3.9 or newer and the `cryptography` package. Get this file from a trusted source, not
from the pack being verified. It is a single file so that it is easy to review. Formats: RFC 6962
trees; C2SP signed-note, tlog-checkpoint, tlog-cosignature, tlog-tiles, tlog-proof, tlog-policy; OpenSSH
signatures (PROTOCOL.sshsig); RFC 3161 time stamps; docs/evidence-packs.md for the pack.
"""

from __future__ import annotations

import argparse
import base64
import binascii
import csv
import hashlib
import io
import json
import os
import re
import stat
import struct
import sys
import threading
import zipfile
import zlib
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from typing import IO, Any

# ── errors.py ─────────────────────────────────────────────────────────────────────────────────────
# Exceptions for failed checks and for checks that could not run.


class Refused(Exception):
    """A check failed: the input contradicts itself, its signature or its format."""


class Absent(Exception):
    """A check could not run because a required input is missing."""


# ── crypto.py ─────────────────────────────────────────────────────────────────────────────────────
# The optional ``cryptography`` dependency.

try:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
    from cryptography.hazmat.primitives.serialization import load_pem_public_key
except ImportError:  # signature checks then report that they could not run
    Ed25519PublicKey = InvalidSignature = load_pem_public_key = None  # type: ignore[assignment, misc]


# ── merkle.py ─────────────────────────────────────────────────────────────────────────────────────
# Merkle tree hashes and proofs (RFC 6962), and the tile layout (C2SP tlog-tiles).

HASH = 32
WIDTH = 256
EMPTY_ROOT = hashlib.sha256(b"").digest()


def leaf_hash(entry: bytes) -> bytes:
    """Return ``SHA-256(0x00 || entry)``."""
    return hashlib.sha256(b"\x00" + entry).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return ``SHA-256(0x01 || left || right)``."""
    return hashlib.sha256(b"\x01" + left + right).digest()


def root_of_inclusion(index: int, size: int, leaf: bytes, path: Sequence[bytes]) -> bytes:
    """Compute the root hash from an inclusion proof (RFC 9162, section 2.1.3.2)."""
    if not 0 <= index < size:
        raise Refused(f"A tree of size {size} has no leaf {index}.")
    if any(len(sibling) != HASH for sibling in path):
        raise Refused(f"Each hash in the proof must have {HASH} bytes.")
    position, last, node = index, size - 1, leaf
    for sibling in path:
        if last == 0:
            raise Refused("The proof is too long.")
        if position & 1 or position == last:
            node = node_hash(sibling, node)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            node = node_hash(node, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise Refused("The proof is too short.")
    return node


def root_of_perfect(data: bytes) -> bytes:
    """Return the root over 256 hashes."""
    sha256 = hashlib.sha256
    nodes = [
        sha256(b"\x01" + data[offset : offset + 2 * HASH]).digest()
        for offset in range(0, len(data), 2 * HASH)
    ]
    while len(nodes) > 1:
        pairs = iter(nodes)
        nodes = [sha256(b"\x01" + left + right).digest() for left, right in zip(pairs, pairs)]
    return nodes[0]


def frontier_of(hashes: Iterable[bytes]) -> list[bytes]:
    """Return the roots of the maximal perfect subtrees over up to 255 hashes, left to right."""
    stack: list[bytes] = []
    for size, node in enumerate(hashes):
        bits = size
        while bits & 1:
            node = node_hash(stack.pop(), node)  # noqa: PLW2901 -- moves up the tree
            bits >>= 1
        stack.append(node)
    return stack


def fold(nodes: Sequence[bytes]) -> bytes:
    """Combine perfect subtrees of decreasing size into their root hash."""
    if not nodes:
        return EMPTY_ROOT
    root = nodes[-1]
    for left in reversed(nodes[:-1]):
        root = node_hash(left, root)
    return root


def tile_path(level: int | str, index: int, width: int = WIDTH) -> str:
    """Return a tile's path relative to the log's prefix."""
    groups = [f"{index % 1000:03d}"]
    rest = index // 1000
    while rest:
        groups.insert(0, f"x{rest % 1000:03d}")
        rest //= 1000
    return f"tile/{level}/{'/'.join(groups)}" + ("" if width == WIDTH else f".p/{width}")


def entries_of(bundle: bytes) -> list[bytes]:
    """Return the entries of a bundle."""
    entries, offset, end = [], 0, len(bundle)
    while offset + 2 <= end:
        stop = offset + 2 + (bundle[offset] << 8 | bundle[offset + 1])
        entries.append(bundle[offset + 2 : stop])
        offset = stop
    if offset != end:
        raise Refused("An entry bundle is truncated.")
    return entries


# ── parsing.py ────────────────────────────────────────────────────────────────────────────────────
# Strict parsers for base64, numbers and JSON.

LARGEST_INTEGER = 2**53 - 1
_NUMBER = re.compile(r"0|[1-9][0-9]{0,18}")


def of_base64(text: str) -> bytes:
    """Decode canonical Base64."""
    try:
        data = base64.b64decode(text.encode("ascii"), validate=True)
    except (binascii.Error, UnicodeEncodeError) as error:
        raise Refused(f"{text!r:.80} is not valid Base64.") from error
    if base64.b64encode(data).decode() != text:
        raise Refused(f"{text!r:.80} is not canonical Base64.")
    return data


def number_of(text: str) -> int:
    """Parse a decimal number without leading zeros."""
    if not _NUMBER.fullmatch(text):
        raise Refused(f"{text!r:.40} is not a decimal number without leading zeros.")
    return int(text)


def _refuse_float(text: str) -> Any:
    raise Refused(f"Entries must not contain the non-integer number {text:.40}.")


def _exact_int(text: str) -> int:
    number = int(text) if len(text) < 18 else LARGEST_INTEGER + 1
    if abs(number) > LARGEST_INTEGER:
        raise Refused(
            f"The number {text:.40} is outside the range that JSON parsers handle exactly."
        )
    return number


def _no_double(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    if len(result) != len(pairs):
        raise Refused("A JSON object has a duplicate key.")
    return result


def json_of(raw: bytes) -> Any:
    """Parse JSON, rejecting duplicate keys."""
    try:
        return json.loads(raw.decode(), object_pairs_hook=_no_double)
    except (ValueError, RecursionError) as error:
        raise Refused(f"Invalid JSON: {error!r:.120}.") from error


# ── notes.py ──────────────────────────────────────────────────────────────────────────────────────
# Verifier keys, signed notes and checkpoints (C2SP signed-note, tlog-checkpoint).

ED25519, COSIGNATURE, ML_DSA_COSIGNATURE = 0x01, 0x04, 0x06
_KEY_SIZE = {ED25519: 32, COSIGNATURE: 32, ML_DSA_COSIGNATURE: 1312}


@dataclass(frozen=True)
class Key:
    """A verifier key: ``name+hash+base64(type || key)``."""

    name: str
    type: int
    public: bytes

    @property
    def id(self) -> bytes:
        """The four bytes that identify the key in signature lines."""
        text = self.name.encode() + b"\n" + bytes([self.type]) + self.public
        return hashlib.sha256(text).digest()[:4]

    @classmethod
    def of(cls, text: str) -> Key:
        """Parse a verifier key."""
        parts = text.strip().split("+", 2)
        if len(parts) != 3 or not parts[0]:
            raise Refused(f"{text!r:.80} is not a valid verifier key.")
        data = of_base64(parts[2])
        if not data or _KEY_SIZE.get(data[0]) != len(data) - 1:
            raise Refused(f"The verifier key {parts[0]:.80} has an unsupported type.")
        key = cls(parts[0], data[0], data[1:])
        if key.id.hex() != parts[1]:
            raise Refused(f"The hash in the verifier key {parts[0]:.80} does not match the key.")
        return key

    def __str__(self) -> str:
        return f"{self.name}+{self.id.hex()}"

    def verify(self, text: str, payload: bytes) -> int | None:
        """Verify a signature on a note and return its time if it is a cosignature."""
        time = None
        if self.type != ED25519:
            if len(payload) < 8:
                raise Refused(f"The cosignature of {self} is truncated.")
            time, payload = int.from_bytes(payload[:8], "big"), payload[8:]
        _verify_signature(self, payload, _message(self, text, time or 0))
        return time


def _message(key: Key, text: str, time: int) -> bytes:
    if key.type == ED25519:
        return text.encode()
    if key.type == COSIGNATURE:
        return f"cosignature/v1\ntime {time}\n{text}".encode()
    checkpoint = Checkpoint.of_text(text)
    return b"".join(
        (
            b"subtree/v1\n\x00",
            _short(key.name),
            struct.pack(">Q", time),
            _short(checkpoint.origin),
            struct.pack(">QQ", 0, checkpoint.size),
            checkpoint.root,
        )
    )


def _short(text: str) -> bytes:
    data = text.encode()
    if len(data) > 255:
        raise Refused(f"The name {text:.40}… is longer than 255 bytes.")
    return bytes([len(data)]) + data


def _verify_signature(key: Key, signature: bytes, message: bytes) -> None:
    if Ed25519PublicKey is None:
        raise Absent(
            "Verifying signatures requires the `cryptography` package. Run: pip install cryptography"
        )
    try:
        if key.type == ML_DSA_COSIGNATURE:
            _ml_dsa_key(key.public).verify(signature, message)
        else:
            Ed25519PublicKey.from_public_bytes(key.public).verify(signature, message)
    except InvalidSignature:
        raise Refused(f"The signature of {key} does not match the text.") from None


def _ml_dsa_key(public: bytes) -> Any:
    try:
        from cryptography.hazmat.primitives.asymmetric import mldsa  # noqa: PLC0415 -- newer releases
    except ImportError:
        raise Absent("ML-DSA-44 signatures need a newer release of `cryptography`.") from None
    return mldsa.MLDSA44PublicKey.from_public_bytes(public)


@dataclass(frozen=True)
class Note:
    """A signed note: its text, and (name, key id, payload) of each signature line."""

    text: str
    signatures: tuple[tuple[str, bytes, bytes], ...]

    @classmethod
    def of(cls, raw: bytes) -> Note:
        """Parse a signed note without verifying it."""
        try:
            decoded = raw.decode()
        except UnicodeDecodeError:
            raise Refused("A signed note must be UTF-8 text.") from None
        if re.search(r"[\x00-\x09\x0b-\x1f]", decoded):
            raise Refused("A signed note must not contain control characters other than newlines.")
        text, separator, signature_block = decoded.rpartition("\n\n")
        if not separator or not signature_block.endswith("\n"):
            raise Refused("A signed note must consist of text, an empty line and signature lines.")
        lines = signature_block[:-1].split("\n")
        if len(lines) > 100:
            raise Refused("A note must not have more than 100 signatures.")
        return cls(text + "\n", tuple(cls._line(line) for line in lines))

    @staticmethod
    def _line(line: str) -> tuple[str, bytes, bytes]:
        match = re.fullmatch(r"\u2014 ([^\s+]+) (\S+)", line)
        if match is None:
            raise Refused(f"{line!r:.80} is not a valid signature line.")
        data = of_base64(match[2])
        if len(data) <= 4:
            raise Refused(f"The signature of {match[1]:.80} is empty.")
        return match[1], data[:4], data[4:]

    def signed_by(self, keys: Iterable[Key]) -> list[tuple[Key, int | None]]:
        """Return the given keys that signed the note. Raises if one of their signatures is invalid."""
        return [
            (key, key.verify(self.text, payload))
            for name, key_id, payload in self.signatures
            for key in keys
            if (name, key_id) == (key.name, key.id)
        ]


@dataclass(frozen=True)
class Checkpoint:
    """A log's name, the size of its tree, and its root."""

    origin: str
    size: int
    root: bytes

    @classmethod
    def of_text(cls, text: str) -> Checkpoint:
        """Parse a checkpoint."""
        lines = text.split("\n")
        if len(lines) < 4 or lines[-1] or not lines[0]:
            raise Refused(
                "A checkpoint must have at least three lines, each ending with a newline."
            )
        checkpoint = cls(lines[0], number_of(lines[1]), of_base64(lines[2]))
        if len(checkpoint.root) != HASH or (checkpoint.size == 0 and checkpoint.root != EMPTY_ROOT):
            raise Refused("The checkpoint's root hash is invalid.")
        return checkpoint


# ── report.py ─────────────────────────────────────────────────────────────────────────────────────
# Verification findings and the exit status.

VERIFIED, WRONG, NOT_CHECKED = 0, 1, 2

SAID_PER_CHECK = 10


@dataclass
class Report:
    """Collects findings: passed, failed and skipped checks, and limits."""

    findings: list[tuple[str, str, str]] = field(default_factory=list)
    _said: Counter[str] = field(default_factory=Counter)

    def ok(self, check: str, message: str) -> None:
        """Record a passed check."""
        self.findings.append(("ok", check, message))

    def wrong(self, check: str, message: str) -> None:
        """Record a failure. After the first ten per check, failures are only counted."""
        self._said[check] += 1
        if self._said[check] <= SAID_PER_CHECK:
            self.findings.append(("wrong", check, message))

    def unchecked(self, check: str, message: str) -> None:
        """Record that a check could not run."""
        self.findings.append(("unchecked", check, message))

    def limit(self, check: str, message: str) -> None:
        """Record something that a passing result does not prove."""
        self.findings.append(("limit", check, message))

    def is_wrong(self, check: str) -> bool:
        """Return whether a check has failed."""
        return self._said[check] > 0

    def all_findings(self) -> list[tuple[str, str, str]]:
        """Return the findings, followed by the number of omitted failures per check."""
        summaries = [
            ("wrong", check, f"… and {count - SAID_PER_CHECK} more of this kind.")
            for check, count in self._said.items()
            if count > SAID_PER_CHECK
        ]
        return self.findings + summaries

    def status(self, *, strict: bool) -> int:
        """Return the exit status."""
        kinds = {kind for kind, _, _ in self.findings}
        if "wrong" in kinds:
            return WRONG
        if "unchecked" in kinds or not kinds or (strict and "limit" in kinds):
            return NOT_CHECKED
        return VERIFIED


class Check:
    """Converts a check's exceptions to findings, so that malicious input cannot abort the run."""

    def __init__(self, report: Report, name: str) -> None:
        self._report, self._name = report, name

    def __enter__(self) -> None:
        """Start the check."""

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> bool:
        """Record any exception as a finding."""
        if isinstance(error, Absent):
            self._report.unchecked(self._name, str(error))
        elif isinstance(error, Refused):
            self._report.wrong(self._name, str(error))
        elif isinstance(error, (OSError, MemoryError)):
            self._report.unchecked(self._name, f"Cannot read the input: {error!r}.")
        elif isinstance(error, Exception):
            # Any parser error or unexpected document structure.
            self._report.wrong(self._name, f"The input is malformed: {error!r:.200}.")
        else:
            return False
        return True


# ── entries.py ────────────────────────────────────────────────────────────────────────────────────
# Parsing audit log entries and checking their canonical form.

_TAIL = re.compile(
    rb'"id":"([0-9a-f-]{36})","s":"((?:[^"\\]|\\.){1,2000})","seq":([1-9][0-9]{0,18}),"v":1\}'
)
_HEAD = re.compile(
    rb'\{"at":"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}\.[0-9]{6}Z","body":\{'
)
_MEMBERS = {"at", "body", "db", "id", "s", "seq", "v"}
_ENTRIES = json.JSONDecoder(
    parse_float=_refuse_float, parse_int=_exact_int, parse_constant=_refuse_float
)
_CANONICAL = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def entry_of(raw: bytes) -> dict[str, Any]:
    """Parse an entry and check that it is canonical, and therefore unambiguous."""
    try:
        entry = _ENTRIES.decode(raw.decode())
        canonical = _CANONICAL.encode(entry)
    except (ValueError, RecursionError) as error:
        raise Refused(f"An entry is not valid JSON: {error!r:.120}.") from error
    if not isinstance(entry, dict) or entry.keys() != _MEMBERS or entry["v"] != 1:
        raise Refused("An entry has missing or unexpected fields.")
    if canonical.encode("utf-8", "surrogatepass") != raw:
        raise Refused(f"The entry {entry['id']!r:.40} is not canonical JSON (RFC 8785).")
    if not isinstance(entry["body"], dict) or not isinstance(entry["seq"], int):
        raise Refused(f"The entry {entry['id']!r:.40} has no body.")
    return entry


def _require_form(number: int, entry: bytes) -> None:
    try:
        entry_of(entry)
    except Refused as error:
        raise Refused(f"Entry {number}: {error}") from None


def _tail_of(entry: bytes) -> re.Match[bytes] | None:
    """Match the fields at an entry's end. Quotes in strings are escaped, so the last ID is the entry's."""
    start = entry.rfind(b'"id":"')
    return None if start < 0 else _TAIL.fullmatch(entry, start)


# ── limits.py ─────────────────────────────────────────────────────────────────────────────────────
# Limits on the size and the file names of untrusted input.

SMALL = 16 * 1024 * 1024
"""The largest amount of data that is read into memory at once."""

MOST_FILES = 5_000_000
MOST_BYTES = 64 * 1024**3
MOST_INFLATED = 250
"""Packs contain text, so a higher compression ratio indicates a ZIP bomb."""

_NAME = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._-]{0,199}(?:/[A-Za-z0-9_][A-Za-z0-9._-]{0,199}){0,12}")


# ── sources.py ────────────────────────────────────────────────────────────────────────────────────
# Reading files from an untrusted folder or ZIP archive.


class Folder:
    """The files in a directory. Rejects links and devices and opens nothing outside it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._sizes: dict[str, int] = {}
        for base, folders, files in os.walk(path, followlinks=False):
            for name in [*folders, *files]:
                full_path = os.path.join(base, name)  # noqa: PTH118 -- faster for millions of files
                self._note(full_path, os.lstat(full_path))

    def _note(self, full_path: str, file_stat: os.stat_result) -> None:
        if stat.S_ISDIR(file_stat.st_mode):
            return
        name = os.path.relpath(full_path, self.path).replace(os.sep, "/")
        if not stat.S_ISREG(file_stat.st_mode):
            raise Refused(f"{name!r:.120} is a link or device instead of a regular file.")
        if len(self._sizes) >= MOST_FILES:
            raise Refused(f"There are more than {MOST_FILES} files.")
        self._sizes[name] = file_stat.st_size

    def names(self) -> Iterable[str]:
        """Return the paths of all files."""
        return self._sizes.keys()

    def has(self, name: str) -> bool:
        """Return whether there is such a file."""
        return name in self._sizes

    def size(self, name: str) -> int:
        """Return a file's size in bytes."""
        return self._sizes[name]

    def open(self, name: str) -> IO[bytes]:
        """Open a file for reading."""
        if name not in self._sizes:
            raise Absent(f"{name} is missing.")
        full_path = os.path.join(self.path, *name.split("/"))  # noqa: PTH118 -- a string compared as it is
        return os.fdopen(os.open(full_path, os.O_RDONLY | getattr(os, "O_NOFOLLOW", 0)), "rb")

    def close(self) -> None:
        """Do nothing. A folder has no open resources."""


class Zip:
    """The members of a ZIP archive. Unsafe archives are rejected before anything is extracted."""

    def __init__(self, path: str) -> None:
        self.path = path
        try:
            self._zip = zipfile.ZipFile(path)
        except (zipfile.BadZipFile, ValueError, EOFError, NotImplementedError) as error:
            raise Refused(f"Cannot read the ZIP archive: {error}.") from error
        self._members: dict[str, zipfile.ZipInfo] = {}
        try:
            self._refuse_bombs(Path(path).stat().st_size)
            for member in self._zip.infolist():
                self._take(member)
        except Refused:
            self._zip.close()
            raise

    def _refuse_bombs(self, archive_size: int) -> None:
        members = self._zip.infolist()
        if len(members) > MOST_FILES:
            raise Refused(f"The ZIP has more than {MOST_FILES} members.")
        packed = sum(member.compress_size for member in members)
        unpacked = sum(member.file_size for member in members)
        if packed > archive_size:
            raise Refused("The members of the ZIP overlap.")
        if unpacked > MOST_BYTES or unpacked > MOST_INFLATED * archive_size + SMALL:
            raise Refused(
                f"The ZIP of {archive_size} bytes would expand to {unpacked} bytes. It looks like "
                "a ZIP bomb and was not opened."
            )

    def _take(self, member: zipfile.ZipInfo) -> None:
        name = member.orig_filename
        if name != member.filename or not _NAME.fullmatch(name):
            raise Refused(f"The ZIP has a member with the invalid name {name!r:.120}.")
        if name in self._members:
            raise Refused(f"The ZIP has two members with the name {name}.")
        if member.flag_bits & 1 or member.compress_type not in {0, 8}:
            raise Refused(f"{name} is encrypted or uses an unsupported compression method.")
        kind = stat.S_IFMT(member.external_attr >> 16)
        if kind not in {0, stat.S_IFREG}:
            raise Refused(f"{name} is a link or device instead of a regular file.")
        self._members[name] = member

    def names(self) -> Iterable[str]:
        """Return the paths of all members."""
        return self._members.keys()

    def has(self, name: str) -> bool:
        """Return whether there is such a member."""
        return name in self._members

    def size(self, name: str) -> int:
        """Return a member's declared uncompressed size. Reading stops at that size."""
        return self._members[name].file_size

    def open(self, name: str) -> IO[bytes]:
        """Open a member for reading."""
        if name not in self._members:
            raise Absent(f"{name} is missing.")
        return _Unpacking(self._zip, self._members[name])  # type: ignore[return-value]  # the part of a stream that is used

    def close(self) -> None:
        """Close the archive."""
        self._zip.close()


class _Unpacking(io.RawIOBase):
    """Reads a ZIP member and reports corruption as a failed check."""

    def __init__(self, archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> None:
        super().__init__()
        self._name = member.filename
        self._inner = self._refusing(lambda: archive.open(member))

    def _refusing(self, operation: Callable[[], Any]) -> Any:
        try:
            return operation()
        except (
            zipfile.BadZipFile,
            zlib.error,
            EOFError,
            NotImplementedError,
            RuntimeError,
        ) as error:
            raise Refused(f"{self._name} cannot be unpacked: {error}.") from error

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._refusing(lambda: self._inner.read(len(buffer)))
        buffer[: len(data)] = data
        return len(data)

    def read(self, size: int = -1) -> bytes:
        return self._refusing(lambda: self._inner.read(size))  # type: ignore[no-any-return]  # the part of a stream that is used

    def close(self) -> None:
        if not self.closed and hasattr(self, "_inner"):
            self._inner.close()
        super().close()


Source = Any
"""A Folder or a Zip."""


_opened: dict[tuple[str, int], Source] = {}


def source_at(path: str) -> Source:
    """Open a folder or ZIP archive, once per process because file positions cannot be shared."""
    key = (path, os.getpid())
    if key not in _opened:
        _opened[key] = Folder(path) if Path(path).is_dir() else Zip(path)
    return _opened[key]


def close_sources() -> None:
    """Close all open sources."""
    for source in _opened.values():
        source.close()
    _opened.clear()


def read(source: Source, name: str, limit: int = SMALL) -> bytes:
    """Return a file's contents.

    Raises:
        MissingInput: The file does not exist.
        CheckFailed: The file exceeds the size limit.
    """
    with closing(source.open(name)) as stream:
        data: bytes = stream.read(limit + 1)
    if len(data) > limit:
        raise Refused(f"{name} is larger than {limit} bytes.")
    return data


def hashes_of(path: str, names: list[str]) -> list[tuple[str, str]]:
    """Return each file's SHA-256 hash, or an error message if it is unreadable."""
    source = source_at(path)
    hashes = []
    for name in names:
        digest = hashlib.sha256()
        try:
            with closing(source.open(name)) as stream:
                for chunk in iter(partial(stream.read, 1 << 20), b""):
                    digest.update(chunk)
            hashes.append((name, digest.hexdigest()))
        except (Refused, Absent, OSError) as error:
            hashes.append((name, f"cannot read the file ({error})"))
    return hashes


# ── tiles.py ──────────────────────────────────────────────────────────────────────────────────────
# Reading tiles and checking them against their entries.

_OF_THE_LOG, _REFUSALS = b"audit-log/1", b'"type":"audit.refusals_settled"'


@dataclass(frozen=True)
class Tiles:
    """The tiles of a tree, under a prefix in a folder or ZIP archive."""

    path: str
    prefix: str
    size: int

    def width(self, level: int, index: int) -> int:
        """Return how many hashes a tile has in this tree."""
        return min(WIDTH, (self.size >> 8 * level) - index * WIDTH)

    def count(self, level: int) -> int:
        """Return how many tiles a level has, the partial one included."""
        return -(-(self.size >> 8 * level) // WIDTH)

    def get(self, level: int, index: int) -> bytes | None:
        """Return a tile's hashes, or None if it is missing. Accepts a wider tile."""
        expected_size = self.width(level, index) * HASH
        data = self._first(str(level), index, self.width(level, index), WIDTH * HASH)
        if data is None:
            return None
        if len(data) % HASH or len(data) < expected_size:
            raise Refused(f"{tile_path(level, index)} has {len(data)} bytes, not {expected_size}.")
        return data[:expected_size]

    def bundle(self, index: int) -> list[bytes] | None:
        """Return a bundle's entries, or None if it is missing."""
        width = self.width(0, index)
        data = self._first("entries", index, width, WIDTH * 65537)
        if data is None:
            return None
        entries = entries_of(data)
        if not width <= len(entries) <= WIDTH:
            raise Refused(f"{tile_path('entries', index)} has {len(entries)} entries, not {width}.")
        return entries[:width]

    def _first(self, level: str, index: int, width: int, limit: int) -> bytes | None:
        source = source_at(self.path)
        for candidate in dict.fromkeys((width, WIDTH)):
            name = self.prefix + tile_path(level, index, candidate)
            if source.has(name):
                return read(source, name, limit)
        return None


@dataclass(frozen=True)
class Gap:
    """Missing sequence numbers in a stream."""

    stream: bytes
    last: int
    seq: int
    number: int

    def __str__(self) -> str:
        name = self.stream.decode("utf-8", "replace")
        return f"Entry {self.number}: the stream {name} jumps from event {self.last} to {self.seq}."

    def is_explained(self, refused: dict[bytes, list[int]]) -> bool:
        """Return whether the log records every missing number as a rejected entry."""
        rejected_numbers = refused.get(self.stream, [])
        between = bisect_left(rejected_numbers, self.seq) - bisect_right(
            rejected_numbers, self.last
        )
        return self.seq > self.last and between == self.seq - self.last - 1


@dataclass
class Part:
    """A worker's results for a range of level-0 tiles and their bundles."""

    first: int
    roots: list[bytes | None] = field(default_factory=list)
    entries: int = 0
    tiles: int = 0
    problems: list[str] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)
    refused: list[tuple[bytes, int]] = field(default_factory=list)
    streams: dict[bytes, tuple[int, int]] = field(default_factory=dict)
    submitted: list[tuple[int, bytes]] = field(default_factory=list)
    active: set[bytes] = field(default_factory=set)


@dataclass(frozen=True)
class Wanted:
    """The checks that a worker runs in addition to hashing.

    Attributes:
        entries: Require the entry bundles.
        forms: Check that each entry is canonical, which takes about four times as long.
        period: Collect the change requests with an event in this period, if given.
    """

    entries: bool
    forms: bool = False
    period: tuple[bytes, bytes] | None = None


def look_at_part(tiles: Tiles, options: Wanted, span: tuple[int, int]) -> Part:
    """Check a range of level-0 tiles against their bundles and look for gaps in streams."""
    result = Part(span[0])
    for index in range(*span):
        try:
            result.roots.append(_look_at_tile(tiles, index, result, options))
        except Refused as error:
            result.roots.append(None)
            result.problems.append(str(error))
    return result


def _look_at_tile(tiles: Tiles, index: int, result: Part, options: Wanted) -> bytes | None:
    hashes = tiles.get(0, index)
    result.tiles += hashes is not None
    if options.entries:
        entries = tiles.bundle(index)
        if entries is None:
            raise Refused(f"The bundle {tile_path('entries', index)} is missing.")
        sha256 = hashlib.sha256
        computed = b"".join([sha256(b"\x00" + entry).digest() for entry in entries])
        if hashes is not None and hashes != computed:
            raise Refused(_first_difference(index, hashes, computed))
        hashes = computed
        result.entries += len(entries)
        _follow_streams(index * WIDTH, entries, result, options)
    if hashes is None or len(hashes) < WIDTH * HASH:
        return None
    return root_of_perfect(hashes)


def _first_difference(index: int, hashes: bytes, computed: bytes) -> str:
    at = next(n for n in range(WIDTH) if hashes[n * HASH :][:HASH] != computed[n * HASH :][:HASH])
    return f"Entry {index * WIDTH + at} does not match its hash in {tile_path(0, index)}."


def _follow_streams(first: int, entries: list[bytes], result: Part, options: Wanted) -> None:
    """Check that each stream is numbered consecutively in log order."""
    streams = result.streams
    for number, entry in enumerate(entries, first):
        tail = _tail_of(entry)
        if tail is None or not _HEAD.match(entry):
            result.problems.append(f"Entry {number} has an invalid envelope.")
            continue
        stream, seq = tail[2], int(tail[3])
        # An escaped stream name could be a non-canonical spelling of another name.
        if options.forms or b"\\" in stream:
            _require_form(number, entry)
        first_seq, last = streams.get(stream, (seq, seq - 1))
        if seq != last + 1:
            result.gaps.append(Gap(stream, last, seq, number))
        streams[stream] = (first_seq, seq)
        if stream == _OF_THE_LOG and _REFUSALS in entry:
            result.refused += _refused_in(entry)
        if options.period and stream.startswith(b"change-request/"):
            _collect_change(result, options.period, number, entry, tail)


def _collect_change(
    result: Part, period: tuple[bytes, bytes], number: int, entry: bytes, tail: re.Match[bytes]
) -> None:
    """Collect the change requests and note which had an event in the period."""
    since, until = period
    if since <= entry[7:34] < until:
        result.active.add(tail[2])
    # Use the sequence number, because the type could be spelled in a way that evades a search.
    if tail[3] == b"1":
        result.submitted.append((number, entry))


def _refused_in(entry: bytes) -> list[tuple[bytes, int]]:
    """Return the streams and sequence numbers of the rejected entries that an entry lists."""
    body = entry_of(entry)["body"]
    data = body.get("data")
    if body.get("type") != "audit.refusals_settled" or not isinstance(data, dict):
        return []
    refused = data.get("refused")
    # A forged event can have any structure. Invalid items explain nothing and are ignored.
    return [
        (item[0].encode(), item[1])
        for item in (refused if isinstance(refused, list) else [])
        if isinstance(item, list)
        and len(item) == 2
        and isinstance(item[0], str)
        and type(item[1]) is int
    ]


# ── workers.py ────────────────────────────────────────────────────────────────────────────────────
# A process pool with bounded read-ahead.


class Workers:
    """Runs tasks in a process pool, or in this process if a pool is unavailable or not needed."""

    def __init__(self, jobs: int) -> None:
        self._jobs = jobs
        self._pool: Any = None
        self._ended = False

    def map(self, function: Callable[[Any], Any], tasks: Iterable[Any]) -> Iterator[Any]:
        """Yield results in task order, reading only a few tasks ahead."""
        if self._jobs > 1 and self._pool is None:
            with suppress(OSError, ImportError, ValueError):
                self._pool = get_context().Pool(self._jobs)
        if self._pool is None:
            yield from map(function, tasks)
            return
        ahead = threading.Semaphore(4 * self._jobs)
        for result in self._pool.imap(function, self._held_back(tasks, ahead)):
            ahead.release()
            yield result

    def _held_back(self, tasks: Iterable[Any], ahead: threading.Semaphore) -> Iterator[Any]:
        for task in tasks:
            while not ahead.acquire(timeout=0.1):
                if self._ended:
                    return
            yield task

    def close(self) -> None:
        """Terminate the worker processes."""
        self._ended = True
        if self._pool is not None:
            self._pool.terminate()
            self._pool.join()


# ── tree.py ───────────────────────────────────────────────────────────────────────────────────────
# Rebuilding the Merkle tree from its tiles.


@dataclass
class Tree:
    """A tree recomputed from its tiles."""

    tiles: Tiles
    root: bytes
    tiles_seen: int
    entries: int
    streams: dict[bytes, int]
    submitted: list[tuple[int, bytes]]
    active: set[bytes]
    explained: int = 0

    def root_at(self, size: int) -> bytes:
        """Return the root that the tree had at a smaller size, from the verified tiles."""
        nodes: list[bytes] = []
        for level in reversed(range(8)):
            width = (size >> 8 * level) % WIDTH
            if width:
                data = self.tiles.get(level, size >> 8 * (level + 1))
                if data is None:
                    raise Absent(f"The tiles needed for size {size} are missing.")
                nodes += frontier_of(
                    data[offset : offset + HASH] for offset in range(0, width * HASH, HASH)
                )
        return fold(nodes)


def rebuild(
    report: Report, check: str, workers: Workers, tiles: Tiles, options: Wanted, *, whole: bool
) -> Tree:
    """Recompute the root from the tiles. If ``whole`` is true, all level-0 tiles are required."""
    step = 64
    spans = [
        (offset, min(offset + step, tiles.count(0))) for offset in range(0, tiles.count(0), step)
    ]
    tree = Tree(tiles, EMPTY_ROOT, 0, 0, {}, [], set())
    below: list[bytes | None] = []
    gaps: list[Gap] = []
    refused: dict[bytes, set[int]] = defaultdict(set)
    for part in workers.map(partial(look_at_part, tiles, options), spans):
        below += part.roots
        tree.tiles_seen += part.tiles
        tree.entries += part.entries
        tree.submitted += part.submitted
        tree.active |= part.active
        gaps += part.gaps + _join_streams(tree.streams, part)
        for stream, seq in part.refused:
            refused[stream].add(seq)
        for problem in part.problems:
            report.wrong(check, problem)
    tree.explained = _judge_gaps(report, check, gaps, refused)
    if whole and tree.tiles_seen < tiles.count(0):
        missing = tiles.count(0) - tree.tiles_seen
        report.wrong(check, f"{missing} of {tiles.count(0)} tiles of level 0 are missing.")
    tree.root = fold(_edges(tiles, below))
    return tree


def _judge_gaps(report: Report, check: str, gaps: list[Gap], refused: dict[bytes, set[int]]) -> int:
    """Report unexplained gaps and return the number of explained ones."""
    rejected_numbers = {stream: sorted(numbers) for stream, numbers in refused.items()}
    explained = []
    for gap in gaps:
        if gap.is_explained(rejected_numbers):
            explained.append(gap)
        else:
            report.wrong(check, str(gap))
    if explained:
        report.limit(
            check,
            f"Stream gaps that the log explains: {len(explained)}. The missing entries were "
            f"rejected and reviewed (audit.refusals_settled). {explained[0]}",
        )
    return len(explained)


def _join_streams(streams: dict[bytes, int], part: Part) -> list[Gap]:
    gaps = []
    for stream, (first, last) in part.streams.items():
        before = streams.get(stream, 0)
        if first != before + 1:
            gaps.append(Gap(stream, before, first, part.first * WIDTH))
        streams[stream] = last
    return gaps


def _edges(tiles: Tiles, below: list[bytes | None]) -> list[bytes]:
    """Check every level against the one below it; return the perfect subtrees, largest first."""
    parts: list[list[bytes]] = [_edge(tiles, 0)]
    level = 1
    while tiles.size >> 8 * level:
        above: list[bytes | None] = []
        for index in range(tiles.count(level)):
            hashes = _hashes_above(tiles, level, index, below)
            full = len(hashes) == WIDTH
            above.append(root_of_perfect(b"".join(hashes)) if full else None)
        parts.append(_edge(tiles, level))
        below, level = above, level + 1
    return [node for part in reversed(parts) for node in part]


def _hashes_above(tiles: Tiles, level: int, index: int, below: list[bytes | None]) -> list[bytes]:
    data = tiles.get(level, index)
    if data is None:
        raise Refused(f"The tile {tile_path(level, index)} is missing.")
    hashes = [data[offset : offset + HASH] for offset in range(0, len(data), HASH)]
    for number, node in enumerate(hashes, index * WIDTH):
        computed = below[number] if number < len(below) else None
        if computed is not None and computed != node:
            raise Refused(
                f"{tile_path(level - 1, number)} does not match its hash in {tile_path(level, index)}."
            )
    return hashes


def _edge(tiles: Tiles, level: int) -> list[bytes]:
    width = (tiles.size >> 8 * level) % WIDTH
    if not width:
        return []
    data = tiles.get(level, tiles.size >> 8 * (level + 1))
    if data is None:
        raise Refused(f"The partial tile of level {level} is missing.")
    return frontier_of(data[offset : offset + HASH] for offset in range(0, len(data), HASH))


# ── witness_policy.py ─────────────────────────────────────────────────────────────────────────────
# Witness policies (C2SP tlog-policy).


@dataclass
class Policy:
    """A tlog-policy: the keys of logs and witnesses, and the required quorum."""

    logs: list[Key] = field(default_factory=list)
    witnesses: dict[str, Key] = field(default_factory=dict)
    groups: dict[str, tuple[int, tuple[str, ...]]] = field(default_factory=dict)
    quorum: str = ""

    @classmethod
    def of(cls, raw: bytes) -> Policy:
        """Parse a policy file."""
        policy = cls()
        for number, line in enumerate(raw.decode("utf-8", "surrogateescape").split("\n"), 1):
            tokens = line.split()
            if not tokens or tokens[0].startswith("#"):
                continue
            try:
                policy._take(*tokens)
            except (KeyError, TypeError, ValueError) as error:
                raise Refused(f"Line {number} of the policy is invalid: {line!r:.60}.") from error
        if not policy.quorum:
            raise Refused("The policy has no quorum line.")
        return policy

    def _take(self, directive: str, *rest: str) -> None:
        if directive == "log" and rest:
            self.logs.append(self._another(Key.of(rest[0]), self.logs))
        elif directive == "witness" and len(rest) > 1:
            self._new(rest[0])
            self.witnesses[rest[0]] = self._another(Key.of(rest[1]), self.witnesses.values())
        elif directive == "group" and len(rest) > 2:
            self._new(rest[0])
            self._group(rest[0], rest[1], rest[2:])
        elif directive == "quorum" and len(rest) == 1 and not self.quorum:
            if rest[0] != "none" and not self._known(rest[0]):
                raise ValueError(rest[0])
            self.quorum = rest[0]
        else:
            raise ValueError(directive)

    def _group(self, name: str, threshold: str, members: tuple[str, ...]) -> None:
        needed = {"any": 1, "all": len(members)}.get(threshold) or number_of(threshold)
        taken = [member for _, others in self.groups.values() for member in others]
        if not 1 <= needed <= len(members) or not all(map(self._known, members)):
            raise ValueError(name)
        if len({*taken, *members}) != len(taken) + len(members):
            raise Refused(f"A member of the policy's group {name:.80} is listed more than once.")
        self.groups[name] = (needed, members)

    @staticmethod
    def _another(key: Key, others: Iterable[Key]) -> Key:
        """Return the key if it is unique. One key under two names would count twice."""
        if any(key.public == other.public for other in others):
            raise Refused(f"The policy lists the key of {key.name:.80} twice.")
        return key

    def _known(self, name: str) -> bool:
        return name in self.witnesses or name in self.groups

    def _new(self, name: str) -> None:
        if name == "none" or self._known(name):
            raise ValueError(name)

    def is_met_by(self, keys: Iterable[Key], name: str = "") -> bool:
        """Return whether cosignatures by these keys meet the quorum."""
        cosigners, name = list(keys), name or self.quorum
        if name == "none":
            return True
        if name in self.witnesses:
            return self.witnesses[name] in cosigners
        # Groups refer only to earlier names, so the recursion terminates.
        needed, members = self.groups[name]
        return sum(self.is_met_by(cosigners, member) for member in members) >= needed


# ── checkpoints.py ────────────────────────────────────────────────────────────────────────────────
# Checking checkpoint signatures, witnesses and consistency.


@dataclass
class Trust:
    """Trust roots supplied by the user. Missing ones are taken from the input being verified.

    Attributes:
        forms: Check that every entry of a full log is canonical, not only listed and sampled ones.
    """

    log_keys: list[Key] = field(default_factory=list)
    policy: Policy | None = None
    signers: bytes | None = None
    earlier: bytes | None = None
    forms: bool = False


def check_checkpoint(
    report: Report, raw: bytes, keys: list[Key], policy: Policy | None, *, pinned: bool
) -> Checkpoint:
    """Verify a checkpoint's signatures and, given a policy, its cosignatures."""
    note = Note.of(raw)
    checkpoint = Checkpoint.of_text(note.text)
    witnesses = list(policy.witnesses.values()) if policy else []
    signed = note.signed_by([*keys, *witnesses])
    logs = [key for key, _ in signed if key in keys]
    if not logs:
        names = ", ".join(map(str, keys)) or "none was given"
        raise Refused(f"The checkpoint is not signed by a trusted key ({names}).")
    # A cosigning key has its own name, and its signature already covers the log's origin.
    for key in logs:
        if key.type == ED25519 and key.name != checkpoint.origin:
            raise Refused(
                f"The checkpoint belongs to the log {checkpoint.origin} but is signed by {key}."
            )
    summary = f"{checkpoint.origin} had {checkpoint.size} entries with the root hash {checkpoint.root.hex()}"
    report.ok("checkpoint", f"{summary}; signed by {', '.join(map(str, logs))}.")
    if not pinned:
        report.limit(
            "checkpoint",
            "The log's key was taken from the input. Compare it with the operator's published "
            f"key, or pass that key with --log-key. The key is {logs[0]}.",
        )
    _check_witnesses(report, policy, [(key, time) for key, time in signed if key in witnesses])
    return checkpoint


def _check_witnesses(
    report: Report, policy: Policy | None, cosigned: list[tuple[Key, int | None]]
) -> None:
    cosigned = [(key, time) for key, time in cosigned if time is not None]
    names = ", ".join(f"{key.name} at {time}" for key, time in cosigned)
    if policy is None or policy.quorum == "none":
        cosigned_text = f" Cosigned by {names}." if names else ""
        report.limit(
            "witnesses",
            "No policy requires witnesses, so there is no independent proof of the log's "
            f"contents or age.{cosigned_text}",
        )
    elif policy.is_met_by([key for key, _ in cosigned]):
        report.ok(
            "witnesses", f"The witness quorum {policy.quorum} cosigned this checkpoint: {names}."
        )
    else:
        raise Refused(
            f"The witness quorum {policy.quorum} is not met. Cosigned by {names or 'no witness'}."
        )


def check_earlier(
    report: Report, raw: bytes, keys: list[Key], current: Checkpoint, tree: Tree, *, whole: bool
) -> None:
    """Check that the tree extends an earlier checkpoint. A pack may predate that checkpoint."""
    note = Note.of(raw)
    earlier = Checkpoint.of_text(note.text)
    if not note.signed_by(keys):
        raise Refused("The earlier checkpoint is not signed by a trusted key.")
    if earlier.origin != current.origin:
        raise Refused(f"The earlier checkpoint belongs to a different log, {earlier.origin}.")
    if earlier.size > current.size:
        if whole:
            raise Refused(f"The log shrank from {earlier.size} to {current.size} entries.")
        raise Absent(
            f"Your checkpoint ({earlier.size} entries) is newer than the pack ({current.size} "
            "entries). To check consistency, verify a copy of the log and pass the pack's "
            "log/checkpoint with --earlier."
        )
    if tree.root_at(earlier.size) != earlier.root:
        raise Refused(
            f"The first {earlier.size} entries do not match the earlier checkpoint. The log was "
            "rewritten or forked."
        )
    report.ok(
        "earlier checkpoint",
        f"The log is consistent with the earlier checkpoint of {earlier.size} entries.",
    )


# ── log.py ────────────────────────────────────────────────────────────────────────────────────────
# Verifying a published log directory or a single inclusion proof.


def verify_log(report: Report, path: str, trust: Trust, workers: Workers) -> None:
    """Verify a published log's entries, tiles and signed root, and any earlier checkpoint."""
    source = source_at(path)
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    pinned = bool(keys)
    if not keys and source.has("log.vkey"):
        keys = [Key.of(line) for line in read(source, "log.vkey").decode().split("\n") if line]
    if not keys:
        raise Absent("Pass the log's verifier key with --log-key.")
    checkpoint = check_checkpoint(
        report, read(source, "checkpoint"), keys, trust.policy, pinned=pinned
    )
    tiles = Tiles(path, "", checkpoint.size)
    options = Wanted(entries=True, forms=trust.forms)
    tree = rebuild(report, "tiles", workers, tiles, options, whole=True)
    if tree.root != checkpoint.root:
        raise Refused(
            f"The tiles have the root hash {tree.root.hex()}, which is not the signed root."
        )
    if not report.is_wrong("tiles"):
        exception = ", except for those that the log explains" if tree.explained else ""
        report.ok(
            "tiles",
            f"{tree.entries} entries in {tree.tiles_seen} tiles match the signed root; "
            f"{len(tree.streams)} streams are numbered from 1 without gaps{exception}.",
        )
        say_of_forms(report, forms=trust.forms)
    if trust.earlier is None:
        report.limit(
            "earlier checkpoint",
            "Pass an earlier checkpoint with --earlier to verify that the log was not rewritten.",
        )
        return
    with Check(report, "earlier checkpoint"):
        check_earlier(report, trust.earlier, keys, checkpoint, tree, whole=True)


def say_of_forms(report: Report, *, forms: bool) -> None:
    """Report whether the entries were checked for canonical form."""
    if forms:
        report.ok("entries", "Every entry is canonical JSON (RFC 8785).")
    else:
        report.limit(
            "entries",
            "The log's entries were not all checked for canonical form. Pass --forms to check "
            "them, which takes about four times as long.",
        )


def verify_proof(report: Report, path: str, entry: str | None, trust: Trust) -> None:
    """Verify an inclusion proof and its entry."""
    if entry is None:
        raise Absent("Pass the entry file with --entry EVENT.json.")
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    if not keys:
        raise Absent("Pass the log's verifier key with --log-key.")
    index, nodes, raw = proof_of(_small_file(path))
    checkpoint = check_checkpoint(report, raw, keys, trust.policy, pinned=True)
    data = _small_file(entry)
    if root_of_inclusion(index, checkpoint.size, leaf_hash(data), nodes) != checkpoint.root:
        raise Refused(
            f"{entry} is not entry {index} of this log. The proof does not match the root hash."
        )
    report.ok("proof", f"The {len(data)} bytes are entry {index} of {checkpoint.origin}.")
    parsed = entry_of(data)
    report.ok(
        "entry",
        f"The entry records {parsed['body'].get('type')} in {parsed['s']} at {parsed['at']}.",
    )


def proof_of(raw: bytes) -> tuple[int, list[bytes], bytes]:
    """Return the index, the path and the checkpoint of a ``.tlog-proof``."""
    head, separator, checkpoint = raw.partition(b"\n\n")
    lines = head.decode("ascii", "replace").split("\n")
    if not separator or lines.pop(0) != "c2sp.org/tlog-proof@v1":
        raise Refused("The file is not a proof. Its first line must be c2sp.org/tlog-proof@v1.")
    if lines and lines[0].startswith("extra "):
        lines.pop(0)
    if not lines or not lines[0].startswith("index ") or len(lines) > 64:
        raise Refused("The proof has no index, or its path is too long.")
    index = number_of(lines.pop(0)[len("index ") :])
    return index, [of_base64(line) for line in lines], checkpoint


def _small_file(path: str) -> bytes:
    with Path(path).open("rb") as stream:
        data = stream.read(SMALL + 1)
    if len(data) > SMALL:
        raise Refused(f"{path} is larger than {SMALL} bytes.")
    return data


# ── rows.py ───────────────────────────────────────────────────────────────────────────────────────
# CSV rows of an evidence pack, and the values that audit log entries imply for them.

_GUARDED = re.compile("'+(?:[ \u00a0\t\r\n]*[=+\\-@\uff1d\uff0b\uff0d\uff20]|[\t\r\n])")

_SIGNATURE = {
    "approval": "data.approval",
    "change_request": "object.label",
    "person": "actor.id",
    "roles": "data.roles",
    "statement_digest": "data.statement_digest",
    "given_at": "@at",
    "leaf_hash": "@leaf",
}
ROWS: dict[Any, tuple[str, dict[str, str]]] = {
    "releases.sealed": (
        "releases",
        {
            "project release": "object.label",
            "project": "project",
            "content_digest": "data.content_digest",
            "sealed_by": "actor.id",
            "sealed_at": "@at",
            "items": "#data.digests",
        },
    ),
    "catalog.artifact_version_registered": (
        "artifact_versions",
        {
            "project": "project",
            "artifact version": "object.label",
            "kind": "data.kind",
            "digest": "data.digest",
            "uri": "data.uri",
            "repository": "data.repository",
            "commit": "data.commit",
            "build_url": "data.build_url",
            "registered_by": "actor.id",
            "registered_at": "@at",
        },
    ),
    "releases.evidence_added": (
        "evidence",
        {
            "evidence": "object.id",
            "project": "project",
            "kind": "data.kind",
            "sha256": "data.sha256",
            "size": "data.size",
            "outcome": "data.evidence_outcome",
            "summary": "data.summary",
            "about": "@s",
            "parser_version": "data.parser",
            "added_by": "actor.id",
            "added_at": "@at",
        },
    ),
    "releases.approved": (
        "approvals",
        {**_SIGNATURE, "decision": "=approved", "meaning": "=approval"},
    ),
    "releases.rejected": (
        "approvals",
        {**_SIGNATURE, "decision": "=rejected", "meaning": "=rejection"},
    ),
    "deployments.started": (
        "deployments",
        {"deployment": "object.id", "project": "project", "started_at": "@at"},
    ),
    "releases.access_review_signed": (
        "access_reviews",
        {
            "access_review": "object.id",
            "project": "project",
            "owner": "actor.id",
            "state": "=signed",
            "signed_at": "@at",
            "digest": "data.digest",
            "kept": "data.kept",
            "revoked": "data.revoked",
            "combinations": "data.combinations",
        },
    ),
    "models_registry.found": (
        "model_findings",
        {
            "finding": "data.finding",
            "project": "project",
            "model_version": "data.version",
            "environment": "data.environment",
            "kind": "data.kind",
            "sentence": "data.what",
            "found_at": "@at",
        },
    ),
    "catalog.membership_given": (
        "memberships",
        {
            "membership": "data.membership",
            "project": "project",
            "member": "?data.account",
            "role": "data.role",
            "given_by": "actor.id",
            "given_at": "@at",
            "expires_at": "data.expires_at",
        },
    ),
}
"""Maps an event type to its population file and each column's path in the entry.

Prefixes: ``@`` is an envelope field, ``#`` a list's length, ``=`` a constant and ``?`` optional. A
key with two names stands for two cells joined by a space.
"""

ROW_OF_FAILURE = {
    "at": "@at",
    "type": "type",
    "outcome": "outcome",
    "actor": "actor.id",
    "project": "project",
    "stream": "@s",
    "number": "@seq",
    "why": "data.why",
}
"""The columns for failed or denied events of any type."""

COLUMNS = {
    "failed_or_denied": tuple(ROW_OF_FAILURE),
    **{name: tuple(columns) for name, columns in ROWS.values()},
}
"""The columns of each population file that derive from an entry, in addition to ``leaf_index``."""

_APART = "\x1f"
_ANY = "\x00"
"""Matches any cell. Used when an entry has an unexpected structure."""
_BAD = frozenset({"failure", "denied", "error"})


def rows_of_entry(index: int, leaf: bytes, entry: dict[str, Any]) -> Iterator[tuple[str, str, str]]:
    """Yield the population file, row key and expected cells of each row that an entry implies."""
    body = entry["body"]
    envelope = {"at": entry["at"], "s": entry["s"], "seq": entry["seq"], "leaf": leaf.hex()}
    name, paths = ROWS.get(body.get("type"), ("", {}))
    if name:
        key = _cell(envelope, body, "data.membership") if name == "memberships" else entry["id"]
        yield name, key, _cells(index, envelope, body, paths)
    if body.get("outcome") in _BAD:
        yield "failed_or_denied", entry["id"], _cells(index, envelope, body, ROW_OF_FAILURE)


def _cells(index: int, envelope: dict[str, Any], body: Any, paths: dict[str, str]) -> str:
    return _APART.join([str(index), *(_cell(envelope, body, path) for path in paths.values())])


def _cell(envelope: dict[str, Any], body: Any, path: str) -> str:
    """Return the value at a path, formatted as a CSV cell."""
    if path[0] == "=":
        return path[1:]
    if path[0] == "@":
        return str(envelope[path[1:]])
    value = body
    for key in path.lstrip("#?").split("."):
        if not isinstance(value, dict):
            return _ANY
        value = value.get(key)
    if isinstance(value, list):
        return str(len(value)) if path[0] == "#" else " ".join(map(str, value))
    if value is None:
        return _ANY if path[0] == "?" else ""
    return str(value) if type(value) in (str, int) else _ANY


_CLOCKS = timedelta(minutes=5)
"""Rows use the application's clock, while entries use the database's."""


def is_same(column: str, cell: str, expected: str) -> bool:
    """Return whether a cell matches the expected value."""
    if expected in (cell, _ANY):
        return True
    if not column.endswith("_at") or not cell or not expected:
        return False
    with suppress(ValueError):
        return abs(_time_of(cell) - _time_of(expected)) <= _CLOCKS
    return False


def _time_of(text: str) -> datetime:
    return datetime.strptime(text[:19], "%Y-%m-%dT%H:%M:%S")  # noqa: DTZ007 -- both are UTC


def rows_of(source: Source, name: str) -> Iterator[dict[str, str]]:
    """Yield the rows of a CSV file (RFC 4180), removing the formula injection guard."""
    stream = io.BufferedReader(source.open(name))
    with io.TextIOWrapper(stream, encoding="utf-8", newline="") as text:
        rows = csv.reader(text, strict=True)
        header = next(rows, None)
        if not header or len(set(header)) != len(header):
            raise Refused(f"{name} has no header or has a duplicate column.")
        for row in rows:
            if len(row) != len(header):
                raise Refused(f"{name} has a row of {len(row)} cells, not {len(header)}.")
            cells = (cell[1:] if _GUARDED.match(cell) else cell for cell in row)
            yield dict(zip(header, cells))


# ── rules.py ──────────────────────────────────────────────────────────────────────────────────────
# Compliance rules, and the event types and change request states that they depend on.

RULES_MET, RULES_NOT_MET, BEGAN = (
    "releases.all_rules_met",
    "releases.checking",
    "deployments.started",
)
EMERGENCY, REVIEWED = "emergency", "releases.reviewed"
RULES = {
    "approval before deployment": "Every deployment carried out a change request whose approval rules were "
    "all met",
    "separation of duties": "Nobody signed a change that they asked for, or a release that they sealed",
    "emergency changes": "Emergency changes were reviewed afterwards",
}
"""The rules for every change request, matching Gatehouse's built-in controls."""

OPEN = frozenset(
    {"submitted", "checking", "blocked", "awaiting_approval", "approved", "scheduled", "queued"}
)
"""States of a change request before deployment starts."""
OVER = frozenset(
    {
        *("deployed", "failed", "errored", "aborted_by_freeze", "rolled_back"),
        *("rejected", "expired", "withdrawn", "superseded"),
    }
)
"""States in which a change request's approvals and deployments are final."""


# ── events.py ─────────────────────────────────────────────────────────────────────────────────────
# Reading audit events from ``events.jsonl``.

_LINE_END = re.compile(rb',"index":(0|[1-9][0-9]{0,18}),"leaf_hash":"([0-9a-f]{64})"\}')
_READ_WHOLE = frozenset(
    {
        "catalog.artifact_version_registered",
        "catalog.environment_changed",
        "catalog.environment_created",
        "deployments.errored",
        "deployments.failed",
        BEGAN,
        "deployments.succeeded",
        RULES_MET,
        "releases.approvals_voided",
        "releases.approved",
        "releases.blocked",
        "releases.awaiting_approval",
        RULES_NOT_MET,
        "releases.deployed",
        "releases.deploying",
        "releases.policy_activated",
        "releases.rejected",
        REVIEWED,
        "releases.sealed",
        "releases.submitted",
    }
)
"""The event types needed to replay a change request's history."""


@dataclass(frozen=True)
class Event:
    """The relevant parts of an entry. ``body`` is set only for events that are replayed."""

    index: int
    leaf: bytes
    uid: str
    at: str
    stream: str
    seq: int
    type: str
    body: dict[str, Any] | None
    step: tuple[Any, Any]
    rows: tuple[tuple[str, str, str], ...] = ()
    """The CSV rows that the entry implies, by population file."""
    flaw: str = ""
    """Why the entry differs from the recorded one. If set, its contents are ignored."""

    @classmethod
    def of_flawed(cls, line: bytes, flaw: str) -> Event:
        """Return a placeholder for a modified entry, so that it causes no follow-up errors."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        tail = _TAIL.search(line, 0, at) if end else None
        if end is None or tail is None:
            raise Refused(flaw)
        uid, stream = tail[1].decode(), json.loads(b'"' + tail[2] + b'"')
        return cls(
            int(end[1]), b"", uid, "", stream, int(tail[3]), "", None, (None, None), flaw=flaw
        )

    @classmethod
    def of_line(cls, line: bytes) -> Event:
        """Parse a line of events.jsonl: ``{"entry":…,"index":…,"leaf_hash":…}``."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        if end is None or not line.startswith(b'{"entry":'):
            raise Refused(f"Invalid line in events.jsonl: {line[:60]!r}…")
        raw = line[9:at]
        leaf = leaf_hash(raw)
        if leaf.hex().encode() != end[2]:
            raise Refused(f"Entry {end[1].decode()} does not match its leaf hash.")
        return cls.of_entry(int(end[1]), leaf, entry_of(raw))

    @classmethod
    def of_entry(cls, index: int, leaf: bytes, entry: dict[str, Any]) -> Event:
        """Extract the relevant parts of an entry."""
        body, data = entry["body"], entry["body"].get("data") or {}
        kind = body.get("type")
        return cls(
            index,
            leaf,
            entry["id"],
            entry["at"],
            entry["s"],
            entry["seq"],
            kind,
            body if kind in _READ_WHOLE else None,
            (data.get("before"), data.get("after")),
            tuple(rows_of_entry(index, leaf, entry)),
        )


def events_of_block(block: bytes) -> list[Event] | str:
    """Parse a block of lines. Return an error message if a line's index is unreadable."""
    try:
        return [_event_of(line) for line in block.split(b"\n") if line]
    except Refused as error:
        return str(error)


def _event_of(line: bytes) -> Event:
    try:
        return Event.of_line(line)
    except Refused as error:
        return Event.of_flawed(line, str(error))
    except (AttributeError, TypeError, KeyError, RecursionError) as error:
        return Event.of_flawed(line, f"An entry has an invalid structure: {error!r:.120}.")


def blocks_of(stream: IO[bytes]) -> Iterator[bytes]:
    """Yield a file in blocks of complete lines."""
    rest = b""
    while True:
        data = stream.read(1 << 20)
        if not data:
            break
        block, separator, rest = (rest + data).rpartition(b"\n")
        if separator:
            yield block
        elif len(rest) > 1 << 21:
            raise Refused("A line exceeds the maximum entry size.")
    if rest:
        raise Refused("The last line is truncated.")


# ── history.py ────────────────────────────────────────────────────────────────────────────────────
# Replaying the history of each change request from its audit events.

_REQUIRED = re.compile(r"([0-9]+) of [a-z0-9]")
"""Matches the counts in "1 of engineering, 2 of security"."""


def _yes(condition: object) -> str:
    return "Y" if condition else "N"


@dataclass
class Change:
    """A change request as reconstructed from its entries."""

    number: int
    index: int
    at: str
    body: dict[str, Any]
    active: bool = False
    events: int = 0
    last: int = 0
    state: Any = None
    granted: bool = False
    reviewed: bool = False
    statement: Any = None
    required: int | None = None
    met_at: str = ""
    began_at: str = ""
    deployed_at: str = ""
    approvals: dict[Any, tuple[Any, Any, str]] = field(default_factory=dict)
    """The valid approvals as (approver, approval statement, time)."""
    signed: dict[Any, tuple[str, str]] = field(default_factory=dict)
    counted: set[Any] = field(default_factory=set)
    deployments: dict[Any, bool] = field(default_factory=dict)
    endings: dict[Any, tuple[str, str]] = field(default_factory=dict)

    @property
    def requester(self) -> Any:
        """The requester's pseudonym."""
        return self.body["actor"]["id"]

    @property
    def is_over(self) -> bool:
        """Whether approvals and deployments are final. A rollback or review may still follow."""
        return self.state in OVER and self.deployments.keys() <= self.endings.keys()

    @property
    def data(self) -> dict[str, Any]:
        """The data of the submission event."""
        data: dict[str, Any] = self.body.get("data") or {}
        return data

    def is_void(self, approval: str) -> bool:
        """Return whether an approval, identified by its ID in the CSV file, was invalidated."""
        approved = {
            str(key) for key, (_, decision) in self.signed.items() if decision == "approved"
        }
        return approval in approved and approval not in map(str, self.approvals)


class Story:
    """Replays events in log order and reports rule violations."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self.changes: dict[int, Change] = {}
        self.streams: dict[str, int] = {}
        self.cut: set[str] = set()
        self._sealers: dict[Any, Any] = {}
        self._models: dict[Any, Any] = {}
        self._contents: dict[Any, list[Any]] = {}
        self._places: dict[Any, dict[str, Any]] = defaultdict(dict)
        self.flawed: set[str] = set()
        self._unsealed = 0
        self.period = ("", "~")
        self._then = {
            "catalog.artifact_version_registered": self._registered,
            "catalog.environment_changed": self._place_changed,
            "catalog.environment_created": self._place_created,
            "deployments.errored": self._ended,
            "deployments.failed": self._ended,
            BEGAN: self._started,
            "deployments.succeeded": self._ended,
            RULES_MET: self._all_rules_met,
            "releases.approvals_voided": self._voided,
            "releases.approved": self._signed,
            "releases.awaiting_approval": self._asked,
            RULES_NOT_MET: self._checking,
            "releases.deployed": self._deployed,
            "releases.deploying": self._deploying,
            "releases.policy_activated": self._activated,
            "releases.rejected": self._signed,
            REVIEWED: self._reviewed,
            "releases.sealed": self._sealed,
        }

    def tell(self, event: Event) -> None:
        """Process the next event."""
        self._count(event)
        if event.flaw:
            self.flawed.add(event.stream)
        if event.stream in self.flawed:
            return  # an incomplete history would cause false errors
        change = self._change_of(event)
        if change is not None:
            self._step(change, event)
        handler = self._then.get(event.type)
        if handler is None or event.body is None:
            return
        try:
            handler(change, event, event.body, event.body.get("data") or {})
        except (AttributeError, LookupError, TypeError) as error:
            # An event inserted directly into the database can have any structure and must not stop
            # the replay.
            self._wrong(
                "events",
                f"Entry {event.index} ({event.type}) has an unexpected structure: {error!r:.80}.",
            )

    def _count(self, event: Event) -> None:
        last = self.streams.get(event.stream)
        if last is None and event.seq != 1:
            self.cut.add(event.stream)
            if event.stream.startswith("change-request/"):
                self._wrong("streams", f"{event.stream} starts at event {event.seq} instead of 1.")
        elif last is not None and event.seq != last + 1:
            self._wrong("streams", f"{event.stream} jumps from event {last} to {event.seq}.")
        self.streams[event.stream] = event.seq

    def _change_of(self, event: Event) -> Change | None:
        kind, _, key = event.stream.partition("/")
        if kind != "change-request" or not key.isascii() or not key.isdigit():
            return None
        number = int(key)
        if event.type == "releases.submitted" and event.body is not None:
            if number in self.changes:
                self._wrong("streams", f"CR-{number} was submitted twice.")
                return None
            change = self.changes[number] = Change(number, event.index, event.at, event.body)
            return change
        return self.changes.get(number)

    def _step(self, change: Change, event: Event) -> None:
        change.events += 1
        change.last = event.index
        change.active = change.active or self.period[0] <= event.at < self.period[1]
        if event.body is not None and change is not None:
            facts = event.body.get("data")
            change.statement = (facts if isinstance(facts, dict) else {}).get(
                "statement_digest", change.statement
            )
        before, after = event.step
        if after is None:
            return
        if change.state is not None and before != change.state:
            self._wrong(
                "life cycle",
                f"CR-{change.number} was in state {change.state}, but its next transition starts "
                f"from {before}.",
            )
        change.state = after

    def _wrong(self, check: str, message: str) -> None:
        self._report.wrong(check, message)

    def _registered(self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]) -> None:
        if data.get("kind") == "model":
            self._models[data.get("digest")] = body["actor"]["id"]

    def _sealed(self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]) -> None:
        label = body["object"]["label"]
        self._sealers[label] = body["actor"]["id"]
        self._contents[label] = data.get("digests") or []

    def _signed(self, change: Change | None, e: Event, body: dict[str, Any], data: Any) -> None:
        if change is None:
            return
        actor = body["actor"]["id"]
        decision = e.type.rpartition(".")[2]
        change.signed[data.get("approval")] = (actor, decision)
        # A new decision replaces the approver's earlier approval.
        for approval, (signer, *_) in list(change.approvals.items()):
            if signer == actor:
                del change.approvals[approval]
        if decision == "approved":
            change.approvals[data.get("approval")] = (actor, data.get("statement_digest"), e.at)

    def _voided(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            for approval in data.get("approvals") or []:
                change.approvals.pop(approval, None)

    def _checking(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            change.granted, change.required = False, None
            change.statement = data.get(
                "statement_digest"
            )  # older entries do not include the new digest

    def _asked(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            change.required = sum(map(int, _REQUIRED.findall(data["rules"])))

    def _deploying(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.began_at = change.began_at or event.at

    def _deployed(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.deployed_at = event.at

    def _ended(self, change: Change | None, event: Event, body: dict[str, Any], _d: Any) -> None:
        if change is not None:
            change.endings[body["object"]["id"]] = (event.type.rpartition(".")[2], event.at)

    def _place_created(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        self._places[body["object"]["label"]]["tier"] = data["tier"]

    def _place_changed(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        environment = body["object"]["label"]
        if "name" in data["changed"]:
            project = environment.rpartition("/")[0]
            self._places[environment] = self._places.pop(
                f"{project}/{data['changed']['name'][0]}", {}
            )
            for former in data.get("former_names", ()):
                self._places[f"{project}/{former}"] = self._places[environment]
        if "tier" in data["changed"]:
            self._places[environment]["tier"] = data["changed"]["tier"][1]

    def _activated(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        policies = self._places[body["object"]["label"]].setdefault("policies", set())
        policies.add((data["policy"], data["digest"]))

    def _all_rules_met(self, change: Change | None, event: Event, _b: Any, data: Any) -> None:
        if change is None:
            return
        change.granted, change.met_at = True, event.at
        change.counted = set()
        for item in data.get("counted") or []:
            approval = item.get("approval")
            actor, statement, _ = change.approvals.get(approval, (None, None, ""))
            if actor is None or statement != data.get("statement_digest"):
                self._wrong(
                    "approvals",
                    f"CR-{change.number} counted approval {approval}, which was not valid at that "
                    "point or covers a different approval statement.",
                )
                continue
            change.counted.add(actor)
            self._refuse_own(change, actor)

    def _refuse_own(self, change: Change, actor: Any) -> None:
        label = f"{change.body.get('project')} {change.data.get('release')}"
        if label not in self._sealers:
            self._unsealed += 1
        models = {self._models.get(digest) for digest in self._contents.get(label, [])}
        for action, actors in (
            ("requested", {change.requester}),
            ("created the release of", {self._sealers.get(label)}),
            ("registered a model in", models),
        ):
            if actor in actors:
                self._wrong(
                    "separation of duties",
                    f"{actor} {action} CR-{change.number} and also approved it.",
                )

    def _started(self, change: Change | None, _e: Event, body: dict[str, Any], _d: Any) -> None:
        if change is None:
            return
        change.deployments[body["object"]["id"]] = change.granted
        if not change.granted:
            self._wrong(
                "approval before deployment",
                f"CR-{change.number} was deployed before every approval rule was met.",
            )

    def _reviewed(self, change: Change | None, *_: Any) -> None:
        if change is not None:
            change.reviewed = True

    def cells_of(self, change: Change) -> dict[str, Any]:
        """Return the expected CSV values for a change request, with None for unknown values."""
        label = f"{change.body.get('project')} {change.data.get('release')}"
        environment = self._places.get(
            f"{change.body.get('project')}/{change.data.get('environment')}", {}
        )
        creator = self._sealers.get(label)
        approvers = {approver for approver, *_ in change.approvals.values()}
        times = [at for *_, at in change.approvals.values()]
        begun = change.deployments.values()
        return {
            "project": change.body.get("project"),
            "environment": change.data.get("environment"),
            "tier": environment.get("tier"),
            "kind": change.data.get("kind"),
            "release": change.data.get("release"),
            "content_digest": change.data.get("content_digest"),
            "requested_by": change.requester,
            "requested_at": change.at,
            "sealed_by": creator,
            "state": change.state,
            "statement_digest": change.statement,
            "approvals_required": change.required,
            "approvals_given": len(change.approvals),
            "approved_by": " ".join(sorted(map(str, approvers))),
            "approver_is_requester": _yes(change.requester in approvers) if approvers else "",
            "approver_is_sealer": (_yes(creator in approvers) if approvers else "")
            if creator
            else None,
            "first_approved_at": min(times, default=""),
            "last_approved_at": max(times, default=""),
            "rules_met_at": change.met_at,
            "deployment_started_at": change.began_at,
            "deployed_at": change.deployed_at,
            "approval_before_deployment": _yes(all(begun)) if begun else "",
            "first_leaf": change.index,
            "last_leaf": change.last,
        }

    def is_in(self, change: Change, scope: dict[str, Any]) -> bool:
        """Return whether a change request is in the pack's scope, allowing for renamed environments."""
        project, numbers = change.body.get("project"), scope.get("change_requests")
        scope_environment, change_environment = (
            scope.get("environment"),
            change.data.get("environment"),
        )
        is_same = (
            self._places[f"{project}/{scope_environment}"]
            is self._places[f"{project}/{change_environment}"]
        )
        return (
            scope.get("project") in (None, project)
            and (scope_environment is None or is_same)
            and (numbers is None or change.number in numbers)
        )

    def policies_of(self, change: Change) -> set[tuple[Any, Any]]:
        """Return every policy ever active in the change's environment, with its digest."""
        environment = f"{change.body.get('project')}/{change.data.get('environment')}"
        policies: set[tuple[Any, Any]] = self._places.get(environment, {}).get("policies", set())
        return policies

    def conclude(self) -> None:
        """Report the checks that passed."""
        report = self._report
        approved = sum(1 for change in self.changes.values() if change.counted)
        deployed = sum(1 for change in self.changes.values() if change.deployments)
        if not report.is_wrong("streams"):
            report.ok("streams", f"{len(self.streams)} streams are numbered without gaps.")
        if not report.is_wrong("life cycle"):
            report.ok("life cycle", "All state transitions of change requests are consistent.")
        if not (report.is_wrong("separation of duties") or report.is_wrong("approvals")):
            report.ok(
                "separation of duties",
                f"{RULES['separation of duties']}: {approved} of {len(self.changes)} changes "
                "counted approvals. All were valid, and no approver registered a model in the "
                "release.",
            )
        if not report.is_wrong("approval before deployment"):
            report.ok(
                "approval before deployment",
                f"{RULES['approval before deployment']}: {deployed} changes, checked in log order.",
            )
        self._conclude_limits()

    def _conclude_limits(self) -> None:
        report = self._report
        emergencies = [
            change
            for change in self.changes.values()
            if change.deployments and change.data.get("kind") == EMERGENCY
        ]
        unreviewed = [f"CR-{change.number}" for change in emergencies if not change.reviewed]
        if unreviewed:
            report.limit(
                "emergency changes",
                f"{len(unreviewed)} of {len(emergencies)} emergency changes have no recorded "
                f"review: {', '.join(unreviewed[:20])}.",
            )
        elif emergencies:
            report.ok("emergency changes", f"{RULES['emergency changes']}: {len(emergencies)}.")
        if self._unsealed:
            report.limit(
                "separation of duties",
                f"For {self._unsealed} approvals, the event that created the release is not in the pack.",
            )
        if self.cut:
            report.limit(
                "streams",
                f"{len(self.cut)} streams start before the pack's period. Their earlier events "
                "are not included.",
            )
        report.limit(
            "separation of duties",
            "Commit authors are personal data and are not in the entries, so this tool cannot "
            "verify that no author approved a change. It also cannot verify which user each "
            "pseudonym belongs to.",
        )


# ── sshsig.py ─────────────────────────────────────────────────────────────────────────────────────
# Verifying OpenSSH signatures (PROTOCOL.sshsig).

_BEGIN, _END = b"-----BEGIN SSH SIGNATURE-----", b"-----END SSH SIGNATURE-----"


def verify_sshsig(
    armored: bytes, signers: bytes, stream: IO[bytes], namespace: str
) -> tuple[str, bytes]:
    """Verify an ``ssh-keygen -Y sign`` signature and return the principal and public key blob."""
    lines = armored.strip().split(b"\n")
    if len(lines) < 3 or lines[0].strip() != _BEGIN or lines[-1].strip() != _END:
        raise Refused("The file is not an OpenSSH signature.")
    blob = of_base64(b"".join(line.strip() for line in lines[1:-1]).decode("ascii", "replace"))
    if blob[:10] != b"SSHSIG\x00\x00\x00\x01":
        raise Refused("The OpenSSH signature has an unsupported version.")
    key, signed_for, reserved, algorithm, signature = _strings(blob[10:], 5)
    if signed_for != namespace.encode() or algorithm not in {b"sha256", b"sha512"}:
        raise Refused(f"The signature is for the namespace {signed_for!r:.60}, not {namespace}.")
    kind, raw = _strings(signature, 2)
    key_kind, public = _strings(key, 2)
    if kind != b"ssh-ed25519" or key_kind != b"ssh-ed25519" or len(public) != 32:
        raise Refused("The signature was not made with an Ed25519 key.")
    principal = _allowed(signers, key, namespace)
    digest = hashlib.new(algorithm.decode())
    for chunk in iter(partial(stream.read, 1 << 20), b""):
        digest.update(chunk)
    parts = (signed_for, reserved, algorithm, digest.digest())
    message = b"SSHSIG" + b"".join(struct.pack(">I", len(part)) + part for part in parts)
    _verify_signature(Key(principal, ED25519, public), raw, message)
    return principal, key


def _strings(data: bytes, number: int) -> list[bytes]:
    strings, offset = [], 0
    for _ in range(number):
        if offset + 4 > len(data):
            raise Refused("The signature is truncated.")
        length = int.from_bytes(data[offset : offset + 4], "big")
        strings.append(data[offset + 4 : offset + 4 + length])
        offset += 4 + length
    if offset != len(data):
        raise Refused("The signature has an invalid length.")
    return strings


def _allowed(signers: bytes, key: bytes, namespace: str) -> str:
    """Return the principal of the key in an allowed_signers file (ssh-keygen(1), ALLOWED SIGNERS)."""
    encoded_key = base64.b64encode(key)
    error_message = "The signing key is not one of the allowed signers."
    for line in signers.splitlines():
        tokens = line.strip().split()
        if len(tokens) < 3 or tokens[0].startswith(b"#") or encoded_key not in tokens[2:]:
            continue
        options = b" ".join(tokens[1 : tokens.index(encoded_key) - 1]).decode("utf-8", "replace")
        limits = re.fullmatch(r'namespaces="([^"*?!]*)"|', options, re.IGNORECASE)
        if limits is None:
            raise Absent(
                f"The allowed signer has options that only ssh-keygen supports: {options:.80}."
            )
        if limits[1] is None or namespace in limits[1].split(","):
            return tokens[0].decode("utf-8", "replace")
        error_message = f"The allowed signer may sign for {limits[1]:.80}, not for {namespace}."
    raise Refused(error_message)


# ── pack_files.py ─────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: manifest, signature and scope.

NAMESPACE = "gatehouse-pack"
MANIFEST = "MANIFEST.sha256"
SIGNATURE = "MANIFEST.sha256.sig"
EVENTS = "formats/events.jsonl"
STAMPED = "log/previous-checkpoints/"
CHANGES = "population/change_requests.csv"
APPROVALS = "population/approvals.csv"
_MANIFEST_LINE = re.compile(r"([0-9a-f]{64})  (\S+)")


class PackFiles:
    """The files of a pack, and the state that all pack checks share."""

    def __init__(self, report: Report, path: str, trust: Trust, workers: Workers) -> None:
        self.report, self.path, self.trust, self.workers = report, path, trust, workers
        self.source: Source = source_at(path)
        self.keys: list[Key] = []
        self.own: list[Key] = []
        self.policy: Policy | None = None
        self.checkpoint: Checkpoint | None = None
        self.notes: set[bytes] = set()
        self.stamped: list[int] = []
        self.stamps: dict[int, tuple[str, str]] = {}
        self.tree: Tree | None = None
        self.scope: dict[str, Any] = {}
        self.story = Story(report)
        self.lines: dict[str, int] = {}
        self.cells: dict[tuple[str, str], str] = {}
        self.flawed: set[str] = set()
        self.moving: set[str] = set()
        self.words: dict[str, list[str]] = {}

    def _manifest(self) -> None:
        manifest = self._listed()
        present = set(self.source.names()) - {MANIFEST, SIGNATURE}
        for name in sorted(present - manifest.keys()):
            self.report.wrong("manifest", f"{name!r:.200} is in the pack but not in the manifest.")
        for name in sorted(manifest.keys() - present):
            self.report.wrong("manifest", f"{name} is in the manifest but not in the pack.")
        groups = list(self._groups(sorted(present & manifest.keys())))
        for hashes in self.workers.map(partial(hashes_of, self.path), groups):
            for name, digest in hashes:
                if digest != manifest[name]:
                    self.report.wrong("manifest", f"{name} does not match the manifest: {digest}.")
        if not self.report.is_wrong("manifest"):
            self.report.ok(
                "manifest", f"{len(manifest)} files match their SHA-256 hashes in the manifest."
            )

    def _listed(self) -> dict[str, str]:
        manifest: dict[str, str] = {}
        for line in read(self.source, MANIFEST, 64 * SMALL).decode().splitlines():
            match = _MANIFEST_LINE.fullmatch(line)
            if match is None or not _NAME.fullmatch(match[2]) or match[2] in manifest:
                raise Refused(f"{MANIFEST} has an invalid or duplicate line: {line!r:.120}.")
            manifest[match[2]] = match[1]
        return manifest

    def _groups(self, names: list[str]) -> Iterator[list[str]]:
        group: list[str] = []
        size = 0
        for name in names:
            group.append(name)
            size += self.source.size(name) + 4096
            if size > SMALL:
                yield group
                group, size = [], 0
        if group:
            yield group

    def _signature(self) -> None:
        armored = read(self.source, SIGNATURE)
        pinned = self.trust.signers is not None
        signers = self.trust.signers or read(self.source, "allowed_signers")
        with closing(self.source.open(MANIFEST)) as stream:
            principal, key = verify_sshsig(armored, signers, stream, NAMESPACE)
        fingerprint = base64.b64encode(hashlib.sha256(key).digest()).decode().rstrip("=")
        self.report.ok(
            "manifest signature", f"Signed by {principal} with the key SHA256:{fingerprint}."
        )
        if not pinned:
            self.report.limit(
                "manifest signature",
                "The signing key was taken from the pack. Compare its fingerprint with the "
                "operator's published key, or pass --signers.",
            )

    def _scope(self) -> None:
        scope = json_of(read(self.source, "scope.json"))
        if not isinstance(scope, dict) or scope.get("scope") != "gatehouse.pack-scope/v1":
            raise Refused("scope.json has an unsupported version.")
        self.scope = scope
        self.story.period = self._period()
        parts = [
            f"{name.replace('_', ' ')} {scope[name]}"
            for name in ("project", "environment", "change_requests", "since", "until")
            if scope.get(name)
        ]
        self.report.ok("scope", f"The pack's stated scope: {', '.join(parts) or 'everything'}.")

    def _period(self) -> tuple[str, str]:
        return str(self.scope.get("since") or ""), str(self.scope.get("until") or "~")

    def _signed_checkpoint(self) -> Checkpoint:
        if self.checkpoint is None:
            raise Absent("There is no validly signed checkpoint.")
        return self.checkpoint

    def _verified_tree(self) -> Tree:
        if self.tree is None:
            raise Absent("The tiles do not match a signed root.")
        return self.tree


# ── pack_completeness.py ──────────────────────────────────────────────────────────────────────────
# Evidence pack checks: completeness.


class CompletenessChecks(PackFiles):
    """Checks the statement of completeness and, in full mode, the population against the log."""

    def _statement(self) -> None:
        statement = json_of(read(self.source, "ipe_statement.json"))
        checkpoint = self._signed_checkpoint()
        if statement["log"] != {
            "origin": checkpoint.origin,
            "size": checkpoint.size,
            "root": checkpoint.root.hex(),
        }:
            raise Refused("The statement of completeness refers to a different checkpoint.")
        if {**statement["scope"]} != self.scope:
            raise Refused("The statement of completeness refers to a different scope.")
        self._same_stamps(statement.get("time_stamps", []))
        self._same_counts(statement)
        if not self.report.is_wrong("statement of completeness"):
            self.report.ok(
                "statement of completeness",
                f"{len(statement['files'])} files have the stated row counts; "
                f"{len(statement['reconciliation'])} counts match between the tables and the log.",
            )

    def _same_stamps(self, stated: list[dict[str, Any]]) -> None:
        sizes = [item["size"] for item in stated]
        if sizes != self.stamped:
            raise Refused(
                f"The statement lists timestamps at sizes {sizes}, but the pack has them at {self.stamped}."
            )
        for item in stated:
            at = f"{item['at'][:19].replace('T', ' ')} UTC"
            if self.stamps.get(item["size"]) not in (None, (at, item["sha256"])):
                raise Refused(
                    f"The stated timestamp at size {item['size']} differs from the one in the pack."
                )

    def _same_counts(self, statement: dict[str, Any]) -> None:
        for item in statement["files"]:
            counted = self._count(item["path"])
            if counted != item["rows"]:
                self.report.wrong(
                    "statement of completeness",
                    f"{item['path']} has {counted} rows, but the statement lists {item['rows']}.",
                )
        for item in statement["reconciliation"]:
            if item["result"] != "equal":
                self.report.wrong(
                    "statement of completeness",
                    f"Gatehouse reported a mismatch: {item['check']}: expected "
                    f"{item['expected']}, found {item['actual']}.",
                )

    def _count(self, name: str) -> int:
        if name not in self.lines:
            if name.endswith(".csv"):
                self.lines[name] = sum(1 for _ in rows_of(self.source, name))
            else:
                with closing(self.source.open(name)) as stream:
                    self.lines[name] = sum(block.count(b"\n") + 1 for block in blocks_of(stream))
        return self.lines[name]

    def _whole_log(self) -> None:
        """In full mode, rebuild the population from all entries and compare it with the pack's."""
        if self.scope.get("mode") != "full":
            self.report.limit(
                "whole log",
                "The pack contains only part of the log, so completeness relies on sequence "
                "numbers and on counts reported by Gatehouse. Use a pack in full mode to verify "
                "it independently.",
            )
            return
        tree = self._verified_tree()
        listed = {row["change_request"] for row in rows_of(self.source, CHANGES)}
        in_scope = set()
        for index, raw in tree.submitted:
            try:
                change = self._change_in(index, raw)
            except Refused as error:
                self.report.wrong("whole log", f"Entry {index}: {error}")
                continue
            if change is not None and self.story.is_in(change, self.scope):
                in_scope.add(f"CR-{change.number}")
        for label in sorted(in_scope - listed):
            self.report.wrong(
                "whole log", f"{label} is in the log and in scope but is missing from the list."
            )
        if not self.report.is_wrong("whole log"):
            self.report.ok(
                "whole log",
                f"The population rebuilt from all {tree.entries} entries has the same "
                f"{len(in_scope)} changes.",
            )

    def _change_in(self, index: int, raw: bytes) -> Change | None:
        """Return the change request that starts with an entry, or None if it has no event in the period."""
        tail = _tail_of(raw)
        if tail is None or tail[2] not in self._verified_tree().active:
            return None
        stream, body = tail[2].decode("utf-8", "replace"), entry_of(raw)["body"]
        if body.get("type") != "releases.submitted":
            raise Refused(f"{stream} does not start with a submission event.")
        return Change(number_of(stream.rpartition("/")[2]), index, "", body)


# ── pack_events.py ────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: audit events.


class EventChecks(PackFiles):
    """Checks that each event is in the log, and replays the events."""

    def _events(self) -> None:
        count, last = 0, -1
        with closing(self.source.open(EVENTS)) as stream:
            for parsed in self.workers.map(events_of_block, blocks_of(stream)):
                if isinstance(parsed, str):
                    raise Refused(parsed)
                for event in parsed:
                    if event.index <= last:
                        raise Refused(f"The events are not in log order at entry {event.index}.")
                    last = event.index
                    count += 1
                    self._take(self._as_in_the_tree(event))
        self.lines[EVENTS] = count
        if self.tree is None:
            self.report.unchecked(
                "events", "The events cannot be matched to the log without valid tiles."
            )
        elif not self.report.is_wrong("events"):
            self.report.ok("events", f"{count} entries match the log exactly.")
        self.story.conclude()

    def _take(self, event: Event) -> None:
        if event.flaw:
            self.report.wrong("events", event.flaw)
            self.flawed.add(event.uid)
        for name, key, cells in event.rows:
            self.cells[name, key] = cells
        self.story.tell(event)

    def _as_in_the_tree(self, event: Event) -> Event:
        """Return the event, marked as invalid if it does not match the signed tree."""
        flaw = "" if event.flaw or self.tree is None else self._flaw_of(event, self.tree.tiles)
        return replace(event, flaw=flaw, rows=()) if flaw else event

    def _flaw_of(self, event: Event, tiles: Tiles) -> str:
        if event.index >= tiles.size:
            return f"The tree has no entry {event.index}."
        hashes = self._tile(event.index // WIDTH)
        at = event.index % WIDTH * HASH
        if hashes is None:
            return f"The tile for entry {event.index} is missing."
        if hashes[at : at + HASH] != event.leaf:
            return f"Entry {event.index} does not match the log."
        return ""

    def _tile(self, index: int) -> bytes | None:
        cached: tuple[int, bytes | None] = getattr(self, "_last_tile", (-1, None))
        if cached[0] != index and self.tree is not None:
            cached = self._last_tile = (index, self.tree.tiles.get(0, index))
        return cached[1]


# ── pack_log.py ───────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: checkpoint and tiles.


class LogChecks(PackFiles):
    """Checks that the tiles match a trusted checkpoint."""

    def _checkpoint(self) -> None:
        pack_keys = [
            Key.of(line) for line in read(self.source, "log.vkey").decode().split("\n") if line
        ]
        self.own = pack_keys
        policy = self.trust.policy
        if policy is None and self.source.has("policy.tlog"):
            policy = Policy.of(read(self.source, "policy.tlog"))
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        self.keys = trusted_keys or pack_keys
        raw = read(self.source, "log/checkpoint")
        self.checkpoint = check_checkpoint(
            self.report, raw, self.keys, policy, pinned=bool(trusted_keys)
        )
        self.policy = policy
        self.notes.add(raw)
        if self.trust.policy is None and policy is not None and policy.quorum != "none":
            self.report.limit(
                "witnesses",
                "The witness policy was taken from the pack, so the pack's author could have "
                "chosen the witnesses. Compare it with a trusted policy, or pass one with "
                "--policy.",
            )

    def _openssl_files(self) -> None:
        """Check the copies of the key and signature that are provided for OpenSSL."""
        note = Note.of(read(self.source, "log/checkpoint"))
        if read(self.source, "log/checkpoint.body") != note.text.encode():
            raise Refused("log/checkpoint.body is not the text of the checkpoint.")
        signature = read(self.source, "log/checkpoint.sig")
        if signature not in [payload for _, _, payload in note.signatures]:
            raise Refused("log/checkpoint.sig is not one of the checkpoint's signatures.")
        if Ed25519PublicKey is None:
            raise Absent("Checking log.pem requires the `cryptography` package.")
        pem: Any = load_pem_public_key(read(self.source, "log.pem"))
        if pem.public_bytes_raw() not in [key.public for key in self.keys]:
            raise Refused("log.pem is not the key that signed the checkpoint.")
        self.report.ok(
            "openssl files", "log.pem, checkpoint.body and checkpoint.sig match the checkpoint."
        )

    def _tiles(self) -> None:
        checkpoint = self._signed_checkpoint()
        tiles = Tiles(self.path, "log/", checkpoint.size)
        full = self.scope.get("mode") == "full"
        since, until = self._period()
        period = (since.encode(), until.encode()) if full else None
        options = Wanted(full, full and self.trust.forms, period)
        tree = rebuild(self.report, "tiles", self.workers, tiles, options, whole=full)
        if tree.root != checkpoint.root:
            raise Refused(
                f"The tiles have the root hash {tree.root.hex()}, which is not the signed root."
            )
        self.tree = tree
        if not self.report.is_wrong("tiles"):
            entries = f" and {tree.entries} entries" if full else ""
            self.report.ok("tiles", f"{tree.tiles_seen} tiles{entries} match the signed root.")
            if full:
                say_of_forms(self.report, forms=self.trust.forms)

    def _earlier(self) -> None:
        if self.trust.earlier is not None:
            checkpoint = self._signed_checkpoint()
            check_earlier(
                self.report,
                self.trust.earlier,
                self.keys,
                checkpoint,
                self._verified_tree(),
                whole=False,
            )


# ── pack_populations.py ───────────────────────────────────────────────────────────────────────────
# Evidence pack checks: population CSV files.

OF_CHANGES = frozenset(
    {
        "approvals",
        "artifact_versions",
        "deployments",
        "deployments_without_approval",
        "evidence",
        "releases",
    }
)
"""Population files for which the pack contains every row's entry."""
_FOR_EVER = (
    "project", "environment", "kind", "release", "content_digest", "requested_by", "requested_at",
    "sealed_by", "first_leaf",
)  # fmt: skip
"""Columns that never change, even if the change request progressed after the checkpoint."""
_OF_A_CHANGE = (
    *_FOR_EVER, "tier", "state", "policy", "policy_version", "policy_digest", "statement_digest",
    "approvals_required", "approvals_given", "approved_by", "approver_is_requester", "approver_is_sealer",
    "first_approved_at", "last_approved_at", "rules_met_at", "deployment_started_at", "deployed_at",
    "approval_before_deployment", "events", "unsealed_events", "last_leaf",
)  # fmt: skip
"""Change request columns that can be derived from the entries."""


class PopulationChecks(PackFiles):
    """Compares the population files with the audit events."""

    def _changes(self) -> None:
        listed: set[int] = set()
        for row in rows_of(self.source, CHANGES):
            number = number_of(row["change_request"].removeprefix("CR-"))
            if number in listed:
                raise Refused(f"CR-{number} is listed twice.")
            listed.add(number)
            if int(row["unsealed_events"] or 0):
                self.moving.add(row["change_request"])
            if f"change-request/{number}" not in self.story.flawed:
                self._compare(number, row)
        self._none_is_missing(listed)
        self._name_the_rest("change_requests", {"change_request", *_OF_A_CHANGE})
        if not self.report.is_wrong("change requests"):
            self.report.ok(
                "change requests",
                f"{len(listed)} rows match the entries, and none is missing.",
            )
        if self.moving:
            self.report.limit(
                "change requests",
                f"{len(self.moving)} change requests changed after the checkpoint, and those "
                f"changes cannot be verified: {', '.join(sorted(self.moving)[:20])}.",
            )

    def _none_is_missing(self, listed: set[int]) -> None:
        for number, change in self.story.changes.items():
            if number not in listed and change.active and self.story.is_in(change, self.scope):
                self.report.wrong(
                    "change requests", f"CR-{number} is in the log but is missing from the list."
                )

    def _compare(self, number: int, row: dict[str, str]) -> None:
        """Compare a change request's row with its entries."""
        change = self.story.changes.get(number)
        sealed = int(row["events"] or 0) - int(row["unsealed_events"] or 0)
        if change is None:
            if sealed > 0:
                self._differs(number, f"its {sealed} entries are not in the pack")
            elif not int(row["unsealed_events"] or 0):
                self._differs(number, "the row has no audit events")
            return
        if sealed != change.events:
            self._differs(
                number, f"the row lists {sealed} entries, but the pack has {change.events}"
            )
        expected = self.story.cells_of(change)
        may_have_progressed = self._goes_on(row["change_request"])
        if may_have_progressed:
            expected = {column: expected[column] for column in _FOR_EVER}
        elif row["change_request"] in self.moving:
            del expected["state"], expected["last_leaf"]
        self._compare_cells("change requests", f"CR-{number}", row, expected)
        if not may_have_progressed:
            self._compare_policy(number, row, change)

    def _compare_policy(self, number: int, row: dict[str, str], change: Change) -> None:
        policy = (f"{row['policy']} v{row['policy_version']}", row["policy_digest"])
        policies = self.story.policies_of(change)
        if row["policy"] and policies and policy not in policies:
            self._differs(
                number,
                f"its policy, policy_version and policy_digest are {' '.join(policy)!r:.160}, but "
                "no entry activated that policy in the environment",
            )

    def _compare_cells(
        self, check: str, label: str, row: dict[str, str], expected: dict[str, Any]
    ) -> None:
        for column, value in expected.items():
            cell = " ".join(row.get(part, "") for part in column.split(" "))
            if value is not None and not is_same(column, cell, str(value)):
                self.report.wrong(
                    check, f"{label}: {column} is {cell!r:.80}, but the entries have {value!r:.80}."
                )

    def _differs(self, number: int, message: str) -> None:
        self.report.wrong("change requests", f"CR-{number}: {message}.")

    def _approvals(self) -> None:
        logged = {
            (str(approval), f"CR-{change.number}")
            for change in self.story.changes.values()
            for approval in change.signed
        }
        number = len(logged)
        for row in rows_of(self.source, APPROVALS):
            logged.discard((row["approval"], row["change_request"]))
            change = self._change_of_row(row)
            if change is not None and change.is_void(row["approval"]) != bool(row["voided_at"]):
                self.report.wrong(
                    "approvals",
                    f"Approval {row['approval']}: voided_at does not match the entries.",
                )
        self._not_listed("approvals", logged)
        self._compare_list("approvals", "voided_at")
        if not self.report.is_wrong("approvals"):
            self.report.ok("approvals", f"The {number} approvals in the entries match the list.")

    def _deployments(self) -> None:
        logged = {
            (str(deployment), f"CR-{change.number}"): granted
            for change in self.story.changes.values()
            for deployment, granted in change.deployments.items()
        }
        early = {key for key, granted in logged.items() if not granted}
        for name, unlisted in (
            ("deployments", set(logged)),
            ("deployments_without_approval", early),
        ):
            columns = (
                "change_request",
                "environment",
                "state",
                "finished_at",
                "approved_before",
                "kind",
            )
            for row in self._rows(name):
                unlisted.discard((row["deployment"], row["change_request"]))
                change = self._change_of_row(row)
                if change is not None:
                    self._compare_deployment(name, row, change)
            self._not_listed("deployments", unlisted)
            self._compare_list(name, *columns)
        if not self.report.is_wrong("deployments"):
            self.report.ok(
                "deployments", f"The {len(logged)} deployments in the entries match the list."
            )

    def _compare_deployment(self, name: str, row: dict[str, str], change: Change) -> None:
        granted = {str(key): value for key, value in change.deployments.items()}
        ended = {str(key): value for key, value in change.endings.items()}
        key, open_states = row["deployment"], ("running", "waiting")
        state, at = ended.get(key, (row["state"] if row["state"] in open_states else "running", ""))
        expected = {
            "environment": change.data.get("environment"),
            "state": state,
            "finished_at": at,
            "approved_before": _yes(granted.get(key)),
            "kind": change.data.get("kind"),
        }
        label = f"Deployment {key}"
        self._compare_cells(
            "deployments", label, row, {k: v for k, v in expected.items() if k in row}
        )

    def _goes_on(self, label: str) -> bool:
        """Return whether a change may have been approved or deployed after the checkpoint."""
        change = self.story.changes.get(int(label[3:])) if label[3:].isdecimal() else None
        return label in self.moving and (change is None or not change.is_over)

    def _change_of_row(self, row: dict[str, str]) -> Change | None:
        """Return a row's change request, or None if its history is incomplete."""
        label = row.get("change_request", "")
        if self._goes_on(label) or f"change-request/{label[3:]}" in self.story.flawed:
            return None
        return self.story.changes.get(int(label[3:])) if label[3:].isdecimal() else None

    def _lists(self) -> None:
        """Check the remaining population files and report the columns that cannot be verified."""
        self._left_undone()
        for name in COLUMNS:
            if name not in self.words:
                self._compare_list(name)
        for path in self.source.names():
            if path.startswith("population/check-"):
                self._name_the_rest(path[len("population/") : -len(".csv")], set())
        unverified = [
            f"{name} ({', '.join(columns)})" for name, columns in self.words.items() if columns
        ]
        if unverified:
            self.report.limit(
                "lists",
                f"These columns cannot be verified against the entries: {'; '.join(unverified)}.",
            )
        self.report.limit(
            "lists",
            "Derived files (report.pdf, index.html, sample timelines and summaries, and formats/ "
            f"except {EVENTS}) are covered by the pack's signature but were not compared with the "
            "entries.",
        )

    def _left_undone(self) -> None:
        name = "approvals_without_deployment"
        logged = {
            f"CR-{change.number}"
            for change in self.story.changes.values()
            if change.met_at and not change.deployments
        }
        columns = ("project", "environment", "kind", "release", "rules_met_at", "state")
        for row in self._rows(name):
            change = self._change_of_row(row)
            if change is None:
                continue
            logged.discard(row["change_request"])
            cells = self.story.cells_of(change)
            expected = {column: cells[column] for column in columns}
            expected["may_still_be_deployed"] = _yes(change.state in OPEN)
            self._compare_cells("lists", f"{name}, {row['change_request']}", row, expected)
        self._not_listed("lists", {(label, label) for label in logged})
        self._name_the_rest(name, {"change_request", *columns, "may_still_be_deployed"})

    def _compare_list(self, name: str, *more: str) -> None:
        """Compare a population file with its entries. ``more`` names columns that are checked elsewhere."""
        columns = COLUMNS.get(name, COLUMNS["deployments"])
        check = name if name in {"approvals", "deployments"} else "lists"
        entry_list = "deployments" if name.startswith("deployments") else name
        unknown = 0
        for number, row in enumerate(self._rows(name), start=1):
            key = row["event"] if "event" in row else row["membership"]
            cells = self.cells.get((entry_list, key))
            if cells is not None:
                expected = dict(zip(("leaf_index", *columns), cells.split(_APART)))
                expected = {
                    column: value
                    for column, value in expected.items()
                    if column.split(" ")[0] in row
                }
                self._compare_cells(check, f"{name}, row {number}", row, expected)
            elif key in self.flawed:
                continue
            elif self._change_of_row(row) or (row.get("leaf_index") and name in OF_CHANGES):
                self.report.wrong(check, f"{name}, row {number}: its entry is not in the pack.")
            else:
                unknown += 1
        if unknown:
            self.report.limit(
                "lists",
                f"{unknown} rows of {name} have no entry in the pack and cannot be verified.",
            )
        compared = {part for column in columns for part in column.split(" ")}
        self._name_the_rest(name, {"event", "leaf_index", *compared, *more})

    def _name_the_rest(self, name: str, compared: set[str]) -> None:
        for row in self._rows(name):
            self.words[name] = [column for column in row if column not in compared]
            return

    def _rows(self, name: str) -> Iterator[dict[str, str]]:
        """Yield the rows of a population file, which older packs may lack."""
        path = f"population/{name}.csv"
        return rows_of(self.source, path) if self.source.has(path) else iter(())

    def _not_listed(self, check: str, unlisted: set[tuple[str, str]]) -> None:
        in_list = (
            {row["change_request"] for row in rows_of(self.source, CHANGES)} if unlisted else set()
        )
        for key, label in sorted(unlisted):
            is_flawed = f"change-request/{label[3:]}" in self.story.flawed
            if label in in_list and not self._goes_on(label) and not is_flawed:
                self.report.wrong(
                    check, f"{check[:-1].title()} {key} of {label} is not in the list."
                )


# ── pack_samples.py ───────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: sampled change requests.


class SampleChecks(PackFiles):
    """Checks the selection, proofs, disclosures and attachments of the samples."""

    def _samples(self) -> None:
        samples: dict[str, list[str]] = defaultdict(list)
        for name in self.source.names():
            if name.startswith("samples/"):
                samples[name.split("/")[1]].append(name)
        with Check(self.report, "samples"):
            self._are_those_wanted(set(samples))
        totals: Counter[str] = Counter()
        for label in sorted(samples):
            with Check(self.report, f"sample {label}"):
                totals += self._sample(label, sorted(samples[label]))
        wrong = [label for label in samples if self.report.is_wrong(f"sample {label}")]
        if samples and not wrong and not self.report.is_wrong("samples"):
            self.report.ok(
                "samples",
                f"{len(samples)} samples: {totals['proofs']} inclusion proofs match the "
                f"checkpoint; {totals['disclosures']} names and texts match their commitments; "
                f"{totals['attachments']} attachments match the hashes in the entries.",
            )
        if totals["erased"]:
            self.report.limit(
                "samples", f"{totals['erased']} names and texts were erased or withheld."
            )

    def _are_those_wanted(self, present: set[str]) -> None:
        """Repeat the sample selection: the named changes, or those with the lowest hash of root and label."""
        selection = self.scope["samples"]
        if "named" in selection:
            expected = {f"CR-{number}" for number in selection["named"]}
        else:
            root = self._signed_checkpoint().root
            rows = rows_of(self.source, CHANGES)
            labels = [row["change_request"] for row in rows if row["first_leaf"]]
            labels.sort(key=lambda label: hashlib.sha256(root + label.encode()).digest())
            expected = set(labels[: selection["drawn"]])
        if present != expected:
            difference = ", ".join(sorted(present ^ expected)[:5])
            raise Refused(f"The samples differ from the expected selection: {difference}.")

    def _sample(self, label: str, names: list[str]) -> Counter[str]:
        entries = self._proved(label, names)
        self._same_events(label, entries)
        number = number_of(label.removeprefix("CR-"))
        change = self.story.changes.get(number)
        own = [entry for entry in entries.values() if entry["s"] == f"change-request/{number}"]
        if f"change-request/{number}" not in self.story.flawed and (
            change is None or len(own) != change.events
        ):
            self.report.wrong(
                f"sample {label}",
                f"The sample has only {len(own)} of the change request's entries.",
            )
        counts = Counter(proofs=len(entries))
        counts += self._disclosed(label, entries)
        counts += self._attached(label, names, entries)
        return counts

    def _proved(self, label: str, names: list[str]) -> dict[str, dict[str, Any]]:
        """Verify a sample's inclusion proofs and return its entries by ID."""
        base = f"samples/{label}/"
        entries = {}
        proofs = {name for name in names if name.startswith(f"{base}proofs/")}
        for name in names:
            if not name.startswith(f"{base}entries/"):
                continue
            uid = name[len(base) + len("entries/") :].removesuffix(".json")
            proof = f"{base}proofs/{uid}.tlog-proof"
            proofs.discard(proof)
            raw = read(self.source, name)
            self._prove(read(self.source, proof), raw)
            entry = entries[uid] = entry_of(raw)
            if entry["id"] != uid:
                raise Refused(f"{name} contains the entry {entry['id']!r:.60}.")
        if proofs:
            raise Refused(f"{min(proofs)} has no entry.")
        return entries

    def _prove(self, proof: bytes, entry: bytes) -> None:
        index, path, note = proof_of(proof)
        checkpoint = self._signed_checkpoint()
        # A different checkpoint could belong to a hidden fork signed with the same key.
        if Checkpoint.of_text(Note.of(note).text) != checkpoint:
            raise Refused(f"The proof for entry {index} uses a different checkpoint than the pack.")
        self._holds_alone(index, note)
        if root_of_inclusion(index, checkpoint.size, leaf_hash(entry), path) != checkpoint.root:
            raise Refused(f"The proof for entry {index} does not match the root hash.")

    def _holds_alone(self, index: int, note: bytes) -> None:
        """Check the proof's own signatures, because it may be shared without the pack."""
        if note in self.notes:
            return
        try:
            check_checkpoint(Report(), note, self.keys, self.policy, pinned=True)
        except Refused as error:
            raise Refused(f"The proof for entry {index} is not valid on its own: {error}") from None
        self.notes.add(note)

    def _same_events(self, label: str, entries: dict[str, dict[str, Any]]) -> None:
        with closing(self.source.open(f"samples/{label}/events.jsonl")) as stream:
            lines = [line for block in blocks_of(stream) for line in block.split(b"\n")]
        uids = [Event.of_line(line).uid for line in lines]
        if sorted(uids) != sorted(entries):
            raise Refused("The sample's events.jsonl does not match its entries folder.")
        listed = [row["event"] for row in rows_of(self.source, f"samples/{label}/timeline.csv")]
        if listed != uids:
            raise Refused("The sample's timeline does not match its entries.")

    def _disclosed(self, label: str, entries: dict[str, dict[str, Any]]) -> Counter[str]:
        disclosures = json_of(read(self.source, f"samples/{label}/disclosures.json"))
        counts: Counter[str] = Counter()
        for uid, values in disclosures.items():
            commitments = entries[uid]["body"].get("private", {}) if uid in entries else {}
            for name, (salt, value) in values.items():
                salted = of_base64(salt) + name.encode() + b"\x00" + value.encode()
                digest = base64.urlsafe_b64encode(hashlib.sha256(salted).digest())
                if digest.decode().rstrip("=") != commitments.get(name):
                    raise Refused(
                        f"{name!r:.60} of the event {uid:.60} does not match its commitment."
                    )
                counts["disclosures"] += 1
        for uid, entry in entries.items():
            missing = entry["body"].get("private", {}).keys() - disclosures.get(uid, {}).keys()
            counts["erased"] += len(missing)
        return counts

    def _attached(
        self, label: str, names: list[str], entries: dict[str, dict[str, Any]]
    ) -> Counter[str]:
        stated = [
            (entry["body"].get("data") or {}).get("sha256")
            for entry in entries.values()
            if entry["body"].get("type") == "releases.evidence_added"
        ]
        counts: Counter[str] = Counter()
        base = f"samples/{label}/attachments/"
        for name in names:
            if name.startswith(base):
                digest = name[len(base) :]
                if digest not in stated:
                    raise Refused(f"No entry in the sample refers to the attachment {digest:.80}.")
                if hashes_of(self.path, [name])[0][1] != digest:
                    raise Refused(f"The attachment {digest:.80} does not match its hash.")
                counts["attachments"] += 1
        return counts


# ── consistency.py ────────────────────────────────────────────────────────────────────────────────
# Consistency proofs between two checkpoints (RFC 6962).


def require_continued(before: Checkpoint, current: Checkpoint, path: Sequence[bytes]) -> None:
    """Check that a tree extends an earlier tree (RFC 9162, section 2.1.4.2)."""
    if before.size == current.size and before.root == current.root and not path:
        return
    if not path or not 0 < before.size < current.size or any(len(node) != HASH for node in path):
        raise Refused(
            f"The proof is not valid for the tree sizes {before.size} and {current.size}."
        )
    # If the earlier tree is perfect, the proof omits its root, which is the first node.
    first, *rest = path if before.size & (before.size - 1) else [before.root, *path]
    position, last = before.size - 1, current.size - 1
    while position & 1:
        position, last = position >> 1, last >> 1
    if _roots_of_consistency(position, last, first, rest) != (before.root, current.root):
        raise Refused("The proof does not match the root hashes.")


def _roots_of_consistency(
    position: int, last: int, first: bytes, rest: Sequence[bytes]
) -> tuple[bytes, bytes]:
    earlier = later = first
    for sibling in rest:
        if last == 0:
            raise Refused("The proof is too long.")
        if position & 1 or position == last:
            earlier, later = node_hash(sibling, earlier), node_hash(sibling, later)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            later = node_hash(later, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise Refused("The proof is too short.")
    return earlier, later


# ── timestamps.py ─────────────────────────────────────────────────────────────────────────────────
# Parsing RFC 3161 timestamp tokens.

_SIGNED_DATA, _TST_INFO = (
    bytes.fromhex("2a864886f70d010702"),
    bytes.fromhex("2a864886f70d0109100104"),
)
_HASHES = {
    bytes.fromhex("608648016503040201"): "sha256",
    bytes.fromhex("608648016503040202"): "sha384",
    bytes.fromhex("608648016503040203"): "sha512",
}
_INTEGER, _OCTETS, _OID, _TIME, _SEQUENCE, _TAGGED = 0x02, 0x04, 0x06, 0x18, 0x30, 0xA0
_GRANTED = (b"\x00", b"\x01")


@dataclass(frozen=True)
class Stamp:
    """The contents of an RFC 3161 response. Its signature is not verified."""

    time: str
    hash: str
    imprint: bytes

    @classmethod
    def of(cls, raw: bytes) -> Stamp:
        """Read a TimeStampResp: the TSTInfo in the signed data of its token (RFC 3161, RFC 5652)."""
        [response] = _der(raw, _SEQUENCE)
        status, token = _der(response, _SEQUENCE, _SEQUENCE)
        if _der(status, _INTEGER)[0] not in _GRANTED:
            raise Refused("The authority did not grant the timestamp.")
        kind, content = _der(token, _OID, _TAGGED)
        [signed] = _der(content, _SEQUENCE)
        encapsulated = _der(signed, _INTEGER, 0x31, _SEQUENCE)[2]
        inner, content = _der(encapsulated, _OID, _TAGGED)
        if (kind, inner) != (_SIGNED_DATA, _TST_INFO):
            raise Refused("The file is not a timestamp.")
        [info] = _der(_der(content, _OCTETS)[0], _SEQUENCE)
        _, _, stamped, _, time = _der(info, _INTEGER, _OID, _SEQUENCE, _INTEGER, _TIME)
        algorithm, imprint = _der(stamped, _SEQUENCE, _OCTETS)
        hash_name = _HASHES.get(_der(algorithm, _OID)[0])
        if hash_name is None:
            raise Refused("The timestamp uses an unsupported hash algorithm.")
        return cls(_moment(time), hash_name, imprint)


def _der(data: bytes, *tags: int) -> list[bytes]:
    """Return the contents of the first elements of DER, which must have these tags; more may follow."""
    elements, offset = [], 0
    for tag in tags:
        if offset + 2 > len(data) or data[offset] != tag:
            raise Refused("The timestamp is not valid DER.")
        length, offset = data[offset + 1], offset + 2
        if length & 0x80:
            size = length & 0x7F
            if not 0 < size <= 4:
                raise Refused("The timestamp is not valid DER.")
            length, offset = int.from_bytes(data[offset : offset + size], "big"), offset + size
        if offset + length > len(data):
            raise Refused("The timestamp is truncated.")
        elements.append(data[offset : offset + length])
        offset += length
    return elements


def _moment(raw: bytes) -> str:
    match = re.fullmatch(rb"(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(?:\.\d{1,9})?Z", raw)
    if match is None:
        raise Refused("The timestamp has an invalid time.")
    year, month, day, hour, minute, second = (part.decode() for part in match.groups())
    return f"{year}-{month}-{day} {hour}:{minute}:{second} UTC"


# ── pack_timestamps.py ────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: timestamped checkpoints.


class TimestampChecks(PackFiles):
    """Checks that the log is consistent with each timestamped checkpoint."""

    def _stamps(self) -> None:
        sizes = {
            number_of(name.split("/")[2])
            for name in self.source.names()
            if name.startswith(STAMPED)
        }
        self.stamped = sorted(sizes)
        for size in self.stamped:
            with Check(self.report, "time stamps"):
                self._stamp(size)
        if sizes:
            self.report.limit(
                "time stamps",
                "The timestamp authority's signatures were not verified. Verify them with "
                "trusted root certificates: openssl ts -verify -CAfile ROOTS -data "
                f"{STAMPED}{max(sizes)}/checkpoint.body -in {STAMPED}{max(sizes)}/checkpoint.tsr",
            )
        else:
            self.report.limit(
                "time stamps",
                "The pack has no trusted timestamp, so the log's age relies on Gatehouse and its witnesses.",
            )

    def _stamp(self, size: int) -> None:
        base, current = f"{STAMPED}{size}/", self._signed_checkpoint()
        note = Note.of(self._needed(f"{base}checkpoint"))
        before = Checkpoint.of_text(note.text)
        if (before.origin, before.size) != (current.origin, size):
            raise Refused(f"{base}checkpoint is for {before.origin} at size {before.size}.")
        self._is_signed(note, size)
        proof = f"log/consistency/{size}-{current.size}.txt"
        lines = self._needed(proof).decode("ascii", "replace").split("\n")
        try:
            require_continued(before, current, [of_base64(line) for line in lines if line])
        except Refused as error:
            raise Refused(
                f"{proof} does not prove consistency with the timestamped checkpoint: {error}"
            ) from None
        if self._needed(f"{base}checkpoint.body") != note.text.encode():
            raise Refused(f"{base}checkpoint.body is not the text of the checkpoint.")
        token = self._needed(f"{base}checkpoint.tsr")
        stamp = Stamp.of(token)
        if hashlib.new(stamp.hash, note.text.encode()).digest() != stamp.imprint:
            raise Refused(f"The timestamp at size {size} covers different data.")
        self.stamps[size] = (stamp.time, hashlib.sha256(token).hexdigest())
        self.report.ok(
            "time stamps",
            f"The log is consistent with the checkpoint at size {size}, timestamped {stamp.time}.",
        )

    def _is_signed(self, note: Note, size: int) -> None:
        """Require a signature by a trusted key or by an earlier key that the pack lists."""
        if note.signed_by(self.keys):
            return
        before = note.signed_by(self.own)
        if not before:
            raise Refused(
                f"The timestamped checkpoint at size {size} is not signed by a trusted key."
            )
        self.report.limit(
            "time stamps",
            f"The checkpoint at size {size} is signed by {before[0][0]}, an earlier key known "
            "only from the pack. The consistency proof is still valid.",
        )

    def _needed(self, name: str) -> bytes:
        """Read a file that is required to verify a timestamp."""
        if not self.source.has(name):
            raise Refused(f"{name} is missing.")
        return read(self.source, name)


# ── pack.py ───────────────────────────────────────────────────────────────────────────────────────
# Verifying an evidence pack.


class Pack(
    LogChecks, TimestampChecks, EventChecks, PopulationChecks, CompletenessChecks, SampleChecks
):
    """Verifies an evidence pack, from its manifest down to its samples."""

    def verify(self) -> None:
        """Run all checks, continuing after failures."""
        for name, check in (
            ("manifest", self._manifest),
            ("manifest signature", self._signature),
            ("scope", self._scope),
            ("checkpoint", self._checkpoint),
            ("openssl files", self._openssl_files),
            ("tiles", self._tiles),
            ("earlier checkpoint", self._earlier),
            ("time stamps", self._stamps),
            ("events", self._events),
            ("change requests", self._changes),
            ("approvals", self._approvals),
            ("deployments", self._deployments),
            ("lists", self._lists),
            ("statement of completeness", self._statement),
            ("whole log", self._whole_log),
            ("samples", self._samples),
        ):
            with Check(self.report, name):
                check()


# ── receipt.py ────────────────────────────────────────────────────────────────────────────────────
# Verifying an erasure receipt.


class Receipt(PackFiles):
    """Verifies an erasure receipt's files and log entry, and that they match."""

    def verify(self) -> None:
        """Run all checks."""
        for name, check in (
            ("manifest", self._manifest),
            ("manifest signature", self._signature),
            ("entry", self._entry),
        ):
            with Check(self.report, name):
                check()

    def _entry(self) -> None:
        pack_keys = [
            Key.of(line) for line in read(self.source, "log.vkey").decode().split("\n") if line
        ]
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        index, path, note = proof_of(read(self.source, "entry.tlog-proof"))
        keys = trusted_keys or pack_keys
        checkpoint = check_checkpoint(
            self.report, note, keys, self.trust.policy, pinned=bool(trusted_keys)
        )
        raw = read(self.source, "entry.json")
        if root_of_inclusion(index, checkpoint.size, leaf_hash(raw), path) != checkpoint.root:
            raise Refused(f"entry.json is not entry {index} of this log.")
        self._agrees(entry_of(raw), json_of(read(self.source, "receipt.json")))

    def _agrees(self, entry: dict[str, Any], stated: dict[str, Any]) -> None:
        if stated.get("receipt") != "gatehouse.erasure-receipt/v1":
            raise Refused("receipt.json has an unsupported version.")
        body = entry["body"]
        if body.get("type") != "audit.erased":
            raise Refused(
                f"The entry has the type {body.get('type')!r:.60} and does not record an erasure."
            )
        data = body["data"]
        listing = read(self.source, "commitments.jsonl", 64 * SMALL)
        for label, claimed, logged in (
            ("event", stated["event"], entry["id"]),
            ("subject", stated["subject"], data["subject_id"]),
            ("basis", stated["basis"], data["basis"]),
            ("requester", stated["requested_by"], data["requested_by"]),
            ("confirming user", stated["confirmed_by"], data["confirmed_by"]),
            ("erased items", stated["erased"], data["counts"]),
            ("hash", stated["commitments_sha256"], data["commitments_sha256"]),
            ("list", hashlib.sha256(listing).hexdigest(), data["commitments_sha256"]),
            ("number", listing.count(b"\n"), data["commitments"]),
        ):
            if claimed != logged:
                raise Refused(f"The receipt does not match the log entry: {label}.")
        self.report.ok(
            "entry",
            f"The log records that the data of {data['subject_id']} was erased at {entry['at']}, "
            f"and that the {data['commitments']} commitments listed in the receipt can no longer "
            "be opened.",
        )
        self.report.limit("entry", "A receipt cannot prove that no copy of the key or data exists.")


# ── main.py ───────────────────────────────────────────────────────────────────────────────────────

_MARKS = {"ok": "ok   ", "wrong": "WRONG", "unchecked": "?    ", "limit": "limit"}
_CONCLUSIONS = {
    VERIFIED: "VERIFIED, within the limits that are named above.",
    WRONG: "SOMETHING IS WRONG. Do not rely on this.",
    NOT_CHECKED: "NOT VERIFIED: something could not be checked.",
}


def verify(path: str, trust: Trust, *, entry: str | None = None, jobs: int = 1) -> Report:
    """Verify a pack, receipt, log directory or proof."""
    report, workers = Report(), Workers(jobs)
    try:
        with Check(report, "contents"):
            _verify_what_it_is(report, path, trust, entry, workers)
    finally:
        workers.close()
        close_sources()
    return report


def _verify_what_it_is(
    report: Report, path: str, trust: Trust, entry: str | None, workers: Workers
) -> None:
    target = Path(path)
    if not target.exists():
        raise Absent(f"{path} does not exist.")
    if target.is_dir() and not (target / MANIFEST).exists() and (target / "checkpoint").exists():
        verify_log(report, path, trust, workers)
    elif target.is_dir() or zipfile.is_zipfile(path):
        kind = Receipt if source_at(path).has("receipt.json") else Pack
        kind(report, path, trust, workers).verify()
    elif _small_file(path).startswith(b"c2sp.org/tlog-proof@"):
        verify_proof(report, path, entry, trust)
    else:
        raise Absent(f"{path} is not an evidence pack, a log directory or a proof.")


def _keys_given(texts: list[str]) -> list[Key]:
    keys = []
    for text in texts:
        contents = _small_file(text).decode() if Path(text).is_file() else text
        keys += [Key.of(line) for line in contents.splitlines() if line.strip()]
    return keys


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="gatehouse_verify.py",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument(
        "path", help="an evidence pack (ZIP or folder), a log directory or a .tlog-proof file"
    )
    parser.add_argument("--log-key", action="append", default=[], metavar="KEY")
    parser.add_argument("--policy", metavar="FILE")
    parser.add_argument("--signers", metavar="FILE")
    parser.add_argument("--earlier", metavar="FILE")
    parser.add_argument("--entry", metavar="FILE")
    parser.add_argument(
        "--forms", action="store_true", help="check that every entry is canonical JSON"
    )
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, metavar="N")
    parser.add_argument("--json", action="store_true", help="print the results as JSON")
    parser.add_argument(
        "--strict", action="store_true", help="treat limits as checks that could not run"
    )
    return parser.parse_args(argv)


def _trust(options: argparse.Namespace) -> Trust:
    def content(path: str | None) -> bytes | None:
        return None if path is None else _small_file(path)

    policy = content(options.policy)
    return Trust(
        _keys_given(options.log_key),
        None if policy is None else Policy.of(policy),
        content(options.signers),
        content(options.earlier),
        options.forms,
    )


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command; return its exit status."""
    options = _arguments(argv)
    try:
        trust = _trust(options)
    except (Refused, OSError, ValueError) as error:
        sys.stderr.write(f"gatehouse_verify: cannot load the given keys or files: {error}\n")
        return NOT_CHECKED
    report = verify(options.path, trust, entry=options.entry, jobs=max(1, options.jobs))
    status = report.status(strict=options.strict)
    if options.json:
        findings = [
            {"kind": kind, "check": check, "sentence": message}
            for kind, check, message in report.all_findings()
        ]
        document = {"status": status, "conclusion": _CONCLUSIONS[status], "findings": findings}
        _write(json.dumps(document, indent=2, ensure_ascii=True))
        return status
    lines = [
        _printable(f"{_MARKS[kind]}  {check}: {message}")
        for kind, check, message in report.all_findings()
    ]
    _write("\n".join([*lines, _CONCLUSIONS[status]]))
    return status


def _write(text: str) -> None:
    """Write to standard output, ignoring a closed pipe so that the exit status stays correct."""
    try:
        sys.stdout.write(text + "\n")
        sys.stdout.flush()
    except BrokenPipeError:
        # Keep Python's final flush from failing at exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _printable(text: str) -> str:
    """Escape terminal control characters."""
    return "".join(
        character if character.isprintable() else repr(character)[1:-1] for character in text
    )


if __name__ == "__main__":
    sys.exit(main())
