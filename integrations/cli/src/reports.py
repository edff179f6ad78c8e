"""Uploading reports as evidence."""

from __future__ import annotations

import argparse
import os
import re
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.ci import find_run_number
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import expand_file_patterns, read_bytes
from integrations.cli.src.output import sanitize_log_line

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence


_TEST_SUITES = re.compile(rb"<testsuites?[\s>/]")
MAX_SKIPPED_LINES = 50
MAX_REPORT_FILES = 5000
"""The server's limit for one upload."""


def upload_reports(
    client: ApiClient,
    version: Mapping[str, Any],
    patterns: Sequence[str],
    args: argparse.Namespace,
) -> list[dict[str, Any]]:
    """Upload reports for an artifact version or a release, skipping those that already exist.

    Files from one test run form one report. If a report is rejected, the rest are still uploaded
    before the command fails.
    """
    from hashlib import sha256

    collection = "artifact-versions" if "artifact" in version else "releases"
    endpoint = f"{collection}/{version['id']}/evidence/"
    label = version.get("artifact") or f"Release {version['version']}"
    existing = client.get(endpoint, counts="true")["results"]
    uploaded = []
    files, errors = (
        find_readable_files(patterns) if client.fail_open else (find_report_files(patterns), [])
    )
    # The server never replaces a report whose files belong to the same call.
    sent_with = " ".join(sha256(read_bytes(path)).hexdigest() for path in files)
    groups = list(group_report_files(files))
    if args.replaces and len(groups) > 1:
        raise CommandError(EXIT_USAGE, "--replaces takes one report. Upload the others separately.")
    withdrawn = {row["id"] for report in existing for row in report.get("replaces", ())}
    args.replaces = sorted(set(args.replaces) - withdrawn)  # a retried job repeats the option
    for paths in groups:
        contents = [(get_report_path(path), read_bytes(path)) for path in paths]
        reports = find_identical_reports(existing, contents, args)
        if not reports or confirms_manual_upload(client, reports):
            try:
                report = upload_report(client, endpoint, contents, sent_with, args)
            except CommandError as error:
                if error.status != EXIT_USAGE:  # invalid, or too large for the server or a proxy
                    raise
                is_unknown = list(error.problem.get("errors", ())) == ["kind"]
                hint = " Upload it separately with --report-kind." if is_unknown else ""
                errors.append(f"{', '.join(paths[:3])}: {error.message}{hint}")
                continue
            reports = [report, *report.pop("also", ())]
        uploaded += reports
        for report in reports:
            print_report(client, label, report)
    if errors:
        skip_or_raise(client, endpoint, existing, errors)
    return uploaded


def confirms_manual_upload(client: ApiClient, reports: Sequence[Mapping[str, Any]]) -> bool:
    """A person's copy of a report does not count as CI's."""
    uploaders = {report["added_by"] for report in reports if report.get("manual")}
    if not uploaders:
        return False
    me = client.get("me/")
    return me["kind"] == "service" and me["username"] not in uploaders


def print_report(client: ApiClient, label: str, report: Mapping[str, Any]) -> None:
    """Print the result, and the reports that it replaced."""
    name = f" {report['name']}" if report["name"] else ""
    client.console.info(f"{label}: {report['kind']}{name}: {report['summary']}")
    for replaced in report.get("replaces", ()):
        client.console.item(
            f"Replaces report {replaced['id']} ({replaced['file_name']}): {replaced['summary']}"
        )


def get_report_path(path: str) -> str:
    """Return the path without the working directory, which differs between runners."""
    return path.removeprefix(os.getcwd().rstrip(os.sep) + os.sep)


def skip_or_raise(
    client: ApiClient, endpoint: str, existing: Sequence[dict[str, Any]], errors: Sequence[str]
) -> None:
    """With ``--fail-open``, tell the server that reports are missing, so that approvers see it."""
    if not client.fail_open:
        raise CommandError(EXIT_USAGE, " ".join(errors))
    lines = [sanitize_log_line(error)[:300] for error in errors[:MAX_SKIPPED_LINES]]
    for line in lines:
        client.console.warn(f"Skipped because of --fail-open: {line}")
    content = "\n".join(["Skipped reports", *lines]).encode(errors="replace")
    args = argparse.Namespace(report_name="", report_kind="skipped_reports", replaces=[])
    files = [("skipped-reports.txt", content)]
    if not find_identical_reports(existing, files, args):
        upload_report(client, endpoint, files, "", args)


