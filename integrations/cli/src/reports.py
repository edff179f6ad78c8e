"""Uploading reports as evidence."""

from __future__ import annotations

import argparse
import os
import re
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import Portal
from integrations.cli.src.errors import WRONG_USE, Stop
from integrations.cli.src.files import files_named, read_bytes
from integrations.cli.src.output import plain

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence


_TEST_SUITES = re.compile(rb"<testsuites?[\s>/]")
_BAD_REPORT = 400
"""The HTTP status for a file that the server cannot parse as a report."""


def send_reports(
    client: Portal,
    version: Mapping[str, Any],
    patterns: Sequence[str],
    args: argparse.Namespace,
) -> list[dict[str, Any]]:
    """Upload reports for an artifact version, skipping those that already exist.

    Files from one test run form one report. If a report is rejected, the rest are still uploaded
    before the command fails.
    """
    from hashlib import sha256

    endpoint = f"artifact-versions/{version['id']}/evidence/"
    existing = client.get(endpoint, counts="true")["results"]
    uploaded, errors = [], []
    files = files_named(patterns)
    # The server never replaces a report whose files belong to the same call.
    sent_with = " ".join(sha256(read_bytes(path)).hexdigest() for path in files)
    for paths in together(files):
        contents = [read_bytes(path) for path in paths]
        report = same_report(existing, contents, args)
        if report is None:
            try:
                report = upload(client, endpoint, list(zip(paths, contents)), sent_with, args)
            except Stop as error:
                if error.problem.get("status") != _BAD_REPORT:
                    raise
                errors.append(f"{', '.join(paths[:3])}: {error.sentence}")
                if "kind" in error.problem.get("errors", {}):
                    errors.append("Upload it separately with --report-kind.")
                continue
        uploaded.append(report)
        name = f" {report['name']}" if report["name"] else ""
        client.voice.say(f"{version['artifact']}: {report['kind']}{name}: {report['summary']}")
        for replaced in report.get("replaces", ()):
            client.voice.item(
                f"Replaces report {replaced['id']} ({replaced['file_name']}): {replaced['summary']}"
            )
    if errors:
        raise Stop(WRONG_USE, " ".join(errors))
    return uploaded


def together(paths: Iterable[str]) -> Iterator[list[str]]:
    """Yield the files of each report. JUnit files are grouped, as tools write one per class."""
    suites = []
    for path in paths:
        if path.lower().endswith(".xml") and _TEST_SUITES.search(read_bytes(path, 4096)):
            suites.append(path)
        else:
            yield [path]
    if suites:
        yield suites


def same_report(
    existing: Iterable[dict[str, Any]], contents: Sequence[bytes], args: argparse.Namespace
) -> dict[str, Any] | None:
    """Return the existing report with identical content. A re-upload would invalidate approvals."""
    from hashlib import sha256

    digests = sorted(sha256(content).hexdigest() for content in contents)
    for report in existing:
        hashes = sorted(file["sha256"] for file in report["files"]) or [report["sha256"]]
        if hashes == digests and args.report_name in ("", report["name"]):
            return report
    return None


def upload(
    client: Portal,
    endpoint: str,
    files: Sequence[tuple[str, bytes]],
    sent_with: str,
    args: argparse.Namespace,
) -> dict[str, Any]:
    """Upload the files as one report."""
    boundary = os.urandom(16).hex()
    parts = [("name", args.report_name), ("kind", args.report_kind)]
    parts += [("sent_with", sent_with), ("path", plain(files[0][0])[-500:])]
    body = b"".join(
        f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'.encode()
        for name, value in parts
        if value
    )
    for path, content in files:
        name = re.sub(r'["\\\r\n]', "_", path)
        head = f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="{name}"\r\n\r\n'
        body += head.encode() + content + b"\r\n"
    body += f"--{boundary}--\r\n".encode()
    kind = f"multipart/form-data; boundary={boundary}"
    return dict(client.ask("POST", endpoint, body=body, content_type=kind).document())
