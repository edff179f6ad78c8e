"""Unpack an upload: plain reports, reports inside signed attestations, and reports with a detached one."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from io import BytesIO

from catalog.models import Project
from releases.evidence.custom_kinds import get_custom_kinds, get_upload_kind
from releases.evidence.multi_file import ReportFile
from releases.evidence.storage import hash_stream
from releases.evidence.trusted_signers import get_project_signer_trusts
from report_formats.detection import detect_report_kind
from report_formats.discovery import get_uploadable_kinds
from report_formats.errors import EvidenceRefused, EvidenceRejected
from report_formats.kind import Kind
from report_formats.signatures.attestations import (
    SignedStatement,
    extract_signed_report,
    read_attestations,
)
from report_formats.signatures.errors import SignatureVerificationError
from report_formats.signatures.trust import VerifiedSigner, verify_signers


@dataclass(frozen=True)
class UnpackedReports:
    """The reports of an upload, ready to parse.

    Attributes:
        signers: the trusted signers who signed all of them.
        about: the subject digests of each attestation.
    """

    files: Sequence[ReportFile]
    kind: Kind
    signers: Sequence[VerifiedSigner] = ()
    about: Sequence[Sequence[str]] = ()


def unpack_reports(
    files: Sequence[ReportFile],
    *,
    kind: str,
    project: Project,
    limit: int,
    made_here: Sequence[Kind] | None = None,
) -> UnpackedReports:
    """Verify the signatures and determine the evidence kind of the files.

    Args:
        kind: detected from the content if empty.
        made_here: the custom evidence kinds, if already loaded.

    Raises:
        EvidenceRefused: a signature is invalid or untrusted, or the kind is unknown or ambiguous.
    """
    requested_kind = get_upload_kind(kind) if kind else None
    also = () if requested_kind else get_custom_kinds() if made_here is None else made_here
    statements = {index: read_attestations(file.stream) for index, file in enumerate(files)}
    signed = [attestation for group in statements.values() for attestation in group]
    plain = [file for index, file in enumerate(files) if not statements[index]]
    if not signed:
        return UnpackedReports(
            files, requested_kind or detect_report_kind(files[0].stream, limit=limit, also=also)
        )
    signers = _verify_signers(signed, project)
    if plain:
        subjects = [_get_other_subjects(attestation, plain) for attestation in signed]
        detected = requested_kind or detect_report_kind(plain[0].stream, limit=limit, also=also)
        return UnpackedReports(plain, detected, signers, subjects)
    embedded = [
        (file.name, attestation) for i, file in enumerate(files) for attestation in statements[i]
    ]
    detected = requested_kind or _detect_common_kind(signed, limit, also)
    reports = [
        ReportFile(BytesIO(_extract_report(detected, attestation)), name)
        for name, attestation in embedded
    ]
    return UnpackedReports(
        reports, detected, signers, [attestation.about for attestation in signed]
    )


def extract_reports(files: Sequence[ReportFile], kind: Kind) -> UnpackedReports:
    """Return the reports of an upload that was already accepted, without verifying its signatures."""
    statements = [(file, read_attestations(file.stream)) for file in files]
    signed = [(file, attestation) for file, group in statements for attestation in group]
    if plain := [file for file, group in statements if not group]:
        subjects = [_get_other_subjects(attestation, plain) for _, attestation in signed]
        return UnpackedReports(plain, kind, about=subjects)
    reports = [
        ReportFile(BytesIO(_extract_report(kind, attestation)), file.name)
        for file, attestation in signed
    ]
    return UnpackedReports(reports, kind, about=[attestation.about for _, attestation in signed])


def _verify_signers(signed: Sequence[SignedStatement], project: Project) -> list[VerifiedSigner]:
    trusts = get_project_signer_trusts(project)
    try:
        first, *others = [verify_signers(attestation, trusts) for attestation in signed]
    except SignatureVerificationError as error:
        raise EvidenceRefused.for_field("file", str(error)) from None
    return [signer for signer in first if all(_is_among(signer, group) for group in others)]


def _is_among(signer: VerifiedSigner, others: Iterable[VerifiedSigner]) -> bool:
    return any(signer.trust == other.trust for other in others)


def _get_other_subjects(signed: SignedStatement, plain: Sequence[ReportFile]) -> list[str]:
    """Return a detached attestation's subjects other than the report files, all of which it must name."""
    hashes = {f"sha256:{hash_stream(file.stream)[0]}": file.name for file in plain}
    unlisted = [name for digest, name in hashes.items() if digest not in signed.about]
    if unlisted:
        raise EvidenceRefused.for_field(
            "file",
            f"The attestation does not list the SHA-256 of {unlisted[0] or 'the report'} as a subject.",
        )
    subjects = [digest for digest in signed.about if digest not in hashes]
    if not subjects:
        raise EvidenceRefused.for_field(
            "file",
            "The attestation's only subject is the report, so it would match any version. Add "
            "this version's digest as a second subject.",
        )
    return subjects


def _detect_common_kind(
    signed: Sequence[SignedStatement], limit: int, also: Sequence[Kind]
) -> Kind:
    kinds = {
        kind.kind: kind
        for kind in (_detect_kind(attestation, limit, also) for attestation in signed)
    }
    if len(kinds) > 1:
        names = ", ".join(sorted(kinds))
        raise EvidenceRefused.for_field(
            "file",
            f"The file contains attestations of several kinds ({names}). Upload them separately.",
        )
    return next(iter(kinds.values()))


def _detect_kind(signed: SignedStatement, limit: int, also: Sequence[Kind]) -> Kind:
    """Detect the kind from the attestation's predicate type, or else from its content."""
    for kind in get_uploadable_kinds():
        if signed.predicate_type.startswith(tuple(kind.predicate_types)):
            return kind
    try:
        return detect_report_kind(BytesIO(extract_signed_report(signed)), limit=limit, also=also)
    except EvidenceRejected:
        raise EvidenceRefused.for_field(
            "kind",
            "The attestation has the unknown predicate type "
            f"{signed.predicate_type[:100] or '(none)'}. Specify the evidence kind.",
        ) from None


def _extract_report(kind: Kind, signed: SignedStatement) -> bytes:
    return (
        json.dumps(signed.statement).encode()
        if kind.reads_statements
        else extract_signed_report(signed)
    )
