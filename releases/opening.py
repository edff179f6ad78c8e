"""Unpack an upload: plain reports, reports inside signed attestations, and reports with a detached one."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from io import BytesIO

from catalog.models import Project
from releases.custom_kinds import custom_kinds, kind_sent_as
from releases.errors import EvidenceRefused
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import Kind
from releases.parsers.known import kinds_to_send
from releases.parsers.recognising import recognised
from releases.several_files import SentFile
from releases.signatures.errors import NotVerified
from releases.signatures.signed import Signed, report_in, signed_in
from releases.signatures.trust import Signer, signers_of
from releases.storage import hash_of
from releases.trusted_signers import trusts_of


@dataclass(frozen=True)
class Opened:
    """The reports of an upload, ready to parse.

    Attributes:
        signers: the trusted signers who signed all of them.
        about: the subject digests of each attestation.
    """

    files: Sequence[SentFile]
    kind: Kind
    signers: Sequence[Signer] = ()
    about: Sequence[Sequence[str]] = ()


def open_reports(
    files: Sequence[SentFile],
    *,
    kind: str,
    project: Project,
    limit: int,
    made_here: Sequence[Kind] | None = None,
) -> Opened:
    """Verify the signatures and determine the evidence kind of the files.

    Args:
        kind: detected from the content if empty.
        made_here: the custom evidence kinds, if already loaded.

    Raises:
        EvidenceRefused: a signature is invalid or untrusted, or the kind is unknown or ambiguous.
    """
    requested_kind = kind_sent_as(kind) if kind else None
    also = () if requested_kind else custom_kinds() if made_here is None else made_here
    statements = {index: signed_in(file.stream) for index, file in enumerate(files)}
    signed = [attestation for group in statements.values() for attestation in group]
    plain = [file for index, file in enumerate(files) if not statements[index]]
    if not signed:
        return Opened(files, requested_kind or recognised(files[0].stream, limit=limit, also=also))
    signers = _signers(signed, project)
    if plain:
        subjects = [_besides(attestation, plain) for attestation in signed]
        detected = requested_kind or recognised(plain[0].stream, limit=limit, also=also)
        return Opened(plain, detected, signers, subjects)
    embedded = [
        (file.name, attestation) for i, file in enumerate(files) for attestation in statements[i]
    ]
    detected = requested_kind or _kind_of_all(signed, limit, also)
    reports = [
        SentFile(BytesIO(_read_by(detected, attestation)), name) for name, attestation in embedded
    ]
    return Opened(reports, detected, signers, [attestation.about for attestation in signed])


def _signers(signed: Sequence[Signed], project: Project) -> list[Signer]:
    trusts = trusts_of(project)
    try:
        first, *others = [signers_of(attestation, trusts) for attestation in signed]
    except NotVerified as error:
        raise EvidenceRefused.of("file", str(error)) from None
    return [signer for signer in first if all(_is_among(signer, group) for group in others)]


def _is_among(signer: Signer, others: Iterable[Signer]) -> bool:
    return any(signer.trust == other.trust for other in others)


def _besides(signed: Signed, plain: Sequence[SentFile]) -> list[str]:
    """Return a detached attestation's subjects other than the report files, all of which it must name."""
    hashes = {f"sha256:{hash_of(file.stream)[0]}": file.name for file in plain}
    unlisted = [name for digest, name in hashes.items() if digest not in signed.about]
    if unlisted:
        raise EvidenceRefused.of(
            "file",
            f"The attestation does not list the SHA-256 of {unlisted[0] or 'the report'} as a subject.",
        )
    subjects = [digest for digest in signed.about if digest not in hashes]
    if not subjects:
        raise EvidenceRefused.of(
            "file",
            "The attestation's only subject is the report, so it would match any version. Add "
            "this version's digest as a second subject.",
        )
    return subjects


def _kind_of_all(signed: Sequence[Signed], limit: int, also: Sequence[Kind]) -> Kind:
    kinds = {
        kind.kind: kind for kind in (_kind_of(attestation, limit, also) for attestation in signed)
    }
    if len(kinds) > 1:
        names = ", ".join(sorted(kinds))
        raise EvidenceRefused.of(
            "file",
            f"The file contains attestations of several kinds ({names}). Upload them separately.",
        )
    return next(iter(kinds.values()))


def _kind_of(signed: Signed, limit: int, also: Sequence[Kind]) -> Kind:
    """Detect the kind from the attestation's predicate type, or else from its content."""
    for kind in kinds_to_send():
        if signed.predicate_type.startswith(tuple(kind.predicate_types)):
            return kind
    try:
        return recognised(BytesIO(report_in(signed)), limit=limit, also=also)
    except EvidenceRejected:
        raise EvidenceRefused.of(
            "kind",
            "The attestation has the unknown predicate type "
            f"{signed.predicate_type[:100] or '(none)'}. Specify the evidence kind.",
        ) from None


def _read_by(kind: Kind, signed: Signed) -> bytes:
    return json.dumps(signed.statement).encode() if kind.reads_statements else report_in(signed)
