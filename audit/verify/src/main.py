"""Verify what a Gatehouse portal gave away, without the portal, its database, or a network.

    gatehouse_verify.py PACK.zip             an evidence pack, or the folder it was unpacked into
    gatehouse_verify.py LOG_DIRECTORY        the published log: checkpoint, tiles, entries
    gatehouse_verify.py RECEIPT.zip          the receipt of an erasure
    gatehouse_verify.py EVENT.tlog-proof --entry EVENT.json

    --log-key KEY      the log's verifier key (or a file that holds it), from where you trust
    --policy FILE      a tlog-policy: which logs, which witnesses, how many of them
    --signers FILE     an allowed_signers file for the manifest of a pack
    --earlier FILE     a checkpoint that you kept from before: what is here must continue it
    --forms            read every entry of a whole log, and look whether it can be read in one way only

Exit status: 0 verified; 1 something is wrong; 2 something could not be checked. What a pack shows is only
as good as the keys that it is checked with: without --log-key and --signers they are the pack's own, and
the limits that are printed say so. --strict lets every such limit count as "could not be checked".

Needs Python 3.9 or newer and the package `cryptography`. Take this file from where you trust, not from the
pack that you check. One file on purpose: it is to be read by whoever relies on it. Formats: RFC 6962
trees; C2SP signed-note, tlog-checkpoint, tlog-cosignature, tlog-tiles, tlog-proof, tlog-policy; OpenSSH
signatures (PROTOCOL.sshsig); RFC 3161 time stamps; docs/evidence-packs.md for the pack.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path

from audit.verify.src.checkpoints import Trust
from audit.verify.src.errors import Absent, Refused
from audit.verify.src.log import _small_file, verify_log, verify_proof
from audit.verify.src.notes import Key
from audit.verify.src.pack import Pack
from audit.verify.src.pack_files import MANIFEST
from audit.verify.src.receipt import Receipt
from audit.verify.src.report import NOT_CHECKED, VERIFIED, WRONG, Check, Report
from audit.verify.src.sources import close_sources, source_at
from audit.verify.src.witness_policy import Policy
from audit.verify.src.workers import Workers

_MARKS = {"ok": "ok   ", "wrong": "WRONG", "unchecked": "?    ", "limit": "limit"}
_CONCLUSIONS = {
    VERIFIED: "VERIFIED, within the limits that are named above.",
    WRONG: "SOMETHING IS WRONG. Do not rely on this.",
    NOT_CHECKED: "NOT VERIFIED: something could not be checked.",
}


def verify(path: str, trust: Trust, *, entry: str | None = None, jobs: int = 1) -> Report:
    """Check what is there, whichever of the three it is."""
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
    where = Path(path)
    if not where.exists():
        raise Absent(f"There is no {path}.")
    if where.is_dir() and not (where / MANIFEST).exists() and (where / "checkpoint").exists():
        verify_log(report, path, trust, workers)
    elif where.is_dir() or zipfile.is_zipfile(path):
        kind = Receipt if source_at(path).has("receipt.json") else Pack
        kind(report, path, trust, workers).verify()
    elif _small_file(path).startswith(b"c2sp.org/tlog-proof@"):
        verify_proof(report, path, entry, trust)
    else:
        raise Absent(f"{path} is neither a pack, nor a log's directory, nor a proof.")


def _keys_given(texts: list[str]) -> list[Key]:
    keys = []
    for text in texts:
        whole = _small_file(text).decode() if Path(text).is_file() else text
        keys += [Key.of(line) for line in whole.splitlines() if line.strip()]
    return keys


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="gatehouse_verify.py",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("path", help="a pack (ZIP or folder), a log's directory, or a .tlog-proof")
    parser.add_argument("--log-key", action="append", default=[], metavar="KEY")
    parser.add_argument("--policy", metavar="FILE")
    parser.add_argument("--signers", metavar="FILE")
    parser.add_argument("--earlier", metavar="FILE")
    parser.add_argument("--entry", metavar="FILE")
    parser.add_argument("--forms", action="store_true", help="read every entry of a whole log")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, metavar="N")
    parser.add_argument("--json", action="store_true", help="write one JSON document")
    parser.add_argument("--strict", action="store_true", help="a limit is a thing not checked")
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
        sys.stderr.write(f"gatehouse_verify: what you gave to check with cannot be used: {error}\n")
        return NOT_CHECKED
    report = verify(options.path, trust, entry=options.entry, jobs=max(1, options.jobs))
    status = report.status(strict=options.strict)
    if options.json:
        findings = [
            {"kind": kind, "check": check, "sentence": sentence}
            for kind, check, sentence in report.all_findings()
        ]
        document = {"status": status, "conclusion": _CONCLUSIONS[status], "findings": findings}
        _write(json.dumps(document, indent=2, ensure_ascii=True))
        return status
    lines = [
        _printable(f"{_MARKS[kind]}  {check}: {sentence}")
        for kind, check, sentence in report.all_findings()
    ]
    _write("\n".join([*lines, _CONCLUSIONS[status]]))
    return status


def _write(text: str) -> None:
    """Write to standard output, as far as somebody reads: after ``| head`` the status is still true."""
    try:
        sys.stdout.write(text + "\n")
        sys.stdout.flush()
    except BrokenPipeError:
        # What Python writes once more at its end must not fail there.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _printable(text: str) -> str:
    """Return the text without what would move the cursor of a terminal."""
    return "".join(each if each.isprintable() else repr(each)[1:-1] for each in text)


if __name__ == "__main__":
    sys.exit(main())
