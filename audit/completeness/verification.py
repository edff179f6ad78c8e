"""Verify the entire log: entries, tree, signatures, published files and completeness."""

from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Final

import psycopg
from django.conf import settings
from django.db import connection, transaction
from django.utils import timezone

from audit.anchors.tokens import AnchorInvalid, StampVerifier
from audit.completeness.complaints import Complaints
from audit.completeness.entries import sealed_entries
from audit.completeness.files import PublishedFiles
from audit.completeness.progress import with_progress
from audit.completeness.queue import check_order, check_queue, check_search
from audit.completeness.refused import check_refused
from audit.completeness.signed import check_anchors, check_checkpoints, check_cosignatures
from audit.completeness.tree import Recomputed, TreeCheck
from audit.models import Tree
from audit.publishing.places import CHECKPOINT
from audit.tlog.checkpoints import Checkpoint
from audit.tlog.errors import TlogError
from audit.tlog.keys import VerifierKey
from audit.tlog.notes import open_checkpoint
from audit.tlog.policy_file import Policy
from audit.witness.trust import NoPolicy, log_directory, log_keys, witness_policy

LONGEST: Final = "2h"
"""Verifying a large log takes longer than the default statement timeout allows."""


@dataclass
class Verification:
    """The result of a verification.

    Attributes:
        origin: The log's name.
        size: The number of entries in the tree.
        root: The recomputed root hash.
        checkpoints: The number of signed roots compared.
        findings: Error messages.
    """

    started_at: datetime
    origin: str = ""
    size: int = 0
    root: bytes = b""
    checkpoints: int = 0
    findings: list[str] = field(default_factory=list)

    @property
    def ok(self) -> bool:
        """Whether the verification passed."""
        return not self.findings


@dataclass
class _Trusted:
    """The keys and certificates used to verify signatures."""

    keys: list[VerifierKey] = field(default_factory=list)
    policy: Policy | None = None
    stamps: StampVerifier | None = None


def verify_log(*, with_files: bool = True) -> Verification:
    """Verify all sealed entries in one snapshot, using bounded memory.

    Args:
        with_files: Also compare the published tiles and bundles.

    Raises:
        RuntimeError: A transaction is already open.
        DatabaseError: The database is unavailable.
    """
    result = Verification(timezone.now())
    problems = Complaints()
    # Read the published checkpoint first, so that the snapshot is guaranteed to contain it.
    before = Tree.objects.get()
    trusted = _trusted(before, problems)
    published = _published(before, trusted, problems)
    with transaction.atomic(durable=True), connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        cursor.execute(f"SET LOCAL statement_timeout = '{LONGEST}'")
        tree = Tree.objects.get()
        if published and published.origin != tree.origin:
            published = None  # a new log was opened in the meantime
        recomputed = _check_tree(tree, published, problems, with_files=with_files)
        check_checkpoints(tree, trusted.keys, problems)
        check_cosignatures(tree, trusted.policy, problems)
        check_anchors(tree, trusted.stamps, problems)
        check_queue(problems)
        check_refused(problems)
        check_order(problems)
        check_search(problems)
    result.origin, result.size, result.root = tree.origin, recomputed.size, recomputed.root
    result.checkpoints, result.findings = recomputed.heads, problems.sentences()
    return result


def _trusted(tree: Tree, problems: Complaints) -> _Trusted:
    trusted = _Trusted()
    try:
        trusted.keys = log_keys(tree)
        trusted.policy = witness_policy()
        if settings.TIMESTAMP_ROOTS_FILE:
            trusted.stamps = StampVerifier.of_file(Path(settings.TIMESTAMP_ROOTS_FILE))
    except (NoPolicy, TlogError, AnchorInvalid) as error:
        problems.add("settings", str(error))
    return trusted


def _published(tree: Tree, trusted: _Trusted, problems: Complaints) -> Checkpoint | None:
    """Return the published checkpoint if it exists and has a valid log signature."""
    try:
        raw = (log_directory(tree) / CHECKPOINT).read_bytes()
    except OSError:
        return None
    try:
        checkpoint, _, _ = open_checkpoint(raw, trusted.keys)
    except TlogError as error:
        problems.add("published checkpoint", f"The published checkpoint is invalid: {error}")
        return None
    return checkpoint


def _check_tree(
    tree: Tree, published: Checkpoint | None, problems: Complaints, *, with_files: bool
) -> Recomputed:
    if published and published.size > tree.size:
        problems.add(
            "behind",
            f"{published.size} entries are published, but the tree has only {tree.size}. The "
            "database was restored from an older backup.",
        )
        published = None
    recomputed = _recompute(tree, published, problems, with_files=with_files)
    if recomputed.size != tree.size:
        problems.add(
            "size",
            f"The stored tree size is {tree.size}, but there are {recomputed.size} leaves.",
        )
    if recomputed.root != bytes(tree.root):
        problems.add("root", "The entries do not match the stored root hash.")
    elif recomputed.frontier != [bytes(node) for node in tree.frontier]:
        problems.add("frontier", "The entries do not match the stored tree frontier.")
    return recomputed


def _recompute(
    tree: Tree, published: Checkpoint | None, problems: Complaints, *, with_files: bool
) -> Recomputed:
    heads = {published.size: published.root} if published else {}
    files = None
    if published and with_files:
        files = PublishedFiles(log_directory(tree), published.size, problems)
    try:
        with transaction.atomic():
            return TreeCheck(problems, heads=heads, files=files).run(
                with_progress(sealed_entries(), tree.size)
            )
    except psycopg.DataError as error:
        problems.add(
            "unreadable entry",
            f"Cannot parse an entry: {error.diag.message_primary}.",
        )
    # Retry without parsing the entries, so that the remaining checks still run.
    return TreeCheck(problems, heads=heads).run(sealed_entries(with_columns=False))
