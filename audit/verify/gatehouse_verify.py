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
signatures (PROTOCOL.sshsig); RFC 3161 time stamps; docs/reference/evidence-pack-format.md.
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
from textwrap import shorten
from typing import IO, Any

# ── errors.py ─────────────────────────────────────────────────────────────────────────────────────
# Exceptions for failed checks and for checks that could not run.


class CheckFailed(Exception):
    """A check failed: the input contradicts itself, its signature or its format."""


class MissingInput(Exception):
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

HASH_SIZE = 32
TILE_WIDTH = 256
EMPTY_ROOT = hashlib.sha256(b"").digest()


def leaf_hash(entry: bytes) -> bytes:
    """Return ``SHA-256(0x00 || entry)``."""
    return hashlib.sha256(b"\x00" + entry).digest()


def node_hash(left: bytes, right: bytes) -> bytes:
    """Return ``SHA-256(0x01 || left || right)``."""
    return hashlib.sha256(b"\x01" + left + right).digest()


def compute_inclusion_root(index: int, size: int, leaf: bytes, path: Sequence[bytes]) -> bytes:
    """Compute the root hash from an inclusion proof (RFC 9162, section 2.1.3.2)."""
    if not 0 <= index < size:
        raise CheckFailed(f"A tree of size {size} has no leaf {index}.")
    if any(len(sibling) != HASH_SIZE for sibling in path):
        raise CheckFailed(f"Each hash in the proof must have {HASH_SIZE} bytes.")
    position, last, node = index, size - 1, leaf
    for sibling in path:
        if last == 0:
            raise CheckFailed("The proof is too long.")
        if position & 1 or position == last:
            node = node_hash(sibling, node)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            node = node_hash(node, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise CheckFailed("The proof is too short.")
    return node


def compute_tile_root(data: bytes) -> bytes:
    """Return the root over 256 hashes."""
    sha256 = hashlib.sha256
    nodes = [
        sha256(b"\x01" + data[offset : offset + 2 * HASH_SIZE]).digest()
        for offset in range(0, len(data), 2 * HASH_SIZE)
    ]
    while len(nodes) > 1:
        pairs = iter(nodes)
        nodes = [sha256(b"\x01" + left + right).digest() for left, right in zip(pairs, pairs)]
    return nodes[0]


def compute_frontier(hashes: Iterable[bytes]) -> list[bytes]:
    """Return the roots of the maximal perfect subtrees over up to 255 hashes, left to right."""
    stack: list[bytes] = []
    for size, node in enumerate(hashes):
        bits = size
        while bits & 1:
            node = node_hash(stack.pop(), node)  # noqa: PLW2901 -- moves up the tree
            bits >>= 1
        stack.append(node)
    return stack


def fold_subtrees(nodes: Sequence[bytes]) -> bytes:
    """Combine perfect subtrees of decreasing size into their root hash."""
    if not nodes:
        return EMPTY_ROOT
    root = nodes[-1]
    for left in reversed(nodes[:-1]):
        root = node_hash(left, root)
    return root


def tile_path(level: int | str, index: int, width: int = TILE_WIDTH) -> str:
    """Return a tile's path relative to the log's prefix."""
    groups = [f"{index % 1000:03d}"]
    rest = index // 1000
    while rest:
        groups.insert(0, f"x{rest % 1000:03d}")
        rest //= 1000
    return f"tile/{level}/{'/'.join(groups)}" + ("" if width == TILE_WIDTH else f".p/{width}")


def decode_bundle(bundle: bytes) -> list[bytes]:
    entries, offset, end = [], 0, len(bundle)
    while offset + 2 <= end:
        stop = offset + 2 + (bundle[offset] << 8 | bundle[offset + 1])
        entries.append(bundle[offset + 2 : stop])
        offset = stop
    if offset != end:
        raise CheckFailed("An entry bundle is truncated.")
    return entries


# ── parsing.py ────────────────────────────────────────────────────────────────────────────────────
# Strict parsers for base64, numbers and JSON.

MAX_SAFE_INTEGER = 2**53 - 1
_NUMBER = re.compile(r"0|[1-9][0-9]{0,18}")


def decode_base64(text: str) -> bytes:
    """Decode canonical Base64."""
    try:
        data = base64.b64decode(text.encode("ascii"), validate=True)
    except (binascii.Error, UnicodeEncodeError) as error:
        raise CheckFailed(f"{text!r:.80} is not valid Base64.") from error
    if base64.b64encode(data).decode() != text:
        raise CheckFailed(f"{text!r:.80} is not canonical Base64.")
    return data


def parse_decimal(text: str) -> int:
    """Parse a decimal number without leading zeros."""
    if not _NUMBER.fullmatch(text):
        raise CheckFailed(f"{text!r:.40} is not a decimal number without leading zeros.")
    return int(text)


def _reject_float(text: str) -> Any:
    raise CheckFailed(f"Entries must not contain the non-integer number {text:.40}.")


def _parse_safe_int(text: str) -> int:
    number = int(text) if len(text) < 18 else MAX_SAFE_INTEGER + 1
    if abs(number) > MAX_SAFE_INTEGER:
        raise CheckFailed(
            f"The number {text:.40} is outside the range that JSON parsers handle exactly."
        )
    return number


def _reject_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    result = dict(pairs)
    if len(result) != len(pairs):
        raise CheckFailed("A JSON object has a duplicate key.")
    return result


def parse_json(raw: bytes) -> Any:
    """Parse JSON, rejecting duplicate keys."""
    try:
        return json.loads(raw.decode(), object_pairs_hook=_reject_duplicate_keys)
    except (ValueError, RecursionError) as error:
        raise CheckFailed(f"Invalid JSON: {error!r:.120}.") from error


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
    def parse(cls, text: str) -> Key:
        parts = text.strip().split("+", 2)
        if len(parts) != 3 or not parts[0]:
            raise CheckFailed(f"{text!r:.80} is not a valid verifier key.")
        data = decode_base64(parts[2])
        if not data or _KEY_SIZE.get(data[0]) != len(data) - 1:
            raise CheckFailed(f"The verifier key {parts[0]:.80} has an unsupported type.")
        key = cls(parts[0], data[0], data[1:])
        if key.id.hex() != parts[1]:
            raise CheckFailed(
                f"The hash in the verifier key {parts[0]:.80} does not match the key."
            )
        return key

    def __str__(self) -> str:
        return f"{self.name}+{self.id.hex()}"

    def verify(self, text: str, payload: bytes) -> int | None:
        """Verify a signature on a note and return its time if it is a cosignature."""
        time = None
        if self.type != ED25519:
            if len(payload) < 8:
                raise CheckFailed(f"The cosignature of {self} is truncated.")
            time, payload = int.from_bytes(payload[:8], "big"), payload[8:]
        _verify_signature(self, payload, _build_signed_message(self, text, time or 0))
        return time


def _build_signed_message(key: Key, text: str, time: int) -> bytes:
    if key.type == ED25519:
        return text.encode()
    if key.type == COSIGNATURE:
        return f"cosignature/v1\ntime {time}\n{text}".encode()
    checkpoint = Checkpoint.from_text(text)
    return b"".join(
        (
            b"subtree/v1\n\x00",
            _prefix_length(key.name),
            struct.pack(">Q", time),
            _prefix_length(checkpoint.origin),
            struct.pack(">QQ", 0, checkpoint.size),
            checkpoint.root,
        )
    )


def _prefix_length(text: str) -> bytes:
    data = text.encode()
    if len(data) > 255:
        raise CheckFailed(f"The name {text:.40}… is longer than 255 bytes.")
    return bytes([len(data)]) + data


def _verify_signature(key: Key, signature: bytes, message: bytes) -> None:
    if Ed25519PublicKey is None:
        raise MissingInput(
            "Verifying signatures requires the `cryptography` package. Run: pip install cryptography"
        )
    try:
        if key.type == ML_DSA_COSIGNATURE:
            _ml_dsa_key(key.public).verify(signature, message)
        else:
            Ed25519PublicKey.from_public_bytes(key.public).verify(signature, message)
    except InvalidSignature:
        raise CheckFailed(f"The signature of {key} does not match the text.") from None


def _ml_dsa_key(public: bytes) -> Any:
    try:
        from cryptography.hazmat.primitives.asymmetric import mldsa  # noqa: PLC0415 -- newer releases
    except ImportError:
        raise MissingInput("ML-DSA-44 signatures need a newer release of `cryptography`.") from None
    return mldsa.MLDSA44PublicKey.from_public_bytes(public)


@dataclass(frozen=True)
class Note:
    """A signed note: its text, and (name, key id, payload) of each signature line."""

    text: str
    signatures: tuple[tuple[str, bytes, bytes], ...]

    @classmethod
    def parse(cls, raw: bytes) -> Note:
        """Parse a signed note without verifying it."""
        try:
            decoded = raw.decode()
        except UnicodeDecodeError:
            raise CheckFailed("A signed note must be UTF-8 text.") from None
        if re.search(r"[\x00-\x09\x0b-\x1f]", decoded):
            raise CheckFailed(
                "A signed note must not contain control characters other than newlines."
            )
        text, separator, signature_block = decoded.rpartition("\n\n")
        if not separator or not signature_block.endswith("\n"):
            raise CheckFailed(
                "A signed note must consist of text, an empty line and signature lines."
            )
        lines = signature_block[:-1].split("\n")
        if len(lines) > 100:
            raise CheckFailed("A note must not have more than 100 signatures.")
        return cls(text + "\n", tuple(cls._parse_line(line) for line in lines))

    @staticmethod
    def _parse_line(line: str) -> tuple[str, bytes, bytes]:
        match = re.fullmatch(r"\u2014 ([^\s+]+) (\S+)", line)
        if match is None:
            raise CheckFailed(f"{line!r:.80} is not a valid signature line.")
        data = decode_base64(match[2])
        if len(data) <= 4:
            raise CheckFailed(f"The signature of {match[1]:.80} is empty.")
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
    def from_text(cls, text: str) -> Checkpoint:
        lines = text.split("\n")
        if len(lines) < 4 or lines[-1] or not lines[0]:
            raise CheckFailed(
                "A checkpoint must have at least three lines, each ending with a newline."
            )
        checkpoint = cls(lines[0], parse_decimal(lines[1]), decode_base64(lines[2]))
        if len(checkpoint.root) != HASH_SIZE or (
            checkpoint.size == 0 and checkpoint.root != EMPTY_ROOT
        ):
            raise CheckFailed("The checkpoint's root hash is invalid.")
        return checkpoint


# ── report.py ─────────────────────────────────────────────────────────────────────────────────────
# Verification findings and the exit status.

VERIFIED, FAILED, NOT_CHECKED = 0, 1, 2

MAX_FAILURES_PER_CHECK = 10


@dataclass
class Report:
    """Collects findings: passed, failed and skipped checks, and limits."""

    findings: list[tuple[str, str, str]] = field(default_factory=list)
    _failure_counts: Counter[str] = field(default_factory=Counter)

    def ok(self, check: str, message: str) -> None:
        """Record a passed check."""
        self.findings.append(("ok", check, message))

    def fail(self, check: str, message: str) -> None:
        """Record a failure. After the first ten per check, failures are only counted."""
        self._failure_counts[check] += 1
        if self._failure_counts[check] <= MAX_FAILURES_PER_CHECK:
            self.findings.append(("wrong", check, message))

    def unchecked(self, check: str, message: str) -> None:
        """Record that a check could not run."""
        self.findings.append(("unchecked", check, message))

    def limit(self, check: str, message: str) -> None:
        """Record something that a passing result does not prove."""
        self.findings.append(("limit", check, message))

    def has_failed(self, check: str) -> bool:
        """Return whether a check has failed."""
        return self._failure_counts[check] > 0

    def all_findings(self) -> list[tuple[str, str, str]]:
        """Return the findings, followed by the number of omitted failures per check."""
        summaries = [
            ("wrong", check, f"… and {count - MAX_FAILURES_PER_CHECK} more of this kind.")
            for check, count in self._failure_counts.items()
            if count > MAX_FAILURES_PER_CHECK
        ]
        return self.findings + summaries

    def status(self, *, strict: bool) -> int:
        """Return the exit status."""
        kinds = {kind for kind, _, _ in self.findings}
        if "wrong" in kinds:
            return FAILED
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
        if isinstance(error, MissingInput):
            self._report.unchecked(self._name, str(error))
        elif isinstance(error, CheckFailed):
            self._report.fail(self._name, str(error))
        elif isinstance(error, (OSError, MemoryError)):
            self._report.unchecked(self._name, f"Cannot read the input: {error!r}.")
        elif isinstance(error, Exception):
            # Any parser error or unexpected document structure.
            self._report.fail(self._name, f"The input is malformed: {error!r:.200}.")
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
_ENTRY_FIELDS = {"at", "body", "db", "id", "s", "seq", "v"}
_ENTRY_DECODER = json.JSONDecoder(
    parse_float=_reject_float, parse_int=_parse_safe_int, parse_constant=_reject_float
)
_CANONICAL_ENCODER = json.JSONEncoder(sort_keys=True, separators=(",", ":"), ensure_ascii=False)


def parse_entry(raw: bytes) -> dict[str, Any]:
    """Parse an entry and check that it is canonical, and therefore unambiguous."""
    try:
        entry = _ENTRY_DECODER.decode(raw.decode())
        canonical = _CANONICAL_ENCODER.encode(entry)
    except (ValueError, RecursionError) as error:
        raise CheckFailed(f"An entry is not valid JSON: {error!r:.120}.") from error
    if not isinstance(entry, dict) or entry.keys() != _ENTRY_FIELDS or entry["v"] != 1:
        raise CheckFailed("An entry has missing or unexpected fields.")
    if canonical.encode("utf-8", "surrogatepass") != raw:
        raise CheckFailed(f"The entry {entry['id']!r:.40} is not canonical JSON (RFC 8785).")
    if not isinstance(entry["body"], dict) or not isinstance(entry["seq"], int):
        raise CheckFailed(f"The entry {entry['id']!r:.40} has no body.")
    return entry


def _check_canonical(number: int, entry: bytes) -> None:
    try:
        parse_entry(entry)
    except CheckFailed as error:
        raise CheckFailed(f"Entry {number}: {error}") from None


def _match_entry_tail(entry: bytes) -> re.Match[bytes] | None:
    """Match the fields at an entry's end. Quotes in strings are escaped, so the last ID is the entry's."""
    start = entry.rfind(b'"id":"')
    return None if start < 0 else _TAIL.fullmatch(entry, start)


# ── limits.py ─────────────────────────────────────────────────────────────────────────────────────
# Limits on the size and the file names of untrusted input.

MAX_READ_BYTES = 16 * 1024 * 1024
"""The largest amount of data that is read into memory at once."""

MAX_FILES = 5_000_000
MAX_TOTAL_BYTES = 64 * 1024**3
MAX_COMPRESSION_RATIO = 250
"""Packs contain text, so a higher compression ratio indicates a ZIP bomb."""

_FILE_NAME_PATTERN = re.compile(
    r"[A-Za-z0-9_][A-Za-z0-9._-]{0,199}(?:/[A-Za-z0-9_][A-Za-z0-9._-]{0,199}){0,12}"
)


# ── sources.py ────────────────────────────────────────────────────────────────────────────────────
# Reading files from an untrusted folder or ZIP archive.


class FolderSource:
    """The files in a directory. Rejects links and devices and opens nothing outside it."""

    def __init__(self, path: str) -> None:
        self.path = path
        self._sizes: dict[str, int] = {}
        for base, folders, files in os.walk(path, followlinks=False):
            for name in [*folders, *files]:
                full_path = os.path.join(base, name)  # noqa: PTH118 -- faster for millions of files
                self._add_file(full_path, os.lstat(full_path))

    def _add_file(self, full_path: str, file_stat: os.stat_result) -> None:
        if stat.S_ISDIR(file_stat.st_mode):
            return
        name = os.path.relpath(full_path, self.path).replace(os.sep, "/")
        if not stat.S_ISREG(file_stat.st_mode):
            raise CheckFailed(f"{name!r:.120} is a link or device instead of a regular file.")
        if len(self._sizes) >= MAX_FILES:
            raise CheckFailed(f"There are more than {MAX_FILES} files.")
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
            raise MissingInput(f"{name} is missing.")
        full_path = os.path.join(self.path, *name.split("/"))  # noqa: PTH118 -- a string compared as it is
        return os.fdopen(os.open(full_path, os.O_RDONLY | getattr(os, "O_NOFOLLOW", 0)), "rb")

    def close(self) -> None:
        """Do nothing. A folder has no open resources."""


class ZipSource:
    """The members of a ZIP archive. Unsafe archives are rejected before anything is extracted."""

    def __init__(self, path: str) -> None:
        self.path = path
        try:
            self._zip = zipfile.ZipFile(path)
        except (zipfile.BadZipFile, ValueError, EOFError, NotImplementedError) as error:
            raise CheckFailed(f"Cannot read the ZIP archive: {error}.") from error
        self._members: dict[str, zipfile.ZipInfo] = {}
        try:
            self._reject_bombs(Path(path).stat().st_size)
            for member in self._zip.infolist():
                self._add_member(member)
        except CheckFailed:
            self._zip.close()
            raise

    def _reject_bombs(self, archive_size: int) -> None:
        members = self._zip.infolist()
        if len(members) > MAX_FILES:
            raise CheckFailed(f"The ZIP has more than {MAX_FILES} members.")
        packed = sum(member.compress_size for member in members)
        unpacked = sum(member.file_size for member in members)
        if packed > archive_size:
            raise CheckFailed("The members of the ZIP overlap.")
        if (
            unpacked > MAX_TOTAL_BYTES
            or unpacked > MAX_COMPRESSION_RATIO * archive_size + MAX_READ_BYTES
        ):
            raise CheckFailed(
                f"The ZIP of {archive_size} bytes would expand to {unpacked} bytes. It looks like "
                "a ZIP bomb and was not opened."
            )

    def _add_member(self, member: zipfile.ZipInfo) -> None:
        name = member.orig_filename
        if name != member.filename or not _FILE_NAME_PATTERN.fullmatch(name):
            raise CheckFailed(f"The ZIP has a member with the invalid name {name!r:.120}.")
        if name in self._members:
            raise CheckFailed(f"The ZIP has two members with the name {name}.")
        if member.flag_bits & 1 or member.compress_type not in {0, 8}:
            raise CheckFailed(f"{name} is encrypted or uses an unsupported compression method.")
        kind = stat.S_IFMT(member.external_attr >> 16)
        if kind not in {0, stat.S_IFREG}:
            raise CheckFailed(f"{name} is a link or device instead of a regular file.")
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
            raise MissingInput(f"{name} is missing.")
        return _ZipMemberReader(self._zip, self._members[name])  # type: ignore[return-value]  # the part of a stream that is used

    def close(self) -> None:
        self._zip.close()


class _ZipMemberReader(io.RawIOBase):
    """Reads a ZIP member and reports corruption as a failed check."""

    def __init__(self, archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> None:
        super().__init__()
        self._name = member.filename
        self._inner = self._call_checked(lambda: archive.open(member))

    def _call_checked(self, operation: Callable[[], Any]) -> Any:
        try:
            return operation()
        except (
            zipfile.BadZipFile,
            zlib.error,
            EOFError,
            NotImplementedError,
            RuntimeError,
        ) as error:
            raise CheckFailed(f"{self._name} cannot be unpacked: {error}.") from error

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._call_checked(lambda: self._inner.read(len(buffer)))
        buffer[: len(data)] = data
        return len(data)

    def read(self, size: int = -1) -> bytes:
        return self._call_checked(lambda: self._inner.read(size))  # type: ignore[no-any-return]  # the part of a stream that is used

    def close(self) -> None:
        if not self.closed and hasattr(self, "_inner"):
            self._inner.close()
        super().close()


Source = Any
"""A Folder or a Zip."""


_opened: dict[tuple[str, int], Source] = {}


def open_source(path: str) -> Source:
    """Open a folder or ZIP archive, once per process because file positions cannot be shared."""
    key = (path, os.getpid())
    if key not in _opened:
        _opened[key] = FolderSource(path) if Path(path).is_dir() else ZipSource(path)
    return _opened[key]


def close_sources() -> None:
    for source in _opened.values():
        source.close()
    _opened.clear()


def read_file(source: Source, name: str, limit: int = MAX_READ_BYTES) -> bytes:
    """Return a file's contents.

    Raises:
        MissingInput: The file does not exist.
        CheckFailed: The file exceeds the size limit.
    """
    with closing(source.open(name)) as stream:
        data: bytes = stream.read(limit + 1)
    if len(data) > limit:
        raise CheckFailed(f"{name} is larger than {limit} bytes.")
    return data


def hash_files(path: str, names: list[str]) -> list[tuple[str, str]]:
    """Return each file's SHA-256 hash, or an error message if it is unreadable."""
    source = open_source(path)
    hashes = []
    for name in names:
        digest = hashlib.sha256()
        try:
            with closing(source.open(name)) as stream:
                for chunk in iter(partial(stream.read, 1 << 20), b""):
                    digest.update(chunk)
            hashes.append((name, digest.hexdigest()))
        except (CheckFailed, MissingInput, OSError) as error:
            hashes.append((name, f"cannot read the file ({error})"))
    return hashes


# ── tiles.py ──────────────────────────────────────────────────────────────────────────────────────
# Reading tiles and checking them against their entries.

_LOG_STREAM, _REJECTIONS_MARKER = b"audit-log/1", b'"type":"audit.refusals_settled"'


@dataclass(frozen=True)
class Tiles:
    """The tiles of a tree, under a prefix in a folder or ZIP archive."""

    path: str
    prefix: str
    size: int

    def width(self, level: int, index: int) -> int:
        """Return how many hashes a tile has in this tree."""
        return min(TILE_WIDTH, (self.size >> 8 * level) - index * TILE_WIDTH)

    def count(self, level: int) -> int:
        """Return how many tiles a level has, the partial one included."""
        return -(-(self.size >> 8 * level) // TILE_WIDTH)

    def get(self, level: int, index: int) -> bytes | None:
        """Return a tile's hashes, or None if it is missing. Accepts a wider tile."""
        expected_size = self.width(level, index) * HASH_SIZE
        data = self._read_tile(str(level), index, self.width(level, index), TILE_WIDTH * HASH_SIZE)
        if data is None:
            return None
        if len(data) % HASH_SIZE or len(data) < expected_size:
            raise CheckFailed(
                f"{tile_path(level, index)} has {len(data)} bytes, not {expected_size}."
            )
        return data[:expected_size]

    def bundle(self, index: int) -> list[bytes] | None:
        """Return a bundle's entries, or None if it is missing."""
        width = self.width(0, index)
        data = self._read_tile("entries", index, width, TILE_WIDTH * 65537)
        if data is None:
            return None
        entries = decode_bundle(data)
        if not width <= len(entries) <= TILE_WIDTH:
            raise CheckFailed(
                f"{tile_path('entries', index)} has {len(entries)} entries, not {width}."
            )
        return entries[:width]

    def _read_tile(self, level: str, index: int, width: int, limit: int) -> bytes | None:
        source = open_source(self.path)
        for candidate in dict.fromkeys((width, TILE_WIDTH)):
            name = self.prefix + tile_path(level, index, candidate)
            if source.has(name):
                return read_file(source, name, limit)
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
class ScanResult:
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
class ScanOptions:
    """The checks that a worker runs in addition to hashing.

    Attributes:
        entries: Require the entry bundles.
        forms: Check that each entry is canonical, which takes about four times as long.
        period: Collect the change requests with an event in this period, if given.
    """

    entries: bool
    forms: bool = False
    period: tuple[bytes, bytes] | None = None


def scan_tiles(tiles: Tiles, options: ScanOptions, span: tuple[int, int]) -> ScanResult:
    """Check a range of level-0 tiles against their bundles and look for gaps in streams."""
    result = ScanResult(span[0])
    for index in range(*span):
        try:
            result.roots.append(_scan_tile(tiles, index, result, options))
        except CheckFailed as error:
            result.roots.append(None)
            result.problems.append(str(error))
    return result


def _scan_tile(tiles: Tiles, index: int, result: ScanResult, options: ScanOptions) -> bytes | None:
    hashes = tiles.get(0, index)
    result.tiles += hashes is not None
    if options.entries:
        entries = tiles.bundle(index)
        if entries is None:
            raise CheckFailed(f"The bundle {tile_path('entries', index)} is missing.")
        sha256 = hashlib.sha256
        computed = b"".join([sha256(b"\x00" + entry).digest() for entry in entries])
        if hashes is not None and hashes != computed:
            raise CheckFailed(_first_difference(index, hashes, computed))
        hashes = computed
        result.entries += len(entries)
        _check_streams(index * TILE_WIDTH, entries, result, options)
    if hashes is None or len(hashes) < TILE_WIDTH * HASH_SIZE:
        return None
    return compute_tile_root(hashes)


def _first_difference(index: int, hashes: bytes, computed: bytes) -> str:
    at = next(
        n
        for n in range(TILE_WIDTH)
        if hashes[n * HASH_SIZE :][:HASH_SIZE] != computed[n * HASH_SIZE :][:HASH_SIZE]
    )
    return f"Entry {index * TILE_WIDTH + at} does not match its hash in {tile_path(0, index)}."


def _check_streams(
    first: int, entries: list[bytes], result: ScanResult, options: ScanOptions
) -> None:
    """Check that each stream is numbered consecutively in log order."""
    streams = result.streams
    for number, entry in enumerate(entries, first):
        tail = _match_entry_tail(entry)
        if tail is None or not _HEAD.match(entry):
            result.problems.append(f"Entry {number} has an invalid envelope.")
            continue
        stream, seq = tail[2], int(tail[3])
        # An escaped stream name could be a non-canonical spelling of another name.
        if options.forms or b"\\" in stream:
            _check_canonical(number, entry)
        first_seq, last = streams.get(stream, (seq, seq - 1))
        if seq != last + 1:
            result.gaps.append(Gap(stream, last, seq, number))
        streams[stream] = (first_seq, seq)
        if stream == _LOG_STREAM and _REJECTIONS_MARKER in entry:
            result.refused += _parse_rejections(entry)
        if options.period and stream.startswith(b"change-request/"):
            _collect_change(result, options.period, number, entry, tail)


def _collect_change(
    result: ScanResult,
    period: tuple[bytes, bytes],
    number: int,
    entry: bytes,
    tail: re.Match[bytes],
) -> None:
    """Collect the change requests and note which had an event in the period."""
    since, until = period
    if since <= entry[7:34] < until:
        result.active.add(tail[2])
    # Use the sequence number, because the type could be spelled in a way that evades a search.
    if tail[3] == b"1":
        result.submitted.append((number, entry))


def _parse_rejections(entry: bytes) -> list[tuple[bytes, int]]:
    """Return the streams and sequence numbers of the rejected entries that an entry lists."""
    body = parse_entry(entry)["body"]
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
        for result in self._pool.imap(function, self._throttle(tasks, ahead)):
            ahead.release()
            yield result

    def _throttle(self, tasks: Iterable[Any], ahead: threading.Semaphore) -> Iterator[Any]:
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
            width = (size >> 8 * level) % TILE_WIDTH
            if width:
                data = self.tiles.get(level, size >> 8 * (level + 1))
                if data is None:
                    raise MissingInput(f"The tiles needed for size {size} are missing.")
                nodes += compute_frontier(
                    data[offset : offset + HASH_SIZE]
                    for offset in range(0, width * HASH_SIZE, HASH_SIZE)
                )
        return fold_subtrees(nodes)


def rebuild_tree(
    report: Report, check: str, workers: Workers, tiles: Tiles, options: ScanOptions, *, whole: bool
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
    for part in workers.map(partial(scan_tiles, tiles, options), spans):
        below += part.roots
        tree.tiles_seen += part.tiles
        tree.entries += part.entries
        tree.submitted += part.submitted
        tree.active |= part.active
        gaps += part.gaps + _join_streams(tree.streams, part)
        for stream, seq in part.refused:
            refused[stream].add(seq)
        for problem in part.problems:
            report.fail(check, problem)
    tree.explained = _report_gaps(report, check, gaps, refused)
    if whole and tree.tiles_seen < tiles.count(0):
        missing = tiles.count(0) - tree.tiles_seen
        report.fail(check, f"{missing} of {tiles.count(0)} tiles of level 0 are missing.")
    tree.root = fold_subtrees(_verify_levels(tiles, below))
    return tree


def _report_gaps(
    report: Report, check: str, gaps: list[Gap], refused: dict[bytes, set[int]]
) -> int:
    """Report unexplained gaps and return the number of explained ones."""
    rejected_numbers = {stream: sorted(numbers) for stream, numbers in refused.items()}
    explained = []
    for gap in gaps:
        if gap.is_explained(rejected_numbers):
            explained.append(gap)
        else:
            report.fail(check, str(gap))
    if explained:
        report.limit(
            check,
            f"Stream gaps that the log explains: {len(explained)}. The missing entries were "
            f"rejected and reviewed (audit.refusals_settled). {explained[0]}",
        )
    return len(explained)


def _join_streams(streams: dict[bytes, int], part: ScanResult) -> list[Gap]:
    gaps = []
    for stream, (first, last) in part.streams.items():
        before = streams.get(stream, 0)
        if first != before + 1:
            gaps.append(Gap(stream, before, first, part.first * TILE_WIDTH))
        streams[stream] = last
    return gaps


def _verify_levels(tiles: Tiles, below: list[bytes | None]) -> list[bytes]:
    """Check every level against the one below it; return the perfect subtrees, largest first."""
    parts: list[list[bytes]] = [_get_level_frontier(tiles, 0)]
    level = 1
    while tiles.size >> 8 * level:
        above: list[bytes | None] = []
        for index in range(tiles.count(level)):
            hashes = _verify_parent_tile(tiles, level, index, below)
            full = len(hashes) == TILE_WIDTH
            above.append(compute_tile_root(b"".join(hashes)) if full else None)
        parts.append(_get_level_frontier(tiles, level))
        below, level = above, level + 1
    return [node for part in reversed(parts) for node in part]


def _verify_parent_tile(
    tiles: Tiles, level: int, index: int, below: list[bytes | None]
) -> list[bytes]:
    data = tiles.get(level, index)
    if data is None:
        raise CheckFailed(f"The tile {tile_path(level, index)} is missing.")
    hashes = [data[offset : offset + HASH_SIZE] for offset in range(0, len(data), HASH_SIZE)]
    for number, node in enumerate(hashes, index * TILE_WIDTH):
        computed = below[number] if number < len(below) else None
        if computed is not None and computed != node:
            raise CheckFailed(
                f"{tile_path(level - 1, number)} does not match its hash in {tile_path(level, index)}."
            )
    return hashes


def _get_level_frontier(tiles: Tiles, level: int) -> list[bytes]:
    width = (tiles.size >> 8 * level) % TILE_WIDTH
    if not width:
        return []
    data = tiles.get(level, tiles.size >> 8 * (level + 1))
    if data is None:
        raise CheckFailed(f"The partial tile of level {level} is missing.")
    return compute_frontier(
        data[offset : offset + HASH_SIZE] for offset in range(0, len(data), HASH_SIZE)
    )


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
    def parse(cls, raw: bytes) -> Policy:
        policy = cls()
        for number, line in enumerate(raw.decode("utf-8", "surrogateescape").split("\n"), 1):
            tokens = line.split()
            if not tokens or tokens[0].startswith("#"):
                continue
            try:
                policy._parse_directive(*tokens)
            except (KeyError, TypeError, ValueError) as error:
                raise CheckFailed(
                    f"Line {number} of the policy is invalid: {line!r:.60}."
                ) from error
        if not policy.quorum:
            raise CheckFailed("The policy has no quorum line.")
        return policy

    def _parse_directive(self, directive: str, *rest: str) -> None:
        if directive == "log" and rest:
            self.logs.append(self._require_unique(Key.parse(rest[0]), self.logs))
        elif directive == "witness" and len(rest) > 1:
            self._require_new_name(rest[0])
            self.witnesses[rest[0]] = self._require_unique(
                Key.parse(rest[1]), self.witnesses.values()
            )
        elif directive == "group" and len(rest) > 2:
            self._require_new_name(rest[0])
            self._add_group(rest[0], rest[1], rest[2:])
        elif directive == "quorum" and len(rest) == 1 and not self.quorum:
            if rest[0] != "none" and not self._is_defined(rest[0]):
                raise ValueError(rest[0])
            self.quorum = rest[0]
        else:
            raise ValueError(directive)

    def _add_group(self, name: str, threshold: str, members: tuple[str, ...]) -> None:
        needed = {"any": 1, "all": len(members)}.get(threshold) or parse_decimal(threshold)
        taken = [member for _, others in self.groups.values() for member in others]
        if not 1 <= needed <= len(members) or not all(map(self._is_defined, members)):
            raise ValueError(name)
        if len({*taken, *members}) != len(taken) + len(members):
            raise CheckFailed(
                f"A member of the policy's group {name:.80} is listed more than once."
            )
        self.groups[name] = (needed, members)

    @staticmethod
    def _require_unique(key: Key, others: Iterable[Key]) -> Key:
        """Return the key if it is unique. One key under two names would count twice."""
        if any(key.public == other.public for other in others):
            raise CheckFailed(f"The policy lists the key of {key.name:.80} twice.")
        return key

    def _is_defined(self, name: str) -> bool:
        return name in self.witnesses or name in self.groups

    def _require_new_name(self, name: str) -> None:
        if name == "none" or self._is_defined(name):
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
class TrustRoots:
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
    note = Note.parse(raw)
    checkpoint = Checkpoint.from_text(note.text)
    witnesses = list(policy.witnesses.values()) if policy else []
    signed = note.signed_by([*keys, *witnesses])
    logs = [key for key, _ in signed if key in keys]
    if not logs:
        names = ", ".join(map(str, keys)) or "none was given"
        raise CheckFailed(f"The checkpoint is not signed by a trusted key ({names}).")
    # A cosigning key has its own name, and its signature already covers the log's origin.
    for key in logs:
        if key.type == ED25519 and key.name != checkpoint.origin:
            raise CheckFailed(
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
        raise CheckFailed(
            f"The witness quorum {policy.quorum} is not met. Cosigned by {names or 'no witness'}."
        )


def check_earlier(
    report: Report, raw: bytes, keys: list[Key], current: Checkpoint, tree: Tree, *, whole: bool
) -> None:
    """Check that the tree extends an earlier checkpoint. A pack may predate that checkpoint."""
    note = Note.parse(raw)
    earlier = Checkpoint.from_text(note.text)
    if not note.signed_by(keys):
        raise CheckFailed("The earlier checkpoint is not signed by a trusted key.")
    if earlier.origin != current.origin:
        raise CheckFailed(f"The earlier checkpoint belongs to a different log, {earlier.origin}.")
    if earlier.size > current.size:
        if whole:
            raise CheckFailed(f"The log shrank from {earlier.size} to {current.size} entries.")
        raise MissingInput(
            f"Your checkpoint ({earlier.size} entries) is newer than the pack ({current.size} "
            "entries). To check consistency, verify a copy of the log and pass the pack's "
            "log/checkpoint with --earlier."
        )
    if tree.root_at(earlier.size) != earlier.root:
        raise CheckFailed(
            f"The first {earlier.size} entries do not match the earlier checkpoint. The log was "
            "rewritten or forked."
        )
    report.ok(
        "earlier checkpoint",
        f"The log is consistent with the earlier checkpoint of {earlier.size} entries.",
    )


# ── log.py ────────────────────────────────────────────────────────────────────────────────────────
# Verifying a published log directory or a single inclusion proof.


def verify_log(report: Report, path: str, trust: TrustRoots, workers: Workers) -> None:
    """Verify a published log's entries, tiles and signed root, and any earlier checkpoint."""
    source = open_source(path)
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    pinned = bool(keys)
    if not keys and source.has("log.vkey"):
        keys = [
            Key.parse(line) for line in read_file(source, "log.vkey").decode().split("\n") if line
        ]
    if not keys:
        raise MissingInput("Pass the log's verifier key with --log-key.")
    checkpoint = check_checkpoint(
        report, read_file(source, "checkpoint"), keys, trust.policy, pinned=pinned
    )
    tiles = Tiles(path, "", checkpoint.size)
    options = ScanOptions(entries=True, forms=trust.forms)
    tree = rebuild_tree(report, "tiles", workers, tiles, options, whole=True)
    if tree.root != checkpoint.root:
        raise CheckFailed(
            f"The tiles have the root hash {tree.root.hex()}, which is not the signed root."
        )
    if not report.has_failed("tiles"):
        exception = ", except for those that the log explains" if tree.explained else ""
        report.ok(
            "tiles",
            f"{tree.entries} entries in {tree.tiles_seen} tiles match the signed root; "
            f"{len(tree.streams)} streams are numbered from 1 without gaps{exception}.",
        )
        report_canonical_check(report, forms=trust.forms)
    if trust.earlier is None:
        report.limit(
            "earlier checkpoint",
            "Pass an earlier checkpoint with --earlier to verify that the log was not rewritten.",
        )
        return
    with Check(report, "earlier checkpoint"):
        check_earlier(report, trust.earlier, keys, checkpoint, tree, whole=True)


def report_canonical_check(report: Report, *, forms: bool) -> None:
    """Report whether the entries were checked for canonical form."""
    if forms:
        report.ok("entries", "Every entry is canonical JSON (RFC 8785).")
    else:
        report.limit(
            "entries",
            "The log's entries were not all checked for canonical form. Pass --forms to check "
            "them, which takes about four times as long.",
        )


def verify_proof(report: Report, path: str, entry: str | None, trust: TrustRoots) -> None:
    if entry is None:
        raise MissingInput("Pass the entry file with --entry EVENT.json.")
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    if not keys:
        raise MissingInput("Pass the log's verifier key with --log-key.")
    index, nodes, raw = parse_proof(_read_small_file(path))
    checkpoint = check_checkpoint(report, raw, keys, trust.policy, pinned=True)
    data = _read_small_file(entry)
    if compute_inclusion_root(index, checkpoint.size, leaf_hash(data), nodes) != checkpoint.root:
        raise CheckFailed(
            f"{entry} is not entry {index} of this log. The proof does not match the root hash."
        )
    report.ok("proof", f"The {len(data)} bytes are entry {index} of {checkpoint.origin}.")
    parsed = parse_entry(data)
    report.ok(
        "entry",
        f"The entry records {parsed['body'].get('type')} in {parsed['s']} at {parsed['at']}.",
    )


def parse_proof(raw: bytes) -> tuple[int, list[bytes], bytes]:
    """Return the index, the path and the checkpoint of a ``.tlog-proof``."""
    head, separator, checkpoint = raw.partition(b"\n\n")
    lines = head.decode("ascii", "replace").split("\n")
    if not separator or lines.pop(0) != "c2sp.org/tlog-proof@v1":
        raise CheckFailed("The file is not a proof. Its first line must be c2sp.org/tlog-proof@v1.")
    if lines and lines[0].startswith("extra "):
        lines.pop(0)
    if not lines or not lines[0].startswith("index ") or len(lines) > 64:
        raise CheckFailed("The proof has no index, or its path is too long.")
    index = parse_decimal(lines.pop(0)[len("index ") :])
    return index, [decode_base64(line) for line in lines], checkpoint


def _read_small_file(path: str) -> bytes:
    with Path(path).open("rb") as stream:
        data = stream.read(MAX_READ_BYTES + 1)
    if len(data) > MAX_READ_BYTES:
        raise CheckFailed(f"{path} is larger than {MAX_READ_BYTES} bytes.")
    return data


# ── rows.py ───────────────────────────────────────────────────────────────────────────────────────
# CSV rows of an evidence pack, and the values that audit log entries imply for them.

_GUARDED = re.compile("'+(?:[ \u00a0\t\r\n]*[=+\\-@\uff1d\uff0b\uff0d\uff20]|[\t\r\n])")

_APPROVAL_COLUMNS = {
    "approval": "data.approval",
    "change_request": "object.label",
    "person": "actor.id",
    "roles": "data.roles",
    "reauthentication": "data.reauthentication",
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
        {**_APPROVAL_COLUMNS, "decision": "=approved", "meaning": "=approval"},
    ),
    "releases.rejected": (
        "approvals",
        {**_APPROVAL_COLUMNS, "decision": "=rejected", "meaning": "=rejection"},
    ),
    "deployments.started": (
        "deployments",
        {"deployment": "object.id", "project": "project", "started_at": "@at"},
    ),
    "deployments.report_only_started": (
        "report_only_deployments",
        {
            "deployment": "object.id",
            "project": "project",
            "started_at": "@at",
            "would_block": "data.would_block",
        },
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
    "releases.validated": (
        "validations",
        {
            "validation": "data.validation",
            "project": "project",
            "model": "object.label",
            "digest": "data.digest",
            "outcome": "data.result",
            "expires_on": "data.expires_on",
            "validated_by": "actor.id",
            "validated_at": "@at",
            "documents": "data.documents",
        },
    ),
    "releases.condition_set": (
        "conditions",
        {
            "condition": "data.condition",
            "project": "project",
            "owner": "data.assignee",
            "due_on": "data.due_on",
            "set_by": "actor.id",
            "set_at": "@at",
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

FAILURE_COLUMNS = {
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
    "failed_or_denied": tuple(FAILURE_COLUMNS),
    **{name: tuple(columns) for name, columns in ROWS.values()},
}
"""The columns of each population file that derive from an entry, in addition to ``leaf_index``."""

_CELL_SEPARATOR = "\x1f"
_WILDCARD = "\x00"
"""Matches any cell. Used when an entry has an unexpected structure."""
_FAILURE_OUTCOMES = frozenset({"failure", "denied", "error"})


def derive_rows(index: int, leaf: bytes, entry: dict[str, Any]) -> Iterator[tuple[str, str, str]]:
    """Yield the population file, row key and expected cells of each row that an entry implies."""
    body = entry["body"]
    envelope = {"at": entry["at"], "s": entry["s"], "seq": entry["seq"], "leaf": leaf.hex()}
    name, paths = ROWS.get(body.get("type"), ("", {}))
    if name:
        key = _cell(envelope, body, "data.membership") if name == "memberships" else entry["id"]
        yield name, key, _cells(index, envelope, body, paths)
    if body.get("outcome") in _FAILURE_OUTCOMES:
        yield "failed_or_denied", entry["id"], _cells(index, envelope, body, FAILURE_COLUMNS)


def _cells(index: int, envelope: dict[str, Any], body: Any, paths: dict[str, str]) -> str:
    return _CELL_SEPARATOR.join(
        [str(index), *(_cell(envelope, body, path) for path in paths.values())]
    )


def _cell(envelope: dict[str, Any], body: Any, path: str) -> str:
    """Return the value at a path, formatted as a CSV cell."""
    if path[0] == "=":
        return path[1:]
    if path[0] == "@":
        return str(envelope[path[1:]])
    value = body
    for key in path.lstrip("#?").split("."):
        if not isinstance(value, dict):
            return _WILDCARD
        value = value.get(key)
    if isinstance(value, list):
        return str(len(value)) if path[0] == "#" else " ".join(map(str, value))
    if value is None:
        return _WILDCARD if path[0] == "?" else ""
    return str(value) if type(value) in (str, int) else _WILDCARD


_CLOCK_TOLERANCE = timedelta(minutes=5)
"""Rows use the application's clock, while entries use the database's."""


def cell_matches(column: str, cell: str, expected: str) -> bool:
    if expected in (cell, _WILDCARD):
        return True
    if not column.endswith("_at") or not cell or not expected:
        return False
    with suppress(ValueError):
        return abs(_parse_time(cell) - _parse_time(expected)) <= _CLOCK_TOLERANCE
    return False


def _parse_time(text: str) -> datetime:
    return datetime.strptime(text[:19], "%Y-%m-%dT%H:%M:%S")  # noqa: DTZ007 -- both are UTC


def read_csv_rows(source: Source, name: str) -> Iterator[dict[str, str]]:
    """Yield the rows of a CSV file (RFC 4180), removing the formula injection guard."""
    stream = io.BufferedReader(source.open(name))
    with io.TextIOWrapper(stream, encoding="utf-8", newline="") as text:
        rows = csv.reader(text, strict=True)
        header = next(rows, None)
        if not header or len(set(header)) != len(header):
            raise CheckFailed(f"{name} has no header or has a duplicate column.")
        for row in rows:
            if len(row) != len(header):
                raise CheckFailed(f"{name} has a row of {len(row)} cells, not {len(header)}.")
            cells = (cell[1:] if _GUARDED.match(cell) else cell for cell in row)
            yield dict(zip(header, cells))


# ── rules.py ──────────────────────────────────────────────────────────────────────────────────────
# Compliance rules, and the event types and change request states that they depend on.

RULES_MET, RULES_NOT_MET, DEPLOYMENT_STARTED = (
    "releases.all_rules_met",
    "releases.checking",
    "deployments.started",
)
REPORT_ONLY_STARTED = "deployments.report_only_started"
EMERGENCY, REVIEWED = "emergency", "releases.reviewed"
RULES = {
    "approval before deployment": "Every deployment started after its approval rules were met",
    "separation of duties": "No user approved a change they requested or a release they created",
    "emergency changes": "Emergency changes were reviewed afterwards",
}
"""The rules for every change request, matching Gatehouse's built-in controls."""

OPEN_STATES = frozenset(
    {"submitted", "checking", "blocked", "awaiting_approval", "approved", "scheduled", "queued"}
)
"""States of a change request before deployment starts."""
FINAL_STATES = frozenset(
    {
        *("deployed", "failed", "errored", "aborted_by_freeze", "rolled_back"),
        *("rejected", "expired", "withdrawn", "superseded"),
    }
)
"""States in which a change request's approvals and deployments are final."""


# ── events.py ─────────────────────────────────────────────────────────────────────────────────────
# Reading audit events from ``events.jsonl``.

_LINE_END = re.compile(rb',"index":(0|[1-9][0-9]{0,18}),"leaf_hash":"([0-9a-f]{64})"\}')
_REPLAYED_TYPES = frozenset(
    {
        "catalog.artifact_version_registered",
        "catalog.environment_changed",
        "catalog.environment_created",
        "deployments.errored",
        "deployments.failed",
        DEPLOYMENT_STARTED,
        REPORT_ONLY_STARTED,
        "deployments.succeeded",
        RULES_MET,
        "releases.approvals_voided",
        "releases.approved",
        "releases.blocked",
        "releases.confirmed",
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
    def from_invalid_line(cls, line: bytes, flaw: str) -> Event:
        """Return a placeholder for a modified entry, so that it causes no follow-up errors."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        tail = _TAIL.search(line, 0, at) if end else None
        if end is None or tail is None:
            raise CheckFailed(flaw)
        uid, stream = tail[1].decode(), json.loads(b'"' + tail[2] + b'"')
        return cls(
            int(end[1]), b"", uid, "", stream, int(tail[3]), "", None, (None, None), flaw=flaw
        )

    @classmethod
    def from_line(cls, line: bytes) -> Event:
        """Parse a line of events.jsonl: ``{"entry":…,"index":…,"leaf_hash":…}``."""
        at = line.rfind(b',"index":')
        end = _LINE_END.fullmatch(line, at) if at > 0 else None
        if end is None or not line.startswith(b'{"entry":'):
            raise CheckFailed(f"Invalid line in events.jsonl: {line[:60]!r}…")
        raw = line[9:at]
        leaf = leaf_hash(raw)
        if leaf.hex().encode() != end[2]:
            raise CheckFailed(f"Entry {end[1].decode()} does not match its leaf hash.")
        return cls.from_entry(int(end[1]), leaf, parse_entry(raw))

    @classmethod
    def from_entry(cls, index: int, leaf: bytes, entry: dict[str, Any]) -> Event:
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
            body if kind in _REPLAYED_TYPES else None,
            (data.get("before"), data.get("after")),
            tuple(derive_rows(index, leaf, entry)),
        )


def parse_event_block(block: bytes) -> list[Event] | str:
    """Parse a block of lines. Return an error message if a line's index is unreadable."""
    try:
        return [_parse_event_line(line) for line in block.split(b"\n") if line]
    except CheckFailed as error:
        return str(error)


def _parse_event_line(line: bytes) -> Event:
    try:
        return Event.from_line(line)
    except CheckFailed as error:
        return Event.from_invalid_line(line, str(error))
    except (AttributeError, TypeError, KeyError, RecursionError) as error:
        return Event.from_invalid_line(line, f"An entry has an invalid structure: {error!r:.120}.")


def iter_line_blocks(stream: IO[bytes]) -> Iterator[bytes]:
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
            raise CheckFailed("A line exceeds the maximum entry size.")
    if rest:
        raise CheckFailed("The last line is truncated.")


# ── history.py ────────────────────────────────────────────────────────────────────────────────────
# Replaying the history of each change request from its audit events.

_REQUIRED = re.compile(r"([0-9]+) of [a-z0-9]")
"""Matches the counts in "1 of engineering, 2 of security"."""


def _format_yes_no(condition: object) -> str:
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
    confirmations: dict[Any, tuple[Any, Any]] = field(default_factory=dict)
    """The valid confirmations as (user, approval statement)."""
    signed: dict[Any, tuple[str, str]] = field(default_factory=dict)
    counted: set[Any] = field(default_factory=set)
    deployments: dict[Any, bool] = field(default_factory=dict)
    report_only: set[Any] = field(default_factory=set)
    """The report-only deployments, which are not in ``deployments``."""
    endings: dict[Any, tuple[str, str]] = field(default_factory=dict)

    @property
    def requester(self) -> Any:
        return self.body["actor"]["id"]

    @property
    def is_over(self) -> bool:
        """Whether approvals and deployments are final. A rollback or review may still follow."""
        return self.state in FINAL_STATES and self.deployments.keys() <= self.endings.keys()

    @property
    def data(self) -> dict[str, Any]:
        """The data of the submission event."""
        data: dict[str, Any] = self.body.get("data") or {}
        return data

    def is_invalidated(self, approval: str) -> bool:
        """Return whether an approval, identified by its ID in the CSV file, was invalidated."""
        approved = {
            str(key) for key, (_, decision) in self.signed.items() if decision == "approved"
        }
        return approval in approved and approval not in map(str, self.approvals)


class HistoryReplay:
    """Replays events in log order and reports rule violations."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self.changes: dict[int, Change] = {}
        self.streams: dict[str, int] = {}
        self.truncated_streams: set[str] = set()
        self._release_creators: dict[Any, Any] = {}
        self._models: dict[Any, Any] = {}
        self._contents: dict[Any, list[Any]] = {}
        self._environments: dict[Any, dict[str, Any]] = defaultdict(dict)
        self.flawed: set[str] = set()
        self._unknown_creator_count = 0
        self.period = ("", "~")
        self._handlers = {
            "catalog.artifact_version_registered": self._on_version_registered,
            "catalog.environment_changed": self._on_environment_changed,
            "catalog.environment_created": self._on_environment_created,
            "deployments.errored": self._on_deployment_ended,
            "deployments.failed": self._on_deployment_ended,
            DEPLOYMENT_STARTED: self._on_deployment_started,
            REPORT_ONLY_STARTED: self._on_report_only_started,
            "deployments.succeeded": self._on_deployment_ended,
            RULES_MET: self._on_all_rules_met,
            "releases.approvals_voided": self._on_approvals_invalidated,
            "releases.approved": self._on_decision,
            "releases.awaiting_approval": self._on_awaiting_approval,
            RULES_NOT_MET: self._on_checking,
            "releases.confirmed": self._on_confirmed,
            "releases.deployed": self._on_deployed,
            "releases.deploying": self._on_deploying,
            "releases.policy_activated": self._on_policy_activated,
            "releases.rejected": self._on_decision,
            REVIEWED: self._on_reviewed,
            "releases.sealed": self._on_release_created,
        }

    def replay(self, event: Event) -> None:
        """Process the next event."""
        self._check_sequence(event)
        if event.flaw:
            self.flawed.add(event.stream)
        if event.stream in self.flawed:
            return  # an incomplete history would cause false errors
        change = self._get_change(event)
        if change is not None:
            self._apply_transition(change, event)
        handler = self._handlers.get(event.type)
        if handler is None or event.body is None:
            return
        try:
            handler(change, event, event.body, event.body.get("data") or {})
        except (AttributeError, LookupError, TypeError) as error:
            # An event inserted directly into the database can have any structure and must not stop
            # the replay.
            self._report_error(
                "events",
                f"Entry {event.index} ({event.type}) has an unexpected structure: {error!r:.80}.",
            )

    def _check_sequence(self, event: Event) -> None:
        last = self.streams.get(event.stream)
        if last is None and event.seq != 1:
            self.truncated_streams.add(event.stream)
            if event.stream.startswith("change-request/"):
                self._report_error(
                    "streams", f"{event.stream} starts at event {event.seq} instead of 1."
                )
        elif last is not None and event.seq != last + 1:
            self._report_error("streams", f"{event.stream} jumps from event {last} to {event.seq}.")
        self.streams[event.stream] = event.seq

    def _get_change(self, event: Event) -> Change | None:
        kind, _, key = event.stream.partition("/")
        if kind != "change-request" or not key.isascii() or not key.isdigit():
            return None
        number = int(key)
        if event.type == "releases.submitted" and event.body is not None:
            if number in self.changes:
                self._report_error("streams", f"CR-{number} was submitted twice.")
                return None
            change = self.changes[number] = Change(number, event.index, event.at, event.body)
            return change
        return self.changes.get(number)

    def _apply_transition(self, change: Change, event: Event) -> None:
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
            self._report_error(
                "life cycle",
                f"CR-{change.number} was in state {change.state}, but its next transition starts "
                f"from {before}.",
            )
        change.state = after

    def _report_error(self, check: str, message: str) -> None:
        self._report.fail(check, message)

    def _on_version_registered(
        self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]
    ) -> None:
        if data.get("kind") == "model":
            self._models[data.get("digest")] = body["actor"]["id"]

    def _on_release_created(
        self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]
    ) -> None:
        label = body["object"]["label"]
        self._release_creators[label] = body["actor"]["id"]
        self._contents[label] = data.get("digests") or []

    def _on_decision(
        self, change: Change | None, e: Event, body: dict[str, Any], data: Any
    ) -> None:
        if change is None:
            return
        actor = body["actor"]["id"]
        decision = e.type.rpartition(".")[2]
        change.signed[data.get("approval")] = (actor, decision)
        # A new decision replaces the approver's earlier approval.
        for approval, (signer, *_) in list(change.approvals.items()):
            if signer == actor:
                del change.approvals[approval]
        change.confirmations = {
            key: row for key, row in change.confirmations.items() if row[0] != actor
        }
        if decision == "approved":
            change.approvals[data.get("approval")] = (actor, data.get("statement_digest"), e.at)

    def _on_confirmed(
        self, change: Change | None, _e: Event, body: dict[str, Any], data: Any
    ) -> None:
        if change is not None:
            change.confirmations[data["approval"]] = (body["actor"]["id"], data["statement_digest"])

    def _on_approvals_invalidated(
        self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]
    ) -> None:
        if change is not None:
            for approval in data.get("approvals") or []:
                change.approvals.pop(approval, None)
                change.confirmations.pop(approval, None)

    def _on_checking(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            change.granted, change.required = False, None
            change.statement = data.get(
                "statement_digest"
            )  # older entries do not include the new digest

    def _on_awaiting_approval(
        self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]
    ) -> None:
        if change is not None:
            change.required = sum(map(int, _REQUIRED.findall(data["rules"])))

    def _on_deploying(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.began_at = change.began_at or event.at

    def _on_deployed(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.deployed_at = event.at

    def _on_deployment_ended(
        self, change: Change | None, event: Event, body: dict[str, Any], _d: Any
    ) -> None:
        if change is not None:
            change.endings[body["object"]["id"]] = (event.type.rpartition(".")[2], event.at)

    def _on_environment_created(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        self._environments[body["object"]["label"]]["tier"] = data["tier"]

    def _on_environment_changed(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        environment = body["object"]["label"]
        if "name" in data["changed"]:
            project = environment.rpartition("/")[0]
            self._environments[environment] = self._environments.pop(
                f"{project}/{data['changed']['name'][0]}", {}
            )
            for former in data.get("former_names", ()):
                self._environments[f"{project}/{former}"] = self._environments[environment]
        if "tier" in data["changed"]:
            self._environments[environment]["tier"] = data["changed"]["tier"][1]

    def _on_policy_activated(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        policies = self._environments[body["object"]["label"]].setdefault("policies", set())
        policies.add((data["policy"], data["digest"]))

    def _on_all_rules_met(self, change: Change | None, event: Event, _b: Any, data: Any) -> None:
        if change is None:
            return
        change.granted, change.met_at = True, event.at
        change.counted = set()
        for item in data.get("counted") or []:
            approval = item.get("approval")
            actor, statement, _ = change.approvals.get(approval, (None, None, ""))
            if actor is None or statement != data.get("statement_digest"):
                self._report_error(
                    "approvals",
                    f"CR-{change.number} counted approval {approval}, which was not valid at that "
                    "point or covers a different approval statement.",
                )
                continue
            change.counted.add(actor)
            self._check_separation_of_duties(change, actor)
        self._check_second_person(change, data)

    def _check_second_person(self, change: Change, data: Any) -> None:
        """An approving author needs one person more than the rules require, and an unknown author two."""
        people = change.counted | {
            actor
            for actor, statement in change.confirmations.values()
            if statement == data.get("statement_digest")
        }
        needed = (change.required or 1) + 1 if data.get("by_authors") else 0
        if len(people) < max(needed, 2 if data.get("needs_two_people") else 0):
            self._report_error(
                "separation of duties",
                f"CR-{change.number} was approved without a second person for an author's commits.",
            )

    def _check_separation_of_duties(self, change: Change, actor: Any) -> None:
        label = f"{change.body.get('project')} {change.data.get('release')}"
        if label not in self._release_creators:
            self._unknown_creator_count += 1
        models = {self._models.get(digest) for digest in self._contents.get(label, [])}
        for action, actors in (
            ("requested", {change.requester}),
            ("created the release of", {self._release_creators.get(label)}),
            ("registered a model in", models),
        ):
            # A rollback returns to content that ran there, so only its requester is excluded.
            if actor in actors and (action == "requested" or change.data.get("kind") != "rollback"):
                self._report_error(
                    "separation of duties",
                    f"{actor} {action} CR-{change.number} and also approved it.",
                )

    def _on_deployment_started(
        self, change: Change | None, _e: Event, body: dict[str, Any], _d: Any
    ) -> None:
        if change is None:
            return
        change.deployments[body["object"]["id"]] = change.granted
        if not change.granted:
            self._report_error(
                "approval before deployment",
                f"CR-{change.number} was deployed before every approval rule was met.",
            )

    def _on_report_only_started(
        self, change: Change | None, _e: Event, body: dict[str, Any], _d: Any
    ) -> None:
        if change is not None:
            change.report_only.add(body["object"]["id"])

    def _on_reviewed(self, change: Change | None, *_: Any) -> None:
        if change is not None:
            change.reviewed = True

    def get_expected_cells(self, change: Change) -> dict[str, Any]:
        """Return the expected CSV values for a change request, with None for unknown values."""
        label = f"{change.body.get('project')} {change.data.get('release')}"
        environment = self._environments.get(
            f"{change.body.get('project')}/{change.data.get('environment')}", {}
        )
        creator = self._release_creators.get(label)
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
            "confirmed_by": " ".join(sorted(str(row[0]) for row in change.confirmations.values())),
            "approver_is_requester": _format_yes_no(change.requester in approvers)
            if approvers
            else "",
            "approver_is_sealer": (_format_yes_no(creator in approvers) if approvers else "")
            if creator
            else None,
            "first_approved_at": min(times, default=""),
            "last_approved_at": max(times, default=""),
            "rules_met_at": change.met_at,
            "deployment_started_at": change.began_at,
            "deployed_at": change.deployed_at,
            "approval_before_deployment": _format_yes_no(all(begun)) if begun else "",
            "first_leaf": change.index,
            "last_leaf": change.last,
        }

    def is_in_scope(self, change: Change, scope: dict[str, Any]) -> bool:
        """Return whether a change request is in the pack's scope, allowing for renamed environments."""
        project, numbers = change.body.get("project"), scope.get("change_requests")
        scope_environment, change_environment = (
            scope.get("environment"),
            change.data.get("environment"),
        )
        is_same = (
            self._environments[f"{project}/{scope_environment}"]
            is self._environments[f"{project}/{change_environment}"]
        )
        return (
            scope.get("project") in (None, project)
            and (scope_environment is None or is_same)
            and (numbers is None or change.number in numbers)
        )

    def get_policies(self, change: Change) -> set[tuple[Any, Any]]:
        """Return every policy ever active in the change's environment, with its digest."""
        environment = f"{change.body.get('project')}/{change.data.get('environment')}"
        policies: set[tuple[Any, Any]] = self._environments.get(environment, {}).get(
            "policies", set()
        )
        return policies

    def conclude(self) -> None:
        """Report the checks that passed."""
        report = self._report
        approved = sum(1 for change in self.changes.values() if change.counted)
        deployed = sum(1 for change in self.changes.values() if change.deployments)
        if not report.has_failed("streams"):
            report.ok("streams", f"{len(self.streams)} streams are numbered without gaps.")
        if not report.has_failed("life cycle"):
            report.ok("life cycle", "All state transitions of change requests are consistent.")
        if not (report.has_failed("separation of duties") or report.has_failed("approvals")):
            report.ok(
                "separation of duties",
                f"{RULES['separation of duties']}: {approved} of {len(self.changes)} changes "
                "counted approvals. All were valid, and no approver registered a model in the "
                "release.",
            )
        if unapproved := [f"CR-{row.number}" for row in self.changes.values() if row.report_only]:
            report.limit(
                "approval before deployment",
                f"{len(unapproved)} changes were deployed in report-only mode, without approval: "
                f"{', '.join(unapproved[:20])}. The other {deployed} were checked in log order.",
            )
        elif not report.has_failed("approval before deployment"):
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
        if self._unknown_creator_count:
            report.limit(
                "separation of duties",
                f"For {self._unknown_creator_count} approvals, the event that created the "
                "release is not in the pack.",
            )
        if self.truncated_streams:
            report.limit(
                "streams",
                f"{len(self.truncated_streams)} streams start before the pack's period. Their earlier events "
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
        raise CheckFailed("The file is not an OpenSSH signature.")
    blob = decode_base64(b"".join(line.strip() for line in lines[1:-1]).decode("ascii", "replace"))
    if blob[:10] != b"SSHSIG\x00\x00\x00\x01":
        raise CheckFailed("The OpenSSH signature has an unsupported version.")
    key, signed_for, reserved, algorithm, signature = _read_ssh_strings(blob[10:], 5)
    if signed_for != namespace.encode() or algorithm not in {b"sha256", b"sha512"}:
        raise CheckFailed(
            f"The signature is for the namespace {signed_for!r:.60}, not {namespace}."
        )
    kind, raw = _read_ssh_strings(signature, 2)
    key_kind, public = _read_ssh_strings(key, 2)
    if kind != b"ssh-ed25519" or key_kind != b"ssh-ed25519" or len(public) != 32:
        raise CheckFailed("The signature was not made with an Ed25519 key.")
    principal = _find_principal(signers, key, namespace)
    digest = hashlib.new(algorithm.decode())
    for chunk in iter(partial(stream.read, 1 << 20), b""):
        digest.update(chunk)
    parts = (signed_for, reserved, algorithm, digest.digest())
    message = b"SSHSIG" + b"".join(struct.pack(">I", len(part)) + part for part in parts)
    _verify_signature(Key(principal, ED25519, public), raw, message)
    return principal, key


def _read_ssh_strings(data: bytes, number: int) -> list[bytes]:
    strings, offset = [], 0
    for _ in range(number):
        if offset + 4 > len(data):
            raise CheckFailed("The signature is truncated.")
        length = int.from_bytes(data[offset : offset + 4], "big")
        strings.append(data[offset + 4 : offset + 4 + length])
        offset += 4 + length
    if offset != len(data):
        raise CheckFailed("The signature has an invalid length.")
    return strings


def _find_principal(signers: bytes, key: bytes, namespace: str) -> str:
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
            raise MissingInput(
                f"The allowed signer has options that only ssh-keygen supports: {options:.80}."
            )
        if limits[1] is None or namespace in limits[1].split(","):
            return tokens[0].decode("utf-8", "replace")
        error_message = f"The allowed signer may sign for {limits[1]:.80}, not for {namespace}."
    raise CheckFailed(error_message)


# ── pack_files.py ─────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: manifest, signature and scope.

NAMESPACE = "gatehouse-pack"
MANIFEST = "MANIFEST.sha256"
SIGNATURE = "MANIFEST.sha256.sig"
EVENTS = "formats/events.jsonl"
TIMESTAMPED_DIR = "log/previous-checkpoints/"
CHANGES = "population/change_requests.csv"
APPROVALS = "population/approvals.csv"
_MANIFEST_LINE = re.compile(r"([0-9a-f]{64})  (\S+)")


class PackFiles:
    """The files of a pack, and the state that all pack checks share."""

    def __init__(self, report: Report, path: str, trust: TrustRoots, workers: Workers) -> None:
        self.report, self.path, self.trust, self.workers = report, path, trust, workers
        self.source: Source = open_source(path)
        self.keys: list[Key] = []
        self.pack_keys: list[Key] = []
        self.policy: Policy | None = None
        self.checkpoint: Checkpoint | None = None
        self.notes: set[bytes] = set()
        self.stamped: list[int] = []
        self.stamps: dict[int, tuple[str, str]] = {}
        self.tree: Tree | None = None
        self.scope: dict[str, Any] = {}
        self.filters: dict[str, Any] = {}
        """The scope with its change requests as a set, because a tier can have many."""
        self.history = HistoryReplay(report)
        self.lines: dict[str, int] = {}
        self.cells: dict[tuple[str, str], str] = {}
        self.flawed: set[str] = set()
        self.changed_after_checkpoint: set[str] = set()
        self.unverified_columns: dict[str, list[str]] = {}

    def _check_manifest(self) -> None:
        manifest = self._read_manifest()
        present = set(self.source.names()) - {MANIFEST, SIGNATURE}
        for name in sorted(present - manifest.keys()):
            self.report.fail("manifest", f"{name!r:.200} is in the pack but not in the manifest.")
        for name in sorted(manifest.keys() - present):
            self.report.fail("manifest", f"{name} is in the manifest but not in the pack.")
        groups = list(self._group_by_size(sorted(present & manifest.keys())))
        for hashes in self.workers.map(partial(hash_files, self.path), groups):
            for name, digest in hashes:
                if digest != manifest[name]:
                    self.report.fail("manifest", f"{name} does not match the manifest: {digest}.")
        if not self.report.has_failed("manifest"):
            self.report.ok(
                "manifest", f"{len(manifest)} files match their SHA-256 hashes in the manifest."
            )

    def _read_manifest(self) -> dict[str, str]:
        manifest: dict[str, str] = {}
        for line in read_file(self.source, MANIFEST, 64 * MAX_READ_BYTES).decode().splitlines():
            match = _MANIFEST_LINE.fullmatch(line)
            if match is None or not _FILE_NAME_PATTERN.fullmatch(match[2]) or match[2] in manifest:
                raise CheckFailed(f"{MANIFEST} has an invalid or duplicate line: {line!r:.120}.")
            manifest[match[2]] = match[1]
        return manifest

    def _group_by_size(self, names: list[str]) -> Iterator[list[str]]:
        group: list[str] = []
        size = 0
        for name in names:
            group.append(name)
            size += self.source.size(name) + 4096
            if size > MAX_READ_BYTES:
                yield group
                group, size = [], 0
        if group:
            yield group

    def _check_signature(self) -> None:
        armored = read_file(self.source, SIGNATURE)
        pinned = self.trust.signers is not None
        signers = self.trust.signers or read_file(self.source, "allowed_signers")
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

    def _check_scope(self) -> None:
        scope = parse_json(read_file(self.source, "scope.json"))
        if not isinstance(scope, dict) or scope.get("scope") != "gatehouse.pack-scope/v1":
            raise CheckFailed("scope.json has an unsupported version.")
        self.scope = scope
        numbers = scope.get("change_requests")
        self.filters = {**scope, "change_requests": None if numbers is None else set(numbers)}
        self.history.period = self._period()
        parts = [
            f"{name.replace('_', ' ')} {shorten(str(scope[name]), 600)}"
            for name in (
                "project",
                "model",
                "artifact",
                "tier",
                "environment",
                "change_requests",
                "since",
                "until",
            )
            if scope.get(name)
        ]
        self.report.ok("scope", f"The pack's stated scope: {', '.join(parts) or 'everything'}.")

    def _period(self) -> tuple[str, str]:
        return str(self.scope.get("since") or ""), str(self.scope.get("until") or "~")

    def _signed_checkpoint(self) -> Checkpoint:
        if self.checkpoint is None:
            raise MissingInput("There is no validly signed checkpoint.")
        return self.checkpoint

    def _verified_tree(self) -> Tree:
        if self.tree is None:
            raise MissingInput("The tiles do not match a signed root.")
        return self.tree


# ── pack_completeness.py ──────────────────────────────────────────────────────────────────────────
# Evidence pack checks: completeness.


class CompletenessChecks(PackFiles):
    """Checks the statement of completeness and, in full mode, the population against the log."""

    def _check_statement(self) -> None:
        statement = parse_json(read_file(self.source, "ipe_statement.json"))
        checkpoint = self._signed_checkpoint()
        if statement["log"] != {
            "origin": checkpoint.origin,
            "size": checkpoint.size,
            "root": checkpoint.root.hex(),
        }:
            raise CheckFailed("The statement of completeness refers to a different checkpoint.")
        if {**statement["scope"]} != self.scope:
            raise CheckFailed("The statement of completeness refers to a different scope.")
        self._compare_timestamps(statement.get("time_stamps", []))
        self._compare_counts(statement)
        if not self.report.has_failed("statement of completeness"):
            self.report.ok(
                "statement of completeness",
                f"{len(statement['files'])} files have the stated row counts; "
                f"{len(statement['reconciliation'])} counts match between the tables and the log.",
            )

    def _compare_timestamps(self, stated: list[dict[str, Any]]) -> None:
        sizes = [item["size"] for item in stated]
        if sizes != self.stamped:
            raise CheckFailed(
                f"The statement lists timestamps at sizes {sizes}, but the pack has them at {self.stamped}."
            )
        for item in stated:
            at = f"{item['at'][:19].replace('T', ' ')} UTC"
            if self.stamps.get(item["size"]) not in (None, (at, item["sha256"])):
                raise CheckFailed(
                    f"The stated timestamp at size {item['size']} differs from the one in the pack."
                )

    def _compare_counts(self, statement: dict[str, Any]) -> None:
        for item in statement["files"]:
            counted = self._count_rows(item["path"])
            if counted != item["rows"]:
                self.report.fail(
                    "statement of completeness",
                    f"{item['path']} has {counted} rows, but the statement lists {item['rows']}.",
                )
        for item in statement["reconciliation"]:
            if item["result"] != "equal":
                self.report.fail(
                    "statement of completeness",
                    f"Gatehouse reported a mismatch: {item['check']}: expected "
                    f"{item['expected']}, found {item['actual']}.",
                )

    def _count_rows(self, name: str) -> int:
        if name not in self.lines:
            if name.endswith(".csv"):
                self.lines[name] = sum(1 for _ in read_csv_rows(self.source, name))
            else:
                with closing(self.source.open(name)) as stream:
                    self.lines[name] = sum(
                        block.count(b"\n") + 1 for block in iter_line_blocks(stream)
                    )
        return self.lines[name]

    def _check_full_log(self) -> None:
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
        listed = {row["change_request"] for row in read_csv_rows(self.source, CHANGES)}
        in_scope = set()
        for index, raw in tree.submitted:
            try:
                change = self._parse_submission(index, raw)
            except CheckFailed as error:
                self.report.fail("whole log", f"Entry {index}: {error}")
                continue
            if change is not None and self.history.is_in_scope(change, self.filters):
                in_scope.add(f"CR-{change.number}")
        for label in sorted(in_scope - listed):
            self.report.fail(
                "whole log", f"{label} is in the log and in scope but is missing from the list."
            )
        if not self.report.has_failed("whole log"):
            self.report.ok(
                "whole log",
                f"The population rebuilt from all {tree.entries} entries has the same "
                f"{len(in_scope)} changes.",
            )

    def _parse_submission(self, index: int, raw: bytes) -> Change | None:
        """Return the change request that starts with an entry, or None if it has no event in the period."""
        tail = _match_entry_tail(raw)
        if tail is None or tail[2] not in self._verified_tree().active:
            return None
        stream, body = tail[2].decode("utf-8", "replace"), parse_entry(raw)["body"]
        if body.get("type") != "releases.submitted":
            raise CheckFailed(f"{stream} does not start with a submission event.")
        return Change(parse_decimal(stream.rpartition("/")[2]), index, "", body)


# ── pack_events.py ────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: audit events.


class EventChecks(PackFiles):
    """Checks that each event is in the log, and replays the events."""

    def _check_events(self) -> None:
        count, last = 0, -1
        with closing(self.source.open(EVENTS)) as stream:
            for parsed in self.workers.map(parse_event_block, iter_line_blocks(stream)):
                if isinstance(parsed, str):
                    raise CheckFailed(parsed)
                for event in parsed:
                    if event.index <= last:
                        raise CheckFailed(
                            f"The events are not in log order at entry {event.index}."
                        )
                    last = event.index
                    count += 1
                    self._process_event(self._verify_against_tree(event))
        self.lines[EVENTS] = count
        if self.tree is None:
            self.report.unchecked(
                "events", "The events cannot be matched to the log without valid tiles."
            )
        elif not self.report.has_failed("events"):
            self.report.ok("events", f"{count} entries match the log exactly.")
        self.history.conclude()

    def _process_event(self, event: Event) -> None:
        if event.flaw:
            self.report.fail("events", event.flaw)
            self.flawed.add(event.uid)
        for name, key, cells in event.rows:
            self.cells[name, key] = cells
        self.history.replay(event)

    def _verify_against_tree(self, event: Event) -> Event:
        """Return the event, marked as invalid if it does not match the signed tree."""
        flaw = (
            "" if event.flaw or self.tree is None else self._find_mismatch(event, self.tree.tiles)
        )
        return replace(event, flaw=flaw, rows=()) if flaw else event

    def _find_mismatch(self, event: Event, tiles: Tiles) -> str:
        if event.index >= tiles.size:
            return f"The tree has no entry {event.index}."
        hashes = self._tile(event.index // TILE_WIDTH)
        at = event.index % TILE_WIDTH * HASH_SIZE
        if hashes is None:
            return f"The tile for entry {event.index} is missing."
        if hashes[at : at + HASH_SIZE] != event.leaf:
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

    def _check_checkpoint(self) -> None:
        pack_keys = [
            Key.parse(line)
            for line in read_file(self.source, "log.vkey").decode().split("\n")
            if line
        ]
        self.pack_keys = pack_keys
        policy = self.trust.policy
        if policy is None and self.source.has("policy.tlog"):
            policy = Policy.parse(read_file(self.source, "policy.tlog"))
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        self.keys = trusted_keys or pack_keys
        raw = read_file(self.source, "log/checkpoint")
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

    def _check_openssl_files(self) -> None:
        """Check the copies of the key and signature that are provided for OpenSSL."""
        note = Note.parse(read_file(self.source, "log/checkpoint"))
        if read_file(self.source, "log/checkpoint.body") != note.text.encode():
            raise CheckFailed("log/checkpoint.body is not the text of the checkpoint.")
        signature = read_file(self.source, "log/checkpoint.sig")
        if signature not in [payload for _, _, payload in note.signatures]:
            raise CheckFailed("log/checkpoint.sig is not one of the checkpoint's signatures.")
        if Ed25519PublicKey is None:
            raise MissingInput("Checking log.pem requires the `cryptography` package.")
        pem: Any = load_pem_public_key(read_file(self.source, "log.pem"))
        if pem.public_bytes_raw() not in [key.public for key in self.keys]:
            raise CheckFailed("log.pem is not the key that signed the checkpoint.")
        self.report.ok(
            "openssl files", "log.pem, checkpoint.body and checkpoint.sig match the checkpoint."
        )

    def _check_tiles(self) -> None:
        checkpoint = self._signed_checkpoint()
        tiles = Tiles(self.path, "log/", checkpoint.size)
        full = self.scope.get("mode") == "full"
        since, until = self._period()
        period = (since.encode(), until.encode()) if full else None
        options = ScanOptions(full, full and self.trust.forms, period)
        tree = rebuild_tree(self.report, "tiles", self.workers, tiles, options, whole=full)
        if tree.root != checkpoint.root:
            raise CheckFailed(
                f"The tiles have the root hash {tree.root.hex()}, which is not the signed root."
            )
        self.tree = tree
        if not self.report.has_failed("tiles"):
            entries = f" and {tree.entries} entries" if full else ""
            self.report.ok("tiles", f"{tree.tiles_seen} tiles{entries} match the signed root.")
            if full:
                report_canonical_check(self.report, forms=self.trust.forms)

    def _check_earlier(self) -> None:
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

FULLY_LOGGED_LISTS = frozenset(
    {
        "approvals",
        "artifact_versions",
        "deployments",
        "deployments_without_approval",
        "evidence",
        "releases",
        "report_only_deployments",
    }
)
"""Population files for which the pack contains every row's entry."""
_UNLOGGED_LISTS = tuple(
    f"population/{name}"
    for name in (
        "check-",
        "gate_results",
        "outside_changes",
        "people",
        "release_items",
        "unwatched_periods",
        "waivers",
    )
)
_IMMUTABLE_COLUMNS = (
    "project", "environment", "kind", "release", "content_digest", "requested_by", "requested_at",
    "sealed_by", "first_leaf",
)  # fmt: skip
"""Columns that never change, even if the change request progressed after the checkpoint."""
_CHANGE_COLUMNS = (
    *_IMMUTABLE_COLUMNS, "tier", "state", "policy", "policy_version", "policy_digest", "statement_digest",
    "approvals_required", "approvals_given", "approved_by", "approver_is_requester", "approver_is_sealer",
    "first_approved_at", "last_approved_at", "rules_met_at", "deployment_started_at", "deployed_at",
    "approval_before_deployment", "events", "unsealed_events", "last_leaf", "confirmed_by",
)  # fmt: skip
"""Change request columns that can be derived from the entries."""


class PopulationChecks(PackFiles):
    """Compares the population files with the audit events."""

    def _check_changes(self) -> None:
        listed: set[int] = set()
        for row in read_csv_rows(self.source, CHANGES):
            number = parse_decimal(row["change_request"].removeprefix("CR-"))
            if number in listed:
                raise CheckFailed(f"CR-{number} is listed twice.")
            listed.add(number)
            if int(row["unsealed_events"] or 0):
                self.changed_after_checkpoint.add(row["change_request"])
            if f"change-request/{number}" not in self.history.flawed:
                self._compare(number, row)
        self._check_none_missing(listed)
        self._note_unverified_columns("change_requests", {"change_request", *_CHANGE_COLUMNS})
        if not self.report.has_failed("change requests"):
            self.report.ok(
                "change requests",
                f"{len(listed)} rows match the entries, and none is missing.",
            )
        if self.changed_after_checkpoint:
            self.report.limit(
                "change requests",
                f"{len(self.changed_after_checkpoint)} change requests changed after the "
                "checkpoint, and those "
                f"changes cannot be verified: {', '.join(sorted(self.changed_after_checkpoint)[:20])}.",
            )

    def _check_none_missing(self, listed: set[int]) -> None:
        for number, change in self.history.changes.items():
            if (
                number not in listed
                and change.active
                and self.history.is_in_scope(change, self.filters)
            ):
                self.report.fail(
                    "change requests", f"CR-{number} is in the log but is missing from the list."
                )

    def _compare(self, number: int, row: dict[str, str]) -> None:
        """Compare a change request's row with its entries."""
        change = self.history.changes.get(number)
        sealed = int(row["events"] or 0) - int(row["unsealed_events"] or 0)
        if change is None:
            if sealed > 0:
                self._report_mismatch(number, f"its {sealed} entries are not in the pack")
            elif not int(row["unsealed_events"] or 0):
                self._report_mismatch(number, "the row has no audit events")
            return
        if sealed != change.events:
            self._report_mismatch(
                number, f"the row lists {sealed} entries, but the pack has {change.events}"
            )
        expected = self.history.get_expected_cells(change)
        row = {"confirmed_by": expected["confirmed_by"], **row}  # packs of 0.4.0 lack the column
        may_have_progressed = self._may_have_progressed(row["change_request"])
        if may_have_progressed:
            expected = {column: expected[column] for column in _IMMUTABLE_COLUMNS}
        elif row["change_request"] in self.changed_after_checkpoint:
            del expected["state"], expected["last_leaf"]
        self._compare_cells("change requests", f"CR-{number}", row, expected)
        if not may_have_progressed:
            self._compare_policy(number, row, change)

    def _compare_policy(self, number: int, row: dict[str, str], change: Change) -> None:
        policy = (f"{row['policy']} v{row['policy_version']}", row["policy_digest"])
        policies = self.history.get_policies(change)
        if row["policy"] and policies and policy not in policies:
            self._report_mismatch(
                number,
                f"its policy, policy_version and policy_digest are {' '.join(policy)!r:.160}, but "
                "no entry activated that policy in the environment",
            )

    def _compare_cells(
        self, check: str, label: str, row: dict[str, str], expected: dict[str, Any]
    ) -> None:
        for column, value in expected.items():
            cell = " ".join(row.get(part, "") for part in column.split(" "))
            if value is not None and not cell_matches(column, cell, str(value)):
                self.report.fail(
                    check, f"{label}: {column} is {cell!r:.80}, but the entries have {value!r:.80}."
                )

    def _report_mismatch(self, number: int, message: str) -> None:
        self.report.fail("change requests", f"CR-{number}: {message}.")

    def _check_approvals(self) -> None:
        logged = {
            (str(approval), f"CR-{change.number}")
            for change in self.history.changes.values()
            for approval in change.signed
        }
        number = len(logged)
        for row in read_csv_rows(self.source, APPROVALS):
            logged.discard((row["approval"], row["change_request"]))
            change = self._get_row_change(row)
            if change is not None and change.is_invalidated(row["approval"]) != bool(
                row["voided_at"]
            ):
                self.report.fail(
                    "approvals",
                    f"Approval {row['approval']}: voided_at does not match the entries.",
                )
        self._report_unlisted("approvals", logged)
        self._compare_list("approvals", "voided_at")
        if not self.report.has_failed("approvals"):
            self.report.ok("approvals", f"The {number} approvals in the entries match the list.")

    def _check_deployments(self) -> None:
        logged = {
            (str(deployment), f"CR-{change.number}"): granted
            for change in self.history.changes.values()
            for deployment, granted in change.deployments.items()
        }
        early = {key for key, granted in logged.items() if not granted}
        report_only = {
            (str(deployment), f"CR-{change.number}")
            for change in self.history.changes.values()
            for deployment in change.report_only
        }
        for name, unlisted in (
            ("deployments", set(logged)),
            ("deployments_without_approval", early),
            ("report_only_deployments", report_only),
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
                change = self._get_row_change(row)
                if change is not None:
                    self._compare_deployment(name, row, change)
            self._report_unlisted("deployments", unlisted)
            self._compare_list(name, *columns)
        if not self.report.has_failed("deployments"):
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
            "approved_before": _format_yes_no(granted.get(key)),
            "kind": change.data.get("kind"),
        }
        label = f"Deployment {key}"
        self._compare_cells(
            "deployments", label, row, {k: v for k, v in expected.items() if k in row}
        )

    def _may_have_progressed(self, label: str) -> bool:
        """Return whether a change may have been approved or deployed after the checkpoint."""
        change = self.history.changes.get(int(label[3:])) if label[3:].isdecimal() else None
        return label in self.changed_after_checkpoint and (change is None or not change.is_over)

    def _get_row_change(self, row: dict[str, str]) -> Change | None:
        """Return a row's change request, or None if its history is incomplete."""
        label = row.get("change_request", "")
        if self._may_have_progressed(label) or f"change-request/{label[3:]}" in self.history.flawed:
            return None
        return self.history.changes.get(int(label[3:])) if label[3:].isdecimal() else None

    def _check_lists(self) -> None:
        """Check the remaining population files and report the columns that cannot be verified."""
        self._check_undeployed()
        for name in COLUMNS:
            if name not in self.unverified_columns:
                self._compare_list(name)
        for path in self.source.names():
            if path.startswith(_UNLOGGED_LISTS):
                self._note_unverified_columns(path[len("population/") : -len(".csv")], set())
        unverified = [
            f"{name} ({', '.join(columns)})"
            for name, columns in self.unverified_columns.items()
            if columns
        ]
        if unverified:
            self.report.limit(
                "lists",
                f"These columns cannot be verified against the entries: {'; '.join(unverified)}.",
            )
        self.report.limit(
            "lists",
            "Derived files (change_report.csv, report.pdf, index.html, sample timelines and "
            "summaries, and formats/ "
            f"except {EVENTS}) are covered by the pack's signature but were not compared with the "
            "entries.",
        )

    def _check_undeployed(self) -> None:
        name = "approvals_without_deployment"
        logged = {
            f"CR-{change.number}"
            for change in self.history.changes.values()
            if change.met_at and not change.deployments
        }
        columns = ("project", "environment", "kind", "release", "rules_met_at", "state")
        for row in self._rows(name):
            change = self._get_row_change(row)
            if change is None:
                continue
            logged.discard(row["change_request"])
            cells = self.history.get_expected_cells(change)
            expected = {column: cells[column] for column in columns}
            expected["may_still_be_deployed"] = _format_yes_no(change.state in OPEN_STATES)
            self._compare_cells("lists", f"{name}, {row['change_request']}", row, expected)
        self._report_unlisted("lists", {(label, label) for label in logged})
        self._note_unverified_columns(name, {"change_request", *columns, "may_still_be_deployed"})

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
                expected = dict(zip(("leaf_index", *columns), cells.split(_CELL_SEPARATOR)))
                expected = {
                    column: value
                    for column, value in expected.items()
                    if column.split(" ")[0] in row
                }
                self._compare_cells(check, f"{name}, row {number}", row, expected)
            elif key in self.flawed:
                continue
            elif self._get_row_change(row) or (
                row.get("leaf_index") and name in FULLY_LOGGED_LISTS
            ):
                self.report.fail(check, f"{name}, row {number}: its entry is not in the pack.")
            else:
                unknown += 1
        if unknown:
            self.report.limit(
                "lists",
                f"{unknown} rows of {name} have no entry in the pack and cannot be verified.",
            )
        compared = {part for column in columns for part in column.split(" ")}
        self._note_unverified_columns(name, {"event", "leaf_index", *compared, *more})

    def _note_unverified_columns(self, name: str, compared: set[str]) -> None:
        for row in self._rows(name):
            self.unverified_columns[name] = [column for column in row if column not in compared]
            return

    def _rows(self, name: str) -> Iterator[dict[str, str]]:
        """Yield the rows of a population file, which older packs may lack."""
        path = f"population/{name}.csv"
        return read_csv_rows(self.source, path) if self.source.has(path) else iter(())

    def _report_unlisted(self, check: str, unlisted: set[tuple[str, str]]) -> None:
        in_list = (
            {row["change_request"] for row in read_csv_rows(self.source, CHANGES)}
            if unlisted
            else set()
        )
        for key, label in sorted(unlisted):
            is_flawed = f"change-request/{label[3:]}" in self.history.flawed
            if label in in_list and not self._may_have_progressed(label) and not is_flawed:
                self.report.fail(
                    check, f"{check[:-1].title()} {key} of {label} is not in the list."
                )


# ── pack_samples.py ───────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: sampled change requests.

_OMISSION_LIMITS = {
    "retention": "deleted at the end of the retention period, according to the pack",
    "not_stored": "never stored because the report may contain secrets, according to the pack",
    "unexplained": "the pack does not say why",
}
_DECISION_EVENTS = ("releases.approved", "releases.rejected", "releases.all_rules_met")


def _count_attachments(count: int) -> str:
    return "1 attachment is" if count == 1 else f"{count} attachments are"


class SampleChecks(PackFiles):
    """Checks the selection, proofs, disclosures and attachments of the samples."""

    def _check_samples(self) -> None:
        samples: dict[str, list[str]] = defaultdict(list)
        for name in self.source.names():
            if name.startswith("samples/"):
                samples[name.split("/")[1]].append(name)
        with Check(self.report, "samples"):
            self._check_selection(set(samples))
        totals: Counter[str] = Counter()
        for label in sorted(samples):
            with Check(self.report, f"sample {label}"):
                totals += self._check_sample(label, sorted(samples[label]))
        wrong = [label for label in samples if self.report.has_failed(f"sample {label}")]
        if samples and not wrong and not self.report.has_failed("samples"):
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
        if totals["diffs"]:
            self.report.limit(
                "manifest diffs",
                "Each diff names an approval statement that was approved or rejected. Its text is "
                "covered only by the manifest's signature, because the log has no hash of it.",
            )
        self._report_omissions(totals)

    def _check_validation_reports(self) -> None:
        """Compare the reports in a model's record with the list of validations."""
        if not self.scope.get("model"):
            return
        rows = read_csv_rows(self.source, "population/validations.csv")
        listed = {digest for row in rows for digest in row["documents"].split()}
        names = [
            name for name in self.source.names() if name.startswith("model/validation_reports/")
        ]
        present = {f"sha256:{result[1]}" for result in hash_files(self.path, names)}
        check = "validation reports"
        if present - listed:
            raise CheckFailed("A file in model/validation_reports/ belongs to no validation.")
        if missing := listed - present:
            self.report.unchecked(check, f"{_count_attachments(len(missing))} missing.")
        elif listed:
            self.report.ok(check, f"{len(listed)} files match the hashes of their validations.")
        self.report.limit(
            "model record",
            "The other files in model/, and the choice of the model's change requests, are covered "
            "only by the pack's signature.",
        )

    def _report_omissions(self, totals: Counter[str]) -> None:
        if totals["omitted missing"]:
            self.report.unchecked(
                "attachments",
                f"{_count_attachments(totals['omitted missing'])} missing: the server could not "
                "find an intact file. See each sample's summary.txt, and ask for a new pack.",
            )
        for reason, explanation in _OMISSION_LIMITS.items():
            if count := totals[f"omitted {reason}"]:
                self.report.limit(
                    "attachments", f"{_count_attachments(count)} omitted: {explanation}."
                )

    def _check_selection(self, present: set[str]) -> None:
        """Repeat the sample selection: the named changes, or those with the lowest hash of root and label."""
        selection = self.scope["samples"]
        if "named" in selection:
            expected = {f"CR-{number}" for number in selection["named"]}
        else:
            root = self._signed_checkpoint().root
            rows = read_csv_rows(self.source, CHANGES)
            labels = [row["change_request"] for row in rows if row["first_leaf"]]
            labels.sort(key=lambda label: hashlib.sha256(root + label.encode()).digest())
            expected = set(labels[: selection["drawn"]])
        if present != expected:
            difference = ", ".join(sorted(present ^ expected)[:5])
            raise CheckFailed(f"The samples differ from the expected selection: {difference}.")

    def _check_sample(self, label: str, names: list[str]) -> Counter[str]:
        entries = self._load_proven_entries(label, names)
        self._compare_events(label, entries)
        number = parse_decimal(label.removeprefix("CR-"))
        change = self.history.changes.get(number)
        own = [entry for entry in entries.values() if entry["s"] == f"change-request/{number}"]
        if f"change-request/{number}" not in self.history.flawed and (
            change is None or len(own) != change.events
        ):
            self.report.fail(
                f"sample {label}",
                f"The sample has only {len(own)} of the change request's entries.",
            )
        counts = Counter(proofs=len(entries))
        counts += self._check_disclosures(label, entries)
        counts += self._check_attachments(label, names, entries)
        counts["diffs"] = self._check_manifest_diffs(label, names, own)
        return counts

    def _check_manifest_diffs(self, label: str, names: list[str], own: list[dict[str, Any]]) -> int:
        base = f"samples/{label}/manifest-diffs/"
        decided = [
            (entry["body"].get("data") or {}).get("statement_digest")
            for entry in own
            if entry["body"].get("type") in _DECISION_EVENTS
        ]
        files = [name[len(base) :] for name in names if name.startswith(base)]
        for name in files:
            if f"sha256:{name.removesuffix('.txt')}" not in decided:
                raise CheckFailed(f"No decision in the sample refers to the diff {name:.80}.")
        return len(files)

    def _load_proven_entries(self, label: str, names: list[str]) -> dict[str, dict[str, Any]]:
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
            raw = read_file(self.source, name)
            self._check_proof(read_file(self.source, proof), raw)
            entry = entries[uid] = parse_entry(raw)
            if entry["id"] != uid:
                raise CheckFailed(f"{name} contains the entry {entry['id']!r:.60}.")
        if proofs:
            raise CheckFailed(f"{min(proofs)} has no entry.")
        return entries

    def _check_proof(self, proof: bytes, entry: bytes) -> None:
        index, path, note = parse_proof(proof)
        checkpoint = self._signed_checkpoint()
        # A different checkpoint could belong to a hidden fork signed with the same key.
        if Checkpoint.from_text(Note.parse(note).text) != checkpoint:
            raise CheckFailed(
                f"The proof for entry {index} uses a different checkpoint than the pack."
            )
        self._check_proof_signatures(index, note)
        if (
            compute_inclusion_root(index, checkpoint.size, leaf_hash(entry), path)
            != checkpoint.root
        ):
            raise CheckFailed(f"The proof for entry {index} does not match the root hash.")

    def _check_proof_signatures(self, index: int, note: bytes) -> None:
        """Check the proof's own signatures, because it may be shared without the pack."""
        if note in self.notes:
            return
        try:
            check_checkpoint(Report(), note, self.keys, self.policy, pinned=True)
        except CheckFailed as error:
            raise CheckFailed(
                f"The proof for entry {index} is not valid on its own: {error}"
            ) from None
        self.notes.add(note)

    def _compare_events(self, label: str, entries: dict[str, dict[str, Any]]) -> None:
        with closing(self.source.open(f"samples/{label}/events.jsonl")) as stream:
            lines = [line for block in iter_line_blocks(stream) for line in block.split(b"\n")]
        uids = [Event.from_line(line).uid for line in lines]
        if sorted(uids) != sorted(entries):
            raise CheckFailed("The sample's events.jsonl does not match its entries folder.")
        listed = [
            row["event"] for row in read_csv_rows(self.source, f"samples/{label}/timeline.csv")
        ]
        if listed != uids:
            raise CheckFailed("The sample's timeline does not match its entries.")

    def _check_disclosures(self, label: str, entries: dict[str, dict[str, Any]]) -> Counter[str]:
        disclosures = parse_json(read_file(self.source, f"samples/{label}/disclosures.json"))
        counts: Counter[str] = Counter()
        for uid, values in disclosures.items():
            commitments = entries[uid]["body"].get("private", {}) if uid in entries else {}
            for name, (salt, value) in values.items():
                salted = decode_base64(salt) + name.encode() + b"\x00" + value.encode()
                digest = base64.urlsafe_b64encode(hashlib.sha256(salted).digest())
                if digest.decode().rstrip("=") != commitments.get(name):
                    raise CheckFailed(
                        f"{name!r:.60} of the event {uid:.60} does not match its commitment."
                    )
                counts["disclosures"] += 1
        for uid, entry in entries.items():
            missing = entry["body"].get("private", {}).keys() - disclosures.get(uid, {}).keys()
            counts["erased"] += len(missing)
        return counts

    def _check_attachments(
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
                    raise CheckFailed(
                        f"No entry in the sample refers to the attachment {digest:.80}."
                    )
                if hash_files(self.path, [name])[0][1] != digest:
                    raise CheckFailed(f"The attachment {digest:.80} does not match its hash.")
                counts["attachments"] += 1
        # Packs from earlier releases do not list their omissions.
        listing = f"samples/{label}/omitted_attachments.json"
        reasons = parse_json(read_file(self.source, listing)) if listing in names else {}
        for expected in set(stated):
            if expected and f"{base}{expected}" not in names:
                reason = reasons.get(expected, "unexplained")
                counts[f"omitted {reason if reason in _OMISSION_LIMITS else 'missing'}"] += 1
        return counts


# ── pack_scope.py ─────────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: the change requests that the scope of a tier or a model lists.

_SCOPE_LIST = "scope list"
_MEMBERS = {
    "model": "whose release has a version of the model",
    "tier": "whose environment has the tier, or had it at submission and deployment",
}
_TIER_EVENTS = re.compile(
    rb'"type":"(?:catalog\.environment_(?:created|changed)|releases\.(?:submitted|deploying))"'
)
_MODEL_EVENTS = re.compile(
    rb'"type":"(?:catalog\.artifact_version_registered|releases\.(?:sealed|submitted))"'
)


class TierReplay:
    """Follows the tiers of environments, and of the changes to them, through the log."""

    def __init__(self) -> None:
        self._streams: dict[str, str] = {}
        """Environment streams by current and former label."""
        self._tiers: dict[str, str] = {}
        self._changes: dict[str, tuple[Change, str, str]] = {}
        """Each change with its environment's stream and its tier at submission."""
        self._deployed_in: dict[str, str] = {}

    def replay(self, entry: dict[str, Any]) -> None:
        """Process the next entry."""
        stream, body = entry["s"], entry["body"]
        kind, data = body["type"], body["data"]
        if kind == "releases.submitted":
            change = Change(parse_decimal(stream.rpartition("/")[2]), 0, entry["at"], body)
            environment = self._streams[f"{body['project']}/{data['environment']}"]
            self._changes[stream] = (change, environment, self._tiers[environment])
        elif kind == "releases.deploying":
            _, environment, tier = self._changes[stream]
            if tier == self._tiers[environment]:
                self._deployed_in[stream] = tier
        elif kind == "catalog.environment_created":
            self._streams[body["object"]["label"]], self._tiers[stream] = stream, data["tier"]
        elif kind == "catalog.environment_changed":
            self._streams[body["object"]["label"]] = stream
            if "tier" in data["changed"]:
                self._tiers[stream] = data["changed"]["tier"][1]

    def find_changes(self, tier: str) -> Iterator[Change]:
        """Yield the changes whose environment has the tier, or had it at submission and deployment."""
        for stream, (change, environment, _) in self._changes.items():
            if tier in (self._tiers[environment], self._deployed_in.get(stream)):
                yield change

    def count_unknown(self, total: int) -> int:
        """Return how many of the log's changes have no known tier."""
        return total - len(self._changes)


class ModelReplay:
    """Follows an artifact's versions into releases and changes. A release's entry has only digests."""

    def __init__(self, project: str, artifact: str | None) -> None:
        self._project, self._artifact = project, artifact
        self._artifacts: dict[str, set[str]] = defaultdict(set)
        """The artifacts that have each digest."""
        self._releases: dict[str, list[set[str]]] = {}
        """For each digest of the artifact in a release, the artifacts that had it at the time."""
        self.changes: set[int] = set()
        self.others: set[int] = set()
        self.unclear: set[int] = set()
        """The changes whose digest also belongs to another artifact, such as a copy of the model."""

    def replay(self, entry: dict[str, Any]) -> None:
        """Process the next entry."""
        body = entry["body"]
        kind, data, label = body["type"], body["data"], body["object"]["label"]
        if body["project"] != self._project:
            return
        if kind == "catalog.artifact_version_registered":
            self._artifacts[data["digest"]].add(label.partition(" ")[0])
        elif kind == "releases.sealed":
            owners = (self._artifacts[digest] for digest in data["digests"])
            self._releases[label] = [set(names) for names in owners if self._artifact in names]
        elif kind == "releases.submitted":
            items = self._releases[f"{self._project} {data['release']}"]
            number = parse_decimal(entry["s"].rpartition("/")[2])
            if {self._artifact} in items:
                self.changes.add(number)
            else:
                (self.unclear if items else self.others).add(number)


class ScopeChecks(PackFiles):
    """Checks that the server left nothing out when it turned a tier or a model into a list."""

    def _check_scope_list(self) -> None:
        subject = next((name for name in ("model", "tier") if self.scope.get(name)), None)
        if subject is None:
            return
        if self.scope["change_requests"] is None:
            raise CheckFailed(f"scope.json does not list the change requests of the {subject}.")
        listed = set(self.scope["change_requests"])
        rows = {
            parse_decimal(row["change_request"][3:]) for row in read_csv_rows(self.source, CHANGES)
        }
        for number in sorted(listed - rows):
            self.report.fail(_SCOPE_LIST, f"CR-{number} is in scope.json but not in {CHANGES}.")
        expected, has_log = {*rows, *self.history.changes}, self.scope.get("mode") == "full"
        if has_log:
            expected.update(
                self._find_tier_changes() if subject == "tier" else self._find_model_changes(listed)
            )
        for number in sorted(expected - listed):
            self.report.fail(
                _SCOPE_LIST, f"CR-{number} belongs to the {subject} but is missing from scope.json."
            )
        if self.report.has_failed(_SCOPE_LIST):
            return
        if has_log:
            self.report.ok(
                _SCOPE_LIST,
                f"The {len(listed)} listed changes include every change in the log {_MEMBERS[subject]}.",
            )
            return
        self.report.ok(
            _SCOPE_LIST, f"The {len(listed)} listed changes match the pack's rows and entries."
        )
        self.report.limit(
            _SCOPE_LIST,
            f"A change of the {subject} that was omitted with all its entries cannot be detected. "
            "Use a pack in full mode to rule that out.",
        )

    def _replay_log(self, events: re.Pattern[bytes], replay: TierReplay | ModelReplay) -> int:
        """Read the log itself, because the server chose the pack's events. Count unreadable entries."""
        tiles, unreadable = self._verified_tree().tiles, 0
        for index in range(tiles.count(0)):
            for raw in filter(events.search, tiles.bundle(index) or ()):
                try:
                    replay.replay(parse_entry(raw))
                except (AttributeError, CheckFailed, LookupError, TypeError):
                    unreadable += 1
        return unreadable

    def _find_model_changes(self, listed: set[int]) -> set[int]:
        model = ModelReplay(self.scope["project"], self.scope.get("artifact"))
        if unknown := self._replay_log(_MODEL_EVENTS, model) + len(model.unclear - listed):
            self.report.limit(
                _SCOPE_LIST,
                f"For {unknown} entries, the log does not show whether they concern the model. "
                "A copy of a model has the same digest.",
            )
        for number in sorted(listed & model.others):
            self.report.fail(_SCOPE_LIST, f"The log shows no version of the model in CR-{number}.")
        return model.changes

    def _find_tier_changes(self) -> Iterator[int]:
        tree, tiers = self._verified_tree(), TierReplay()
        self._replay_log(_TIER_EVENTS, tiers)
        if unknown := tiers.count_unknown(len(tree.submitted)):
            self.report.limit(_SCOPE_LIST, f"The log does not show the tier of {unknown} changes.")
        for change in tiers.find_changes(self.scope["tier"]):
            is_active = b"change-request/%d" % change.number in tree.active
            if is_active and self.history.is_in_scope(
                change, {**self.scope, "change_requests": None}
            ):
                yield change.number


# ── consistency.py ────────────────────────────────────────────────────────────────────────────────
# Consistency proofs between two checkpoints (RFC 6962).


def verify_consistency(before: Checkpoint, current: Checkpoint, path: Sequence[bytes]) -> None:
    """Check that a tree extends an earlier tree (RFC 9162, section 2.1.4.2)."""
    if before.size == current.size and before.root == current.root and not path:
        return
    if (
        not path
        or not 0 < before.size < current.size
        or any(len(node) != HASH_SIZE for node in path)
    ):
        raise CheckFailed(
            f"The proof is not valid for the tree sizes {before.size} and {current.size}."
        )
    # If the earlier tree is perfect, the proof omits its root, which is the first node.
    first, *rest = path if before.size & (before.size - 1) else [before.root, *path]
    position, last = before.size - 1, current.size - 1
    while position & 1:
        position, last = position >> 1, last >> 1
    if _compute_consistency_roots(position, last, first, rest) != (before.root, current.root):
        raise CheckFailed("The proof does not match the root hashes.")


def _compute_consistency_roots(
    position: int, last: int, first: bytes, rest: Sequence[bytes]
) -> tuple[bytes, bytes]:
    earlier = later = first
    for sibling in rest:
        if last == 0:
            raise CheckFailed("The proof is too long.")
        if position & 1 or position == last:
            earlier, later = node_hash(sibling, earlier), node_hash(sibling, later)
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            later = node_hash(later, sibling)
        position, last = position >> 1, last >> 1
    if last != 0:
        raise CheckFailed("The proof is too short.")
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
class TimestampToken:
    """The contents of an RFC 3161 response. Its signature is not verified."""

    time: str
    hash: str
    imprint: bytes

    @classmethod
    def parse(cls, raw: bytes) -> TimestampToken:
        """Read a TimeStampResp: the TSTInfo in the signed data of its token (RFC 3161, RFC 5652)."""
        [response] = _read_der(raw, _SEQUENCE)
        status, token = _read_der(response, _SEQUENCE, _SEQUENCE)
        if _read_der(status, _INTEGER)[0] not in _GRANTED:
            raise CheckFailed("The authority did not grant the timestamp.")
        kind, content = _read_der(token, _OID, _TAGGED)
        [signed] = _read_der(content, _SEQUENCE)
        encapsulated = _read_der(signed, _INTEGER, 0x31, _SEQUENCE)[2]
        inner, content = _read_der(encapsulated, _OID, _TAGGED)
        if (kind, inner) != (_SIGNED_DATA, _TST_INFO):
            raise CheckFailed("The file is not a timestamp.")
        [info] = _read_der(_read_der(content, _OCTETS)[0], _SEQUENCE)
        _, _, stamped, _, time = _read_der(info, _INTEGER, _OID, _SEQUENCE, _INTEGER, _TIME)
        algorithm, imprint = _read_der(stamped, _SEQUENCE, _OCTETS)
        hash_name = _HASHES.get(_read_der(algorithm, _OID)[0])
        if hash_name is None:
            raise CheckFailed("The timestamp uses an unsupported hash algorithm.")
        return cls(_parse_generalized_time(time), hash_name, imprint)


def _read_der(data: bytes, *tags: int) -> list[bytes]:
    """Return the contents of the first elements of DER, which must have these tags; more may follow."""
    elements, offset = [], 0
    for tag in tags:
        if offset + 2 > len(data) or data[offset] != tag:
            raise CheckFailed("The timestamp is not valid DER.")
        length, offset = data[offset + 1], offset + 2
        if length & 0x80:
            size = length & 0x7F
            if not 0 < size <= 4:
                raise CheckFailed("The timestamp is not valid DER.")
            length, offset = int.from_bytes(data[offset : offset + size], "big"), offset + size
        if offset + length > len(data):
            raise CheckFailed("The timestamp is truncated.")
        elements.append(data[offset : offset + length])
        offset += length
    return elements


def _parse_generalized_time(raw: bytes) -> str:
    match = re.fullmatch(rb"(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(?:\.\d{1,9})?Z", raw)
    if match is None:
        raise CheckFailed("The timestamp has an invalid time.")
    year, month, day, hour, minute, second = (part.decode() for part in match.groups())
    return f"{year}-{month}-{day} {hour}:{minute}:{second} UTC"


# ── pack_timestamps.py ────────────────────────────────────────────────────────────────────────────
# Evidence pack checks: timestamped checkpoints.


class TimestampChecks(PackFiles):
    """Checks that the log is consistent with each timestamped checkpoint."""

    def _check_timestamps(self) -> None:
        sizes = {
            parse_decimal(name.split("/")[2])
            for name in self.source.names()
            if name.startswith(TIMESTAMPED_DIR)
        }
        self.stamped = sorted(sizes)
        for size in self.stamped:
            with Check(self.report, "time stamps"):
                self._check_timestamp(size)
        if sizes:
            self.report.limit(
                "time stamps",
                "The timestamp authority's signatures were not verified. Verify them with "
                "trusted root certificates: openssl ts -verify -CAfile ROOTS -data "
                f"{TIMESTAMPED_DIR}{max(sizes)}/checkpoint.body -in "
                f"{TIMESTAMPED_DIR}{max(sizes)}/checkpoint.tsr",
            )
        else:
            self.report.limit(
                "time stamps",
                "The pack has no trusted timestamp, so the log's age relies on Gatehouse and its witnesses.",
            )

    def _check_timestamp(self, size: int) -> None:
        base, current = f"{TIMESTAMPED_DIR}{size}/", self._signed_checkpoint()
        note = Note.parse(self._read_required(f"{base}checkpoint"))
        before = Checkpoint.from_text(note.text)
        if (before.origin, before.size) != (current.origin, size):
            raise CheckFailed(f"{base}checkpoint is for {before.origin} at size {before.size}.")
        self._check_note_signature(note, size)
        proof = f"log/consistency/{size}-{current.size}.txt"
        lines = self._read_required(proof).decode("ascii", "replace").split("\n")
        try:
            verify_consistency(before, current, [decode_base64(line) for line in lines if line])
        except CheckFailed as error:
            raise CheckFailed(
                f"{proof} does not prove consistency with the timestamped checkpoint: {error}"
            ) from None
        if self._read_required(f"{base}checkpoint.body") != note.text.encode():
            raise CheckFailed(f"{base}checkpoint.body is not the text of the checkpoint.")
        token = self._read_required(f"{base}checkpoint.tsr")
        stamp = TimestampToken.parse(token)
        if hashlib.new(stamp.hash, note.text.encode()).digest() != stamp.imprint:
            raise CheckFailed(f"The timestamp at size {size} covers different data.")
        self.stamps[size] = (stamp.time, hashlib.sha256(token).hexdigest())
        self.report.ok(
            "time stamps",
            f"The log is consistent with the checkpoint at size {size}, timestamped {stamp.time}.",
        )

    def _check_note_signature(self, note: Note, size: int) -> None:
        """Require a signature by a trusted key or by an earlier key that the pack lists."""
        if note.signed_by(self.keys):
            return
        before = note.signed_by(self.pack_keys)
        if not before:
            raise CheckFailed(
                f"The timestamped checkpoint at size {size} is not signed by a trusted key."
            )
        self.report.limit(
            "time stamps",
            f"The checkpoint at size {size} is signed by {before[0][0]}, an earlier key known "
            "only from the pack. The consistency proof is still valid.",
        )

    def _read_required(self, name: str) -> bytes:
        if not self.source.has(name):
            raise CheckFailed(f"{name} is missing.")
        return read_file(self.source, name)


# ── pack.py ───────────────────────────────────────────────────────────────────────────────────────
# Verifying an evidence pack.


class PackVerifier(
    LogChecks,
    TimestampChecks,
    EventChecks,
    PopulationChecks,
    CompletenessChecks,
    ScopeChecks,
    SampleChecks,
):
    """Verifies an evidence pack, from its manifest down to its samples."""

    def verify(self) -> None:
        """Run all checks, continuing after failures."""
        for name, check in (
            ("manifest", self._check_manifest),
            ("manifest signature", self._check_signature),
            ("scope", self._check_scope),
            ("checkpoint", self._check_checkpoint),
            ("openssl files", self._check_openssl_files),
            ("tiles", self._check_tiles),
            ("earlier checkpoint", self._check_earlier),
            ("time stamps", self._check_timestamps),
            ("events", self._check_events),
            ("change requests", self._check_changes),
            ("approvals", self._check_approvals),
            ("deployments", self._check_deployments),
            ("lists", self._check_lists),
            ("statement of completeness", self._check_statement),
            ("whole log", self._check_full_log),
            ("scope list", self._check_scope_list),
            ("samples", self._check_samples),
            ("validation reports", self._check_validation_reports),
        ):
            with Check(self.report, name):
                check()


# ── receipt.py ────────────────────────────────────────────────────────────────────────────────────
# Verifying an erasure receipt.


class ReceiptVerifier(PackFiles):
    """Verifies an erasure receipt's files and log entry, and that they match."""

    def verify(self) -> None:
        """Run all checks."""
        for name, check in (
            ("manifest", self._check_manifest),
            ("manifest signature", self._check_signature),
            ("entry", self._check_entry),
        ):
            with Check(self.report, name):
                check()

    def _check_entry(self) -> None:
        pack_keys = [
            Key.parse(line)
            for line in read_file(self.source, "log.vkey").decode().split("\n")
            if line
        ]
        trusted_keys = self.trust.log_keys or (self.trust.policy.logs if self.trust.policy else [])
        index, path, note = parse_proof(read_file(self.source, "entry.tlog-proof"))
        keys = trusted_keys or pack_keys
        checkpoint = check_checkpoint(
            self.report, note, keys, self.trust.policy, pinned=bool(trusted_keys)
        )
        raw = read_file(self.source, "entry.json")
        if compute_inclusion_root(index, checkpoint.size, leaf_hash(raw), path) != checkpoint.root:
            raise CheckFailed(f"entry.json is not entry {index} of this log.")
        self._compare_with_entry(
            parse_entry(raw), parse_json(read_file(self.source, "receipt.json"))
        )

    def _compare_with_entry(self, entry: dict[str, Any], stated: dict[str, Any]) -> None:
        if stated.get("receipt") != "gatehouse.erasure-receipt/v1":
            raise CheckFailed("receipt.json has an unsupported version.")
        body = entry["body"]
        if body.get("type") != "audit.erased":
            raise CheckFailed(
                f"The entry has the type {body.get('type')!r:.60} and does not record an erasure."
            )
        data = body["data"]
        listing = read_file(self.source, "commitments.jsonl", 64 * MAX_READ_BYTES)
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
                raise CheckFailed(f"The receipt does not match the log entry: {label}.")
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
    FAILED: "SOMETHING IS WRONG. Do not rely on this.",
    NOT_CHECKED: "NOT VERIFIED: something could not be checked.",
}


def verify(path: str, trust: TrustRoots, *, entry: str | None = None, jobs: int = 1) -> Report:
    """Verify a pack, receipt, log directory or proof."""
    report, workers = Report(), Workers(jobs)
    try:
        with Check(report, "contents"):
            _verify_by_type(report, path, trust, entry, workers)
    finally:
        workers.close()
        close_sources()
    return report


def _verify_by_type(
    report: Report, path: str, trust: TrustRoots, entry: str | None, workers: Workers
) -> None:
    target = Path(path)
    if not target.exists():
        raise MissingInput(f"{path} does not exist.")
    if target.is_dir() and not (target / MANIFEST).exists() and (target / "checkpoint").exists():
        verify_log(report, path, trust, workers)
    elif target.is_dir() or zipfile.is_zipfile(path):
        kind = ReceiptVerifier if open_source(path).has("receipt.json") else PackVerifier
        kind(report, path, trust, workers).verify()
    elif _read_small_file(path).startswith(b"c2sp.org/tlog-proof@"):
        verify_proof(report, path, entry, trust)
    else:
        raise MissingInput(f"{path} is not an evidence pack, a log directory or a proof.")


def _load_keys(texts: list[str]) -> list[Key]:
    keys = []
    for text in texts:
        contents = _read_small_file(text).decode() if Path(text).is_file() else text
        keys += [Key.parse(line) for line in contents.splitlines() if line.strip()]
    return keys


def _parse_arguments(argv: Sequence[str] | None) -> argparse.Namespace:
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


def _load_trust_roots(options: argparse.Namespace) -> TrustRoots:
    def content(path: str | None) -> bytes | None:
        return None if path is None else _read_small_file(path)

    policy = content(options.policy)
    return TrustRoots(
        _load_keys(options.log_key),
        None if policy is None else Policy.parse(policy),
        content(options.signers),
        content(options.earlier),
        options.forms,
    )


def main(argv: Sequence[str] | None = None) -> int:
    """Run the command; return its exit status."""
    options = _parse_arguments(argv)
    try:
        trust = _load_trust_roots(options)
    except (CheckFailed, OSError, ValueError) as error:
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
        _escape_unprintable(f"{_MARKS[kind]}  {check}: {message}")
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


def _escape_unprintable(text: str) -> str:
    """Escape terminal control characters."""
    return "".join(
        character if character.isprintable() else repr(character)[1:-1] for character in text
    )


if __name__ == "__main__":
    sys.exit(main())