def find_readable_files(patterns: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the files of the usable patterns, and an error message for each other pattern."""
    files, errors = [], []
    for pattern in patterns:
        try:
            matches = find_report_files([pattern])
            for path in matches:
                read_bytes(path, 1)
        except CommandError as error:
            errors.append(error.message)
        else:
            files += matches
    return list(dict.fromkeys(files)), errors


def find_report_files(patterns: Sequence[str]) -> list[str]:
    """Return the matching files, unless they are more than the server accepts."""
    files = expand_file_patterns(patterns)
    if len(files) > MAX_REPORT_FILES:
        raise CommandError(
            EXIT_USAGE,
            f"{len(files):,} files match, but the limit is {MAX_REPORT_FILES:,}. Narrow the pattern, "
            "or upload them in several calls, each with its own --report-name.",
        )
    return files


def group_report_files(paths: Iterable[str]) -> Iterator[list[str]]:
    """Yield the files of each report. JUnit files are grouped, as tools write one per class."""
    suites = []
    for path in paths:
        if path.lower().endswith(".xml") and _TEST_SUITES.search(read_bytes(path, 4096)):
            suites.append(path)
        else:
            yield [path]
    if suites:
        yield suites


def find_identical_reports(
    existing: Sequence[dict[str, Any]], files: Sequence[tuple[str, bytes]], args: argparse.Namespace
) -> list[dict[str, Any]]:
    """Return the existing report of each kind with identical content, unless an upload would matter.

    A re-upload would invalidate approvals. But two checks can write the same bytes, and then the file
    may be the rerun of a third report.
    """
    from hashlib import sha256

    digests = sorted(sha256(content).hexdigest() for _, content in files)
    identical = [
        report
        for report in reversed(existing)
        if (sorted(file["sha256"] for file in report["files"]) or [report["sha256"]]) == digests
        and args.report_name in ("", report["name"])
        and args.report_kind in ("", report["kind"])
    ]
    by_kind = {report["kind"]: report for report in identical}
    path = files[0][0]
    has_moved = not args.report_name and all(
        report.get("path", "") not in ("", path) for report in identical
    )
    may_be_rerun = has_moved and any(
        report["kind"] in by_kind and (report["outcome"] != "pass" or report["path"] == path)
        for report in existing
    )
    return [] if may_be_rerun or args.replaces else list(by_kind.values())


def upload_report(
    client: ApiClient,
    endpoint: str,
    files: Sequence[tuple[str, bytes]],
    sent_with: str,
    args: argparse.Namespace,
) -> dict[str, Any]:
    """Upload the files as one report."""
    parts = [("name", args.report_name), ("kind", args.report_kind)]
    paths = [sanitize_log_line(path)[-500:] for path, _ in files]
    parts += [("sent_with", sent_with), ("path", paths[0])]
    parts += [("replaces", number) for number in args.replaces]
    if len({os.path.dirname(path) for path in paths}) > 1:
        parts += [("paths", path) for path in paths]
    run_number = ("run_number", find_run_number(" ".join(paths)))
    try:
        return post_report(client, endpoint, [*parts, run_number], files)
    except CommandError as error:
        if "run_number" not in error.problem.get("errors", ()):  # unknown up to Gatehouse 0.6.0
            raise
    return post_report(client, endpoint, parts, files)


def post_report(
    client: ApiClient,
    endpoint: str,
    parts: Sequence[tuple[str, Any]],
    files: Sequence[tuple[str, bytes]],
) -> dict[str, Any]:
    """Send the fields that have a value and the files as a multipart form."""
    boundary = os.urandom(16).hex()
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
    return dict(client.request("POST", endpoint, body=body, content_type=kind).json())
