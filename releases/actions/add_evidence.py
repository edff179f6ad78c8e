"""Add evidence: store the file, parse its facts and re-evaluate open change requests."""

from collections.abc import Sequence
from contextlib import ExitStack
from copy import copy
from dataclasses import replace
from datetime import datetime
from io import SEEK_END
from pathlib import PurePosixPath
from typing import BinaryIO, Final, NamedTuple

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from catalog.db.locking import lock_row
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.evidence.custom_kinds import get_upload_kind
from releases.evidence.file_kinds import group_files_by_kind
from releases.evidence.multi_file import ReportFile, bundle_report_files, parse_report_files
from releases.evidence.platforms import identify_platform
from releases.evidence.recording import (
    lock_first_label,
    record_evidence,
)
from releases.evidence.replacement import SINGLE_UPLOAD, UploadMetadata, backfill_report_identity
from releases.evidence.storage import hash_stream, store_evidence_file
from releases.evidence.subject_check import check_report_subject, get_model_files
from releases.evidence.unpacking import UnpackedReports, unpack_reports
from releases.models import Evidence, Release, ReportNameSource
from releases.models.evidence import MAX_REPORT_NAME_LENGTH
from report_formats.discovery import get_evidence_kind
from report_formats.errors import EvidenceRefused
from report_formats.kind import Kind
from report_formats.parsing.bounded_read import format_byte_size
from report_formats.port import Parsed

MAX_FILE_NAME_LENGTH = 255
_MAX_STEM_LENGTH: Final = 200


class _Part(NamedTuple):
    """The files of an upload that are stored together."""

    files: Sequence[ReportFile]
    opened: UnpackedReports
    upload: UploadMetadata
    all_kinds: bool = False
    """Whether to also add the other kinds that the files contain."""


class _Report(NamedTuple):
    evidence: Evidence
    parsed: Parsed
    upload: UploadMetadata


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def add_evidence(  # noqa: PLR0913 -- the fields of an upload
    about: ArtifactVersion | Release,
    *,
    kind: str = "",
    stream: BinaryIO,
    file_name: str = "",
    others: Sequence[ReportFile] = (),
    name: str = "",
    valid_until: datetime | None = None,
    upload: UploadMetadata = SINGLE_UPLOAD,
    by: User,
) -> Evidence:
    """Store a report and the facts parsed from it.

    The file is hashed and parsed before the transaction, so no row is locked while a large file is
    read. It is stored before the row exists; a crash in between leaves an orphaned file.

    Args:
        kind: detected from the content if empty. The files' other kinds are then added too, as the
            report's ``also``.
        stream: seekable; read from the start.
        others: additional files of the same report.
        name: the job or check that produced the report; defaults to the name in the report.
            Replaces the earlier report of that name, unless that one has a different tool or
            subject.
        upload: the files sent in the same call, and the reports to withdraw.

    Raises:
        NotPermitted: ``by`` may not add evidence here, or may not upload VEX statements.
        EvidenceRefused: unknown kind, too large, invalid, wrong subject, or untrusted signer.
    """
    project = about.artifact.project if isinstance(about, ArtifactVersion) else about.project
    require_permission(Permission.ADD_EVIDENCE, by, project)
    if kind:
        get_upload_kind(kind)  # reject an unknown kind before reading the file
    _check_expiry(valid_until)
    name = _clean_name(name)
    files = [ReportFile(stream, file_name), *others]
    _hash_and_check_size(stream)
    opened = unpack_reports(files, kind=kind, project=project, limit=settings.EVIDENCE_MAX_BYTES)
    evidence = Evidence(
        project=project,
        artifact_version=about if isinstance(about, ArtifactVersion) else None,
        release=about if isinstance(about, Release) else None,
        name=name,
        signatures=[signer.as_facts() for signer in opened.signers],
        valid_until=valid_until,
        added_by=by,
        confirmation_ids=list(by.confirmation_ids),
    )
    parts = [_Part(files, opened, upload, all_kinds=not kind)]
    if others and not kind and not opened.about:
        _check_size(sum(file.stream.seek(0, SEEK_END) for file in files))
        parts = _split_by_kind(opened, upload)
    if any(part.opened.kind.excuses_others for part in parts):
        require_permission(Permission.SUPPRESS_FINDINGS, by, project)
    reports = _read_and_store(evidence, parts)
    for report in reports:
        backfill_report_identity(report.evidence)
    return _save_evidence(reports, by=by)


def _split_by_kind(opened: UnpackedReports, upload: UploadMetadata) -> list[_Part]:
    """Return a part for each kind of the unsigned files, with the paths of its own files."""
    paths = dict(
        zip(opened.files, upload.list_paths([row.name for row in opened.files]), strict=True)
    )
    parts = []
    for kind, files in group_files_by_kind(opened.files, opened.kind).items():
        own = [paths[file] for file in files]
        metadata = replace(upload, path=own[0], paths=own if upload.paths else ())
        parts.append(_Part(files, UnpackedReports(files, get_upload_kind(kind)), metadata))
    return parts


