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
import json
import os
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path

from audit.verify.src.checkpoints import TrustRoots
from audit.verify.src.errors import CheckFailed, MissingInput
from audit.verify.src.log import _read_small_file, verify_log, verify_proof
from audit.verify.src.notes import Key
from audit.verify.src.pack import PackVerifier
from audit.verify.src.pack_files import MANIFEST
from audit.verify.src.receipt import ReceiptVerifier
from audit.verify.src.report import FAILED, NOT_CHECKED, VERIFIED, Check, Report
from audit.verify.src.sources import close_sources, open_source
from audit.verify.src.witness_policy import Policy
from audit.verify.src.workers import Workers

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
