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
"""The portal's answer to a file that it cannot read as a report."""


def send_reports(
    portal: Portal,
    version: Mapping[str, Any],
    patterns: Sequence[str],
    settings: argparse.Namespace,
) -> list[dict[str, Any]]:
    """Send reports about a version. Files of one test run are one report; what is there already stays.

    One that is refused keeps no other out, and ends the command when all were sent.
    """
    from hashlib import sha256

    place = f"artifact-versions/{version['id']}/evidence/"
    there = portal.get(place, counts="true")["results"]
    sent, refused = [], []
    files = files_named(patterns)
    # The portal never replaces a report whose files belong to the same call.
    sent_with = " ".join(sha256(read_bytes(path)).hexdigest() for path in files)
    for paths in together(files):
        contents = [read_bytes(path) for path in paths]
        found = same_report(there, contents, settings)
        if found is None:
            try:
                found = upload(portal, place, list(zip(paths, contents)), sent_with, settings)
            except Stop as stop:
                if stop.problem.get("status") != _BAD_REPORT:
                    raise
                refused.append(f"{', '.join(paths[:3])}: {stop.sentence}")
                if "kind" in stop.problem.get("errors", {}):
                    refused.append("Send it by itself, with --report-kind.")
                continue
        sent.append(found)
        name = f" {found['name']}" if found["name"] else ""
        portal.voice.say(f"{version['artifact']}: {found['kind']}{name}: {found['summary']}")
        for old in found.get("replaces", ()):
            portal.voice.item(f"Replaces report {old['id']} ({old['file_name']}): {old['summary']}")
    if refused:
        raise Stop(WRONG_USE, " ".join(refused))
    return sent


def together(paths: Iterable[str]) -> Iterator[list[str]]:
    """Yield what is one report: all JUnit files together, since build tools write one for each class."""
    suites = []
    for path in paths:
        if path.lower().endswith(".xml") and _TEST_SUITES.search(read_bytes(path, 4096)):
            suites.append(path)
        else:
            yield [path]
    if suites:
        yield suites


def same_report(
    there: Iterable[dict[str, Any]], contents: Sequence[bytes], settings: argparse.Namespace
) -> dict[str, Any] | None:
    """Return the report that these very bytes are already; sent again they would undo signatures."""
    from hashlib import sha256

    wanted = sorted(sha256(content).hexdigest() for content in contents)
    for each in there:
        hashes = sorted(file["sha256"] for file in each["files"]) or [each["sha256"]]
        if hashes == wanted and settings.report_name in ("", each["name"]):
            return each
    return None


def upload(
    portal: Portal,
    place: str,
    files: Sequence[tuple[str, bytes]],
    sent_with: str,
    settings: argparse.Namespace,
) -> dict[str, Any]:
    """Send files as one report."""
    boundary = os.urandom(16).hex()
    parts = [("name", settings.report_name), ("kind", settings.report_kind)]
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
    return dict(portal.ask("POST", place, body=body, content_type=kind).document())
