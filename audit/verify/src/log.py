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
    """Check a published log: every entry, every tile, the signed root, and what came before."""
    source = source_at(path)
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    pinned = bool(keys)
    if not keys and source.has("log.vkey"):
        keys = [Key.of(line) for line in read(source, "log.vkey").decode().split("\n") if line]
    if not keys:
        raise Absent("Give the log's key:  --log-key")
    seen = check_checkpoint(report, read(source, "checkpoint"), keys, trust.policy, pinned=pinned)
    tiles = Tiles(path, "", seen.size)
    wanted = Wanted(entries=True, forms=trust.forms)
    tree = rebuild(report, "tiles", workers, tiles, wanted, whole=True)
    if tree.root != seen.root:
        raise Refused(f"The tiles have the root {tree.root.hex()}, not the one that was signed.")
    if not report.is_wrong("tiles"):
        but = " that the log does not explain" if tree.explained else ""
        report.ok(
            "tiles",
            f"{tree.entries} entries in {tree.tiles_seen} tiles lead to the signed root; "
            f"{len(tree.streams)} streams count up from 1 without a gap{but}.",
        )
        say_of_forms(report, forms=trust.forms)
    if trust.earlier is None:
        report.limit(
            "earlier checkpoint",
            "Without a checkpoint from before (--earlier) nothing shows that the log was not rewritten.",
        )
        return
    with Check(report, "earlier checkpoint"):
        check_earlier(report, trust.earlier, keys, seen, tree, whole=True)


def say_of_forms(report: Report, *, forms: bool) -> None:
    """Say whether each entry of the log was found in its canonical form."""
    if forms:
        report.ok("entries", "Each entry is in its one canonical form (RFC 8785).")
    else:
        report.limit(
            "entries",
            "That every entry of the log is in its one canonical form, which all readers read alike, was "
            "not looked at: --forms does, and takes about four times as long.",
        )


def verify_proof(report: Report, path: str, entry: str | None, trust: Trust) -> None:
    """Check one proof with its entry."""
    if entry is None:
        raise Absent("Give the entry's bytes:  --entry EVENT.json")
    keys = trust.log_keys or (trust.policy.logs if trust.policy else [])
    if not keys:
        raise Absent("Give the log's key:  --log-key")
    index, nodes, raw = proof_of(_small_file(path))
    seen = check_checkpoint(report, raw, keys, trust.policy, pinned=True)
    data = _small_file(entry)
    if root_of_inclusion(index, seen.size, leaf_hash(data), nodes) != seen.root:
        raise Refused(f"{entry} is not entry {index} of this log: the proof leads to another root.")
    report.ok("proof", f"The {len(data)} bytes are entry {index} of {seen.origin}.")
    found = entry_of(data)
    report.ok("entry", f"It says: {found['body'].get('type')} in {found['s']} at {found['at']}.")


def proof_of(raw: bytes) -> tuple[int, list[bytes], bytes]:
    """Return the index, the path and the checkpoint of a ``.tlog-proof``."""
    head, gap, checkpoint = raw.partition(b"\n\n")
    lines = head.decode("ascii", "replace").split("\n")
    if not gap or lines.pop(0) != "c2sp.org/tlog-proof@v1":
        raise Refused("It is no proof: c2sp.org/tlog-proof@v1 is not its first line.")
    if lines and lines[0].startswith("extra "):
        lines.pop(0)
    if not lines or not lines[0].startswith("index ") or len(lines) > 64:
        raise Refused("The proof says no index, or has a longer path than any tree.")
    index = number_of(lines.pop(0)[len("index ") :])
    return index, [of_base64(line) for line in lines], checkpoint


def _small_file(path: str) -> bytes:
    with Path(path).open("rb") as stream:
        data = stream.read(SMALL + 1)
    if len(data) > SMALL:
        raise Refused(f"{path} is larger than {SMALL} bytes.")
    return data
