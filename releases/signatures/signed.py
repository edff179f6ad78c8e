"""Reads in-toto statements from DSSE envelopes and Sigstore bundles, as JSON or JSON Lines.

Sources: `in-toto/attestation` spec/v1, `sigstore/protobuf-specs` sigstore_bundle.proto.
"""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from io import BytesIO
from typing import BinaryIO, Final

from common.canonical import Json
from releases.parsers.documents import read_document
from releases.parsers.errors import EvidenceRejected
from releases.parsers.kind import as_list, as_mapping
from releases.parsers.port import Facts
from releases.parsers.strict_json import read_json_of_a_tool
from releases.parsers.values import objects, text
from releases.signatures.dsse import from_base64
from releases.signatures.errors import NotVerified

LARGEST: Final = 16 * 1024 * 1024
MOST_ENVELOPES: Final = 100
MOST_SUBJECTS: Final = 10_000
STATEMENT: Final = "application/vnd.in-toto+json"
_TYPES: Final = ("https://in-toto.io/Statement/v0.1", "https://in-toto.io/Statement/v1")
_BUNDLE: Final = "application/vnd.dev.sigstore.bundle"
_MARKS: Final = (b'"payloadType"', b'"messageSignature"', b'"predicateType"', b'"base64Signature"')
_SHA256: Final = 64
_SIGNATURE: Final = "https://sigstore.dev/cosign/sign/v1"
"""The predicate type that cosign 3 uses for a plain signature."""


@dataclass(frozen=True, slots=True)
class Signed:
    """An in-toto statement and its signatures.

    Attributes:
        about: digests of the statement's subjects.
        payload: the exact signed bytes; empty if the artifact itself was signed.
        signatures: empty for an unsigned statement.
        material: the certificate, transparency log entries and timestamps of a Sigstore bundle.
    """

    about: tuple[str, ...]
    predicate_type: str = ""
    statement: Facts = field(default_factory=dict)
    payload: bytes = b""
    payload_type: str = ""
    signatures: tuple[bytes, ...] = ()
    material: Facts = field(default_factory=dict)


def signed_in(stream: BinaryIO) -> list[Signed]:
    """Return the attestations in a file, or an empty list for a plain report. Rewinds the stream.

    Raises:
        EvidenceRejected: the file is an attestation but is malformed or unsupported.
    """
    stream.seek(0)
    may_be_signed = _may_be_signed(stream)
    stream.seek(0)
    if not may_be_signed:
        return []
    try:
        document = read_document(stream, limit=LARGEST)
    except EvidenceRejected:
        return []  # the report's parser gives a more specific error
    finally:
        stream.seek(0)
    documents = document if isinstance(document, list) else [document]
    if not documents or not all(map(_is_signed, documents)):
        return []
    if len(documents) > MOST_ENVELOPES:
        raise EvidenceRejected(f"The file has more than {MOST_ENVELOPES} attestations.")
    try:
        return [_read(as_mapping(document)) for document in documents]
    except NotVerified as error:
        raise EvidenceRejected(str(error)) from None


def _may_be_signed(stream: BinaryIO) -> bool:
    """Scan for keys that only attestations have, so that most reports are not parsed twice."""
    tail = b""
    bytes_read = 0
    while (block := stream.read(1024 * 1024)) and bytes_read <= LARGEST:
        bytes_read += len(block)
        if not tail and not block.lstrip(b"\xef\xbb\xbf \t\r\n").startswith((b"{", b"[")):
            return False
        if any(key in tail + block for key in _MARKS):
            return True
        tail = block[-32:]
    return False


def _is_signed(document: Json) -> bool:
    fields = as_mapping(document)
    return (
        "payloadType" in fields
        or "verificationMaterial" in fields
        or "base64Signature" in fields
        or text(fields, "_type") in _TYPES
    )


def _read(document: Facts) -> Signed:
    if "base64Signature" in document:
        raise NotVerified("This is a legacy cosign bundle. Sign again with --new-bundle-format.")
    if "_type" in document:
        return _stated(json.dumps(document).encode(), STATEMENT, (), {})
    material: Facts = {}
    envelope = document
    if "verificationMaterial" in document:
        if not text(document, "mediaType").startswith(_BUNDLE):
            raise NotVerified(
                "The file looks like a Sigstore bundle but has an unsupported mediaType."
            )
        material = as_mapping(document["verificationMaterial"])
        envelope = as_mapping(document.get("dsseEnvelope"))
        if not envelope:
            return _thing(as_mapping(document.get("messageSignature")), material)
    signatures = tuple(
        from_base64(text(entry, "sig")) for entry in objects(envelope.get("signatures"))
    )
    if material and len(signatures) != 1:
        raise NotVerified("A Sigstore bundle must have exactly one signature.")
    payload = from_base64(text(envelope, "payload"))
    return _stated(payload, text(envelope, "payloadType"), signatures, material)


def _thing(message: Facts, material: Facts) -> Signed:
    """Parse a signature over an artifact itself, as created by `cosign sign-blob`."""
    digest = as_mapping(message.get("messageDigest"))
    if digest.get("algorithm") != "SHA2_256":
        raise NotVerified("The bundle does not contain the SHA-256 digest of the signed artifact.")
    subject_digest = f"sha256:{from_base64(text(digest, 'digest')).hex()}"
    statement: Facts = {"predicateType": _SIGNATURE, "subject": [subject_digest]}
    signature = from_base64(text(message, "signature"))
    return Signed(
        (subject_digest,), _SIGNATURE, statement, signatures=(signature,), material=material
    )


def _stated(
    payload: bytes, payload_type: str, signatures: tuple[bytes, ...], material: Facts
) -> Signed:
    if payload_type != STATEMENT:
        raise NotVerified(
            f"The envelope's payload type is {payload_type[:80]!r}. Expected an in-toto statement."
        )
    try:
        statement = as_mapping(read_json_of_a_tool(BytesIO(payload), limit=LARGEST))
    except EvidenceRejected as error:
        raise NotVerified(f"The signed payload cannot be parsed. {error.sentence}") from None
    if text(statement, "_type") not in _TYPES:
        raise NotVerified("The signed payload is not an in-toto statement.")
    if len(as_list(statement.get("subject"))) > MOST_SUBJECTS:
        raise NotVerified(f"The attestation has more than {MOST_SUBJECTS:,} subjects.")
    return Signed(
        tuple(_digests(statement)),
        text(statement, "predicateType"),
        statement,
        payload,
        payload_type,
        signatures,
        material,
    )


def _digests(statement: Facts) -> Iterator[str]:
    """Yield each subject's SHA-256 digest. Names, MD5 and SHA-1 are not trusted."""
    for subject in objects(statement.get("subject")):
        value = text(subject, "digest", "sha256").lower()
        if len(value) == _SHA256:
            yield f"sha256:{value}"


def report_in(signed: Signed) -> bytes:
    """Return the report contained in an attestation.

    `cosign attest --type custom` wraps a file as a string, and `--type vuln` wraps the scanner's
    output in metadata.
    """
    predicate = signed.statement.get("predicate")
    fields = as_mapping(predicate)
    if isinstance(data := fields.get("Data"), str):
        return data.encode()
    result = as_mapping(fields.get("scanner")).get("result")
    if isinstance(result, Mapping):
        predicate = result
    return json.dumps(predicate).encode()
