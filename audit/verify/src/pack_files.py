"""Evidence pack checks: manifest, signature and scope."""

from __future__ import annotations

import base64
import hashlib
import re
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from textwrap import shorten
from typing import Any

from audit.verify.src.checkpoints import TrustRoots
from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.history import HistoryReplay
from audit.verify.src.limits import _FILE_NAME_PATTERN, MAX_READ_BYTES
from audit.verify.src.notes import Checkpoint, Key
from audit.verify.src.parsing import parse_json
from audit.verify.src.report import Report
from audit.verify.src.sources import Source, hash_files, open_source, read_file
from audit.verify.src.sshsig import verify_sshsig
from audit.verify.src.tree import Tree
from audit.verify.src.witness_policy import Policy
from audit.verify.src.workers import Workers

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