def _read_and_store(template: Evidence, parts: Sequence[_Part]) -> list[_Report]:
    """Parse all parts, and then store their files, unless any of them has secrets."""
    reports, bundles = [], {}
    with ExitStack() as stack:
        for part in parts:
            evidence = _name_report(copy(template), part)
            stream, evidence.files = stack.enter_context(bundle_report_files(part.files))
            evidence.sha256, evidence.size = _hash_and_check_size(stream)
            bundles[evidence.sha256] = stream
            for file, path in zip(evidence.files, part.upload.paths, strict=False):
                file["path"] = path
            reports += _read_reports(evidence, part)
        is_kept = not any(report.parsed.holds_secrets for report in reports)
        for sha256, stream in bundles.items() if is_kept else ():
            store_evidence_file(stream, sha256)
    for report in reports:
        report.evidence.is_kept = is_kept
    return reports


def _name_report(evidence: Evidence, part: _Part) -> Evidence:
    kind, (first, *others) = part.opened.kind, part.files
    if kind.is_named_by_file and not evidence.name:
        evidence.name = _clean_name(PurePosixPath(first.name).stem[:MAX_REPORT_NAME_LENGTH])
    evidence.named_by = ReportNameSource.SENDER if evidence.name else ""
    evidence.file_name = first.name[-MAX_FILE_NAME_LENGTH:].replace("\x00", "")
    if others:
        stem = PurePosixPath(evidence.file_name).stem[:_MAX_STEM_LENGTH] or kind.kind
        evidence.file_name = f"{stem} and {len(others)} more.zip"
    return evidence


def _read_reports(evidence: Evidence, part: _Part) -> list[_Report]:
    first = _read_as(part.opened.kind, evidence, part)
    also = first.parsed.also if part.all_kinds else ()
    return [first, *(_read_as(get_evidence_kind(kind), copy(evidence), part) for kind in also)]


def _read_as(kind: Kind, evidence: Evidence, part: _Part) -> _Report:
    evidence.kind, evidence.parser_version = kind.kind, kind.version
    opened = replace(part.opened, kind=kind)
    parsed = kind.as_named(_parse_reports(opened, evidence.about), evidence.name)
    platform = identify_platform(evidence, parsed, opened.about)
    return _Report(evidence, replace(parsed, platform=platform), part.upload)


@transaction.atomic(durable=True)
def _save_evidence(reports: Sequence[_Report], *, by: User) -> Evidence:
    (evidence, parsed, upload), *others = reports
    subject = evidence.about
    if isinstance(subject, ArtifactVersion):
        lock_first_label(subject)
    else:
        lock_row(subject)
    require_permission(Permission.ADD_EVIDENCE, by, evidence.project)
    if any(get_evidence_kind(row.evidence.kind).excuses_others for row in reports):
        require_permission(Permission.SUPPRESS_FINDINGS, by, evidence.project)
    record_evidence(evidence, parsed, by=by, upload=upload)
    evidence.also = [
        record_evidence(row.evidence, row.parsed, by=by, upload=replace(row.upload, replaces=()))
        for row in others
    ]
    return evidence


def _parse_reports(opened: UnpackedReports, subject: ArtifactVersion | Release) -> Parsed:
    """Parse the reports after checking their subject, and add the signers' claims."""
    model_files = get_model_files(subject, opened.kind) if opened.kind.compares_files else None
    # The subject of a model signature is not a version's digest. Its file list is compared instead.
    if not (opened.kind.compares_files and opened.kind.reads_statements):
        for digests in opened.about:
            check_report_subject(subject, digests)
    parsed = parse_report_files(
        opened.files,
        opened.kind,
        limit=settings.EVIDENCE_MAX_BYTES,
        check=lambda report_digests: check_report_subject(subject, report_digests),
        model_files=model_files,
    )
    return opened.kind.as_signed(parsed, [signer.claims for signer in opened.signers])


def _hash_and_check_size(stream: BinaryIO) -> tuple[str, int]:
    sha256, size = hash_stream(stream)
    _check_size(size)
    return sha256, size


def _check_size(size: int) -> None:
    limit = settings.EVIDENCE_MAX_BYTES
    if size > limit:
        message = (
            f"The file is too large ({format_byte_size(size)}). The limit for evidence is "
            f"{format_byte_size(limit)}."
        )
        raise EvidenceRefused.for_field("file", message)
    if size == 0:
        raise EvidenceRefused.for_field(
            "file", "The file is empty. Check that the job wrote its report."
        )


def _check_expiry(valid_until: datetime | None) -> None:
    if valid_until is not None and valid_until <= timezone.now():
        raise EvidenceRefused.for_field("valid_until", "The expiry time must be in the future.")


def _clean_name(name: str) -> str:
    """Normalize whitespace and check the length of a report name."""
    name = " ".join(name.replace("\x00", "").split())
    if len(name) > MAX_REPORT_NAME_LENGTH:
        raise EvidenceRefused.for_field(
            "name", f"The name must have at most {MAX_REPORT_NAME_LENGTH} characters."
        )
    return name
