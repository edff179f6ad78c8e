"""Verifying a published log directory or a single inclusion proof."""

from __future__ import annotations

from pathlib import Path

from audit.verify.src.checkpoints import Trust, check_checkpoint, check_earlier
from audit.verify.src.entries import entry_of
from audit.verify.src.errors import Absent, Refused
from audit.verify.src.limits import SMALL
from audit.verify.src.merkle import leaf_hash, root_of_inclusion
from audit.verify.src.notes import Key
from audit.verify.src.parsing import number_of, of_base64
from audit.verify.src.report import Check, Report
from audit.verify.src.sources import read, source_at
from audit.verify.src.tiles import Tiles, Wanted
from audit.verify.src.tree import rebuild
from audit.verify.src.workers import Workers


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
