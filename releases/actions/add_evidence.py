"""Add evidence: store the file, parse its facts and re-evaluate open change requests."""

from collections.abc import Sequence
from datetime import datetime
from pathlib import PurePosixPath
from typing import BinaryIO, Final

from django.conf import settings
from django.db import transaction
from django.utils import timezone

from catalog.locking import locked
from catalog.models import ArtifactVersion, User
from catalog.permissions import Permission, require
from releases.about import refuse_another
from releases.custom_kinds import kind_sent_as
from releases.entering import enter_evidence, labels_of
from releases.errors import EvidenceRefused
from releases.models import Evidence, NamedBy, Release
from releases.models.evidence import LONGEST_NAME
from releases.opening import Opened, open_reports
from releases.parsers.bounded_read import size_in_words
from releases.parsers.known import kind_named
from releases.parsers.port import Parsed
from releases.replacing import SINGLE_UPLOAD, Upload, identify_earlier
from releases.several_files import SentFile, kept_as_one, read_together
from releases.storage import hash_of, keep

MAX_FILE_NAME = 255
_LONGEST_STEM: Final = 200


def add_evidence(  # noqa: PLR0913 -- the fields of an upload
    about: ArtifactVersion | Release,
    *,
    kind: str = "",
    stream: BinaryIO,
    file_name: str = "",
    others: Sequence[SentFile] = (),
    name: str = "",
    valid_until: datetime | None = None,
    upload: Upload = SINGLE_UPLOAD,
    by: User,
) -> Evidence:
    """Store a report and the facts parsed from it.

    The file is hashed and parsed before the transaction, so no row is locked while a large file is
    read. It is stored before the row exists; a crash in between leaves an orphaned file.

    Args:
        kind: detected from the content if empty.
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
    require(Permission.ADD_EVIDENCE, by, project)
    if kind:
        kind_sent_as(kind)  # reject an unknown kind before reading the file
    _refuse_past(valid_until)
    name = _checked(name)
    files = [SentFile(stream, file_name), *others]
    _hash(stream)
    opened = open_reports(files, kind=kind, project=project, limit=settings.EVIDENCE_MAX_BYTES)
    evidence_kind = opened.kind
    if evidence_kind.excuses_others:
        require(Permission.EXCUSE_FINDINGS, by, project)
    evidence = Evidence(
        project=project,
        artifact_version=about if isinstance(about, ArtifactVersion) else None,
        release=about if isinstance(about, Release) else None,
        kind=evidence_kind.kind,
        name=name,
        named_by=NamedBy.SENDER if name else "",
        file_name=file_name[-MAX_FILE_NAME:].replace("\x00", ""),
        parser_version=evidence_kind.version,
        signatures=[signer.listed() for signer in opened.signers],
        valid_until=valid_until,
        added_by=by,
    )
    if others:
        stem = PurePosixPath(evidence.file_name).stem[:_LONGEST_STEM] or evidence_kind.kind
        evidence.file_name = f"{stem} and {len(others)} more.zip"
    with kept_as_one(files) as (stored_file, evidence.files):
        evidence.sha256, evidence.size = _hash(stored_file)
        parsed = _read(opened, about)
        evidence.is_kept = not parsed.holds_secrets
        if evidence.is_kept:
            keep(stored_file, evidence.sha256)
    identify_earlier(evidence)
    return _store(evidence, parsed, upload, by=by)


@transaction.atomic(durable=True)
def _store(evidence: Evidence, parsed: Parsed, upload: Upload, *, by: User) -> Evidence:
    subject = evidence.about
    # Uploads to any label of a digest are serialized by locking its first label.
    locked(labels_of(subject).earliest("pk") if isinstance(subject, ArtifactVersion) else subject)
    require(Permission.ADD_EVIDENCE, by, evidence.project)
    if kind_named(evidence.kind).excuses_others:
        require(Permission.EXCUSE_FINDINGS, by, evidence.project)
    return enter_evidence(evidence, parsed, by=by, upload=upload)


def _read(opened: Opened, subject: ArtifactVersion | Release) -> Parsed:
    """Parse the reports after checking their subject, and add the signers' claims."""
    for digests in opened.about:
        refuse_another(subject, digests)
    parsed = read_together(
        opened.files,
        opened.kind,
        limit=settings.EVIDENCE_MAX_BYTES,
        check=lambda report_digests: refuse_another(subject, report_digests),
    )
    return opened.kind.as_signed(parsed, [signer.claims for signer in opened.signers])


def _hash(stream: BinaryIO) -> tuple[str, int]:
    sha256, size = hash_of(stream)
    limit = settings.EVIDENCE_MAX_BYTES
    if size > limit:
        message = (
            f"The file is too large ({size_in_words(size)}). The limit for evidence is "
            f"{size_in_words(limit)}."
        )
        raise EvidenceRefused.of("file", message)
    if size == 0:
        raise EvidenceRefused.of("file", "The file is empty. Check that the job wrote its report.")
    return sha256, size


def _refuse_past(valid_until: datetime | None) -> None:
    if valid_until is not None and valid_until <= timezone.now():
        raise EvidenceRefused.of("valid_until", "The expiry time must be in the future.")


def _checked(name: str) -> str:
    """Normalize whitespace and check the length of a report name."""
    name = " ".join(name.replace("\x00", "").split())
    if len(name) > LONGEST_NAME:
        raise EvidenceRefused.of("name", f"The name must have at most {LONGEST_NAME} characters.")
    return name
