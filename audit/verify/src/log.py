"""Verifying a published log directory or a single inclusion proof."""

from __future__ import annotations

from pathlib import Path

from audit.verify.src.checkpoints import TrustRoots, check_checkpoint, check_earlier
from audit.verify.src.entries import parse_entry
from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.limits import MAX_READ_BYTES
from audit.verify.src.merkle import compute_inclusion_root, leaf_hash
from audit.verify.src.notes import Key
from audit.verify.src.parsing import decode_base64, parse_decimal
from audit.verify.src.report import Check, Report
from audit.verify.src.sources import open_source, read_file
from audit.verify.src.tiles import ScanOptions, Tiles
from audit.verify.src.tree import rebuild_tree
from audit.verify.src.workers import Workers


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
