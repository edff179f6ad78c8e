"""Add evidence: store the file, parse its facts and re-evaluate open change requests."""

from collections.abc import Sequence
from copy import copy
from dataclasses import replace
from datetime import datetime
from pathlib import PurePosixPath
from typing import BinaryIO, Final

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from catalog.db.locking import lock_row
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require_permission
from common.governance import Safeguard, governed
from releases.evidence.custom_kinds import get_upload_kind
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
        kind: detected from the content if empty. The file's other kinds are then added too, as the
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
    evidence_kind = opened.kind
    if evidence_kind.excuses_others:
        require_permission(Permission.SUPPRESS_FINDINGS, by, project)
    if evidence_kind.is_named_by_file and not name:
        name = _clean_name(PurePosixPath(file_name).stem[:MAX_REPORT_NAME_LENGTH])
    evidence = Evidence(
        project=project,
        artifact_version=about if isinstance(about, ArtifactVersion) else None,
        release=about if isinstance(about, Release) else None,
        name=name,
        named_by=ReportNameSource.SENDER if name else "",
        file_name=file_name[-MAX_FILE_NAME_LENGTH:].replace("\x00", ""),
        signatures=[signer.as_facts() for signer in opened.signers],
        valid_until=valid_until,
        added_by=by,
        confirmation_ids=list(by.confirmation_ids),
    )
    if others:
        stem = PurePosixPath(evidence.file_name).stem[:_MAX_STEM_LENGTH] or evidence_kind.kind
        evidence.file_name = f"{stem} and {len(others)} more.zip"
    with bundle_report_files(files) as (stored_file, evidence.files):
        evidence.sha256, evidence.size = _hash_and_check_size(stored_file)
        for file, path in zip(evidence.files, upload.paths, strict=False):
            file["path"] = path
        reports = _read_reports(evidence, opened, all_kinds=not kind)
        if evidence.is_kept:
            store_evidence_file(stored_file, evidence.sha256)
    for report, _ in reports:
        backfill_report_identity(report)
    return _save_evidence(reports, upload, by=by)


def _read_reports(
    evidence: Evidence, opened: UnpackedReports, *, all_kinds: bool
) -> list[tuple[Evidence, Parsed]]:
    _, parsed = first = _read_as(opened.kind, evidence, opened)
    also = parsed.also if all_kinds else ()
    reports = [first, *(_read_as(get_evidence_kind(kind), copy(evidence), opened) for kind in also)]
    for report, _ in reports:
        report.is_kept = not any(result.holds_secrets for _, result in reports)
    return reports


def _read_as(kind: Kind, evidence: Evidence, opened: UnpackedReports) -> tuple[Evidence, Parsed]:
    evidence.kind, evidence.parser_version = kind.kind, kind.version
    parsed = kind.as_named(
        _parse_reports(replace(opened, kind=kind), evidence.about), evidence.name
    )
    return evidence, replace(parsed, platform=identify_platform(evidence, parsed, opened.about))


@transaction.atomic(durable=True)
def _save_evidence(
    reports: Sequence[tuple[Evidence, Parsed]], upload: UploadMetadata, *, by: User
) -> Evidence:
    (evidence, parsed), *others = reports
    subject = evidence.about
    if isinstance(subject, ArtifactVersion):
        lock_first_label(subject)
    else:
        lock_row(subject)
    require_permission(Permission.ADD_EVIDENCE, by, evidence.project)
    if get_evidence_kind(evidence.kind).excuses_others:
        require_permission(Permission.SUPPRESS_FINDINGS, by, evidence.project)
    record_evidence(evidence, parsed, by=by, upload=upload)
    upload = replace(upload, replaces=())
    evidence.also = [record_evidence(*other, by=by, upload=upload) for other in others]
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
    return sha256, size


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
