"""Add evidence: keep the raw bytes, read the facts, let open change requests be evaluated again."""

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
    """Keep a report and the facts read from it.

    The bytes are hashed and read before the transaction: no row is locked while a large file is parsed.
    They are stored before the row exists; a crash in between leaves a file that nothing points to.

    Args:
        kind: found out where it is empty.
        stream: seekable; read from its beginning.
        others: further files of the same report.
        name: the job or check it is the result of; without one the report's own name counts. It takes the
            place of the earlier report of that name, unless that is of another tool or subject.
        upload: which files came with it, and which reports it withdraws.

    Raises:
        NotPermitted: ``by`` may not add evidence here, or not excuse findings.
        EvidenceRefused: unknown kind, too large, no report of that kind, about something else, or signed by
            nobody whom the project trusts.
    """
    project = about.artifact.project if isinstance(about, ArtifactVersion) else about.project
    require(Permission.ADD_EVIDENCE, by, project)
    if kind:
        kind_sent_as(kind)  # refused before anything is read
    _refuse_past(valid_until)
    name = _checked(name)
    files = [SentFile(stream, file_name), *others]
    _hash(stream)
    opened = open_reports(files, kind=kind, project=project, limit=settings.EVIDENCE_MAX_BYTES)
    reader = opened.kind
    if reader.excuses_others:
        require(Permission.EXCUSE_FINDINGS, by, project)
    evidence = Evidence(
        project=project,
        artifact_version=about if isinstance(about, ArtifactVersion) else None,
        release=about if isinstance(about, Release) else None,
        kind=reader.kind,
        name=name,
        named_by=NamedBy.SENDER if name else "",
        file_name=file_name[-MAX_FILE_NAME:].replace("\x00", ""),
        parser_version=reader.version,
        signatures=[each.listed() for each in opened.signers],
        valid_until=valid_until,
        added_by=by,
    )
    if others:
        first = PurePosixPath(evidence.file_name).stem[:_LONGEST_STEM] or reader.kind
        evidence.file_name = f"{first} and {len(others)} more.zip"
    with kept_as_one(files) as (kept, evidence.files):
        evidence.sha256, evidence.size = _hash(kept)
        parsed = _read(opened, about)
        evidence.is_kept = not parsed.holds_secrets
        if evidence.is_kept:
            keep(kept, evidence.sha256)
    identify_earlier(evidence)
    return _store(evidence, parsed, upload, by=by)


@transaction.atomic(durable=True)
def _store(evidence: Evidence, parsed: Parsed, upload: Upload, *, by: User) -> Evidence:
    about = evidence.about
    # Uploads to all labels of a digest take turns on its first label.
    locked(labels_of(about).earliest("pk") if isinstance(about, ArtifactVersion) else about)
    require(Permission.ADD_EVIDENCE, by, evidence.project)
    if kind_named(evidence.kind).excuses_others:
        require(Permission.EXCUSE_FINDINGS, by, evidence.project)
    return enter_evidence(evidence, parsed, by=by, upload=upload)


def _read(opened: Opened, about: ArtifactVersion | Release) -> Parsed:
    """Return what the reports say, once it is known that they are about this and who signed them."""
    for digests in opened.about:
        refuse_another(about, digests)
    parsed = read_together(
        opened.files,
        opened.kind,
        limit=settings.EVIDENCE_MAX_BYTES,
        check=lambda named: refuse_another(about, named),
    )
    return opened.kind.as_signed(parsed, [each.claims for each in opened.signers])


def _hash(stream: BinaryIO) -> tuple[str, int]:
    sha256, size = hash_of(stream)
    limit = settings.EVIDENCE_MAX_BYTES
    if size > limit:
        said = f"The file has {size_in_words(size)}; evidence may have {size_in_words(limit)}."
        raise EvidenceRefused.of("file", said)
    if size == 0:
        raise EvidenceRefused.of("file", "The file is empty. An empty report is no evidence.")
    return sha256, size


def _refuse_past(valid_until: datetime | None) -> None:
    if valid_until is not None and valid_until <= timezone.now():
        raise EvidenceRefused.of(
            "valid_until", "Evidence that has run out already proves nothing now."
        )


def _checked(name: str) -> str:
    """Return a name as it is kept; it stands in sentences and tables."""
    name = " ".join(name.replace("\x00", "").split())
    if len(name) > LONGEST_NAME:
        raise EvidenceRefused.of("name", f"A name has at most {LONGEST_NAME} characters.")
    return name
