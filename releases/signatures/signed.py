"""Signed files: in-toto statements in DSSE envelopes and Sigstore bundles, one in a file or one on each line.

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
"""A signature that says nothing else, as cosign 3 puts it into a statement."""


@dataclass(frozen=True, slots=True)
class Signed:
    """A statement about something, and the signatures over it.

    Attributes:
        about: digests of what it is about.
        payload: the very bytes that were signed; empty where the thing itself was signed.
        signatures: none for a statement that nobody signed.
        material: certificate, log entries and time stamps of a Sigstore bundle.
    """

    about: tuple[str, ...]
    predicate_type: str = ""
    statement: Facts = field(default_factory=dict)
    payload: bytes = b""
    payload_type: str = ""
    signatures: tuple[bytes, ...] = ()
    material: Facts = field(default_factory=dict)


def signed_in(stream: BinaryIO) -> list[Signed]:
    """Return the statements in a file; none if it is a report as it is. The stream is rewound.

    Raises:
        EvidenceRejected: it is signed, but in a form that cannot be read.
    """
    stream.seek(0)
    found = _may_be_signed(stream)
    stream.seek(0)
    if not found:
        return []
    try:
        document = read_document(stream, limit=LARGEST)
    except EvidenceRejected:
        return []  # whoever reads it as a report has the better sentence
    finally:
        stream.seek(0)
    documents = document if isinstance(document, list) else [document]
    if not documents or not all(map(_is_signed, documents)):
        return []
    if len(documents) > MOST_ENVELOPES:
        raise EvidenceRejected(f"The file has more than {MOST_ENVELOPES} attestations.")
    try:
        return [_read(as_mapping(each)) for each in documents]
    except NotVerified as error:
        raise EvidenceRejected(str(error)) from None


def _may_be_signed(stream: BinaryIO) -> bool:
    """Look for the names that only such files have; most reports are not read twice."""
    tail = b""
    read = 0
    while (block := stream.read(1024 * 1024)) and read <= LARGEST:
        read += len(block)
        if not tail and not block.lstrip(b"\xef\xbb\xbf \t\r\n").startswith((b"{", b"[")):
            return False
        if any(mark in tail + block for mark in _MARKS):
            return True
        tail = block[-32:]
    return False


def _is_signed(document: Json) -> bool:
    members = as_mapping(document)
    return (
        "payloadType" in members
        or "verificationMaterial" in members
        or "base64Signature" in members
        or text(members, "_type") in _TYPES
    )


def _read(document: Facts) -> Signed:
    if "base64Signature" in document:
        raise NotVerified("This is a bundle of an old cosign: sign with --new-bundle-format.")
    if "_type" in document:
        return _stated(json.dumps(document).encode(), STATEMENT, (), {})
    material: Facts = {}
    envelope = document
    if "verificationMaterial" in document:
        if not text(document, "mediaType").startswith(_BUNDLE):
            raise NotVerified(
                "The file looks like a Sigstore bundle, but its mediaType is another."
            )
        material = as_mapping(document["verificationMaterial"])
        envelope = as_mapping(document.get("dsseEnvelope"))
        if not envelope:
            return _thing(as_mapping(document.get("messageSignature")), material)
    signatures = tuple(
        from_base64(text(each, "sig")) for each in objects(envelope.get("signatures"))
    )
    if material and len(signatures) != 1:
        raise NotVerified("A Sigstore bundle has exactly one signature.")
    payload = from_base64(text(envelope, "payload"))
    return _stated(payload, text(envelope, "payloadType"), signatures, material)


def _thing(message: Facts, material: Facts) -> Signed:
    """Return what is known of a signature over a thing itself, as `cosign sign-blob` makes it."""
    digest = as_mapping(message.get("messageDigest"))
    if digest.get("algorithm") != "SHA2_256":
        raise NotVerified("The bundle does not say the SHA-256 of what was signed.")
    about = f"sha256:{from_base64(text(digest, 'digest')).hex()}"
    statement: Facts = {"predicateType": _SIGNATURE, "subject": [about]}
    signature = from_base64(text(message, "signature"))
    return Signed((about,), _SIGNATURE, statement, signatures=(signature,), material=material)


def _stated(
    payload: bytes, payload_type: str, signatures: tuple[bytes, ...], material: Facts
) -> Signed:
    if payload_type != STATEMENT:
        raise NotVerified(f"The envelope holds {payload_type[:80]!r}, and no in-toto statement.")
    try:
        statement = as_mapping(read_json_of_a_tool(BytesIO(payload), limit=LARGEST))
    except EvidenceRejected as refusal:
        raise NotVerified(f"What is signed cannot be read. {refusal.sentence}") from None
    if text(statement, "_type") not in _TYPES:
        raise NotVerified("What is signed is no in-toto statement.")
    if len(as_list(statement.get("subject"))) > MOST_SUBJECTS:
        raise NotVerified(f"The attestation is about more than {MOST_SUBJECTS:,} things.")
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
    """Yield the SHA-256 of every subject. Names prove nothing, and MD5 and SHA-1 even less."""
    for subject in objects(statement.get("subject")):
        value = text(subject, "digest", "sha256").lower()
        if len(value) == _SHA256:
            yield f"sha256:{value}"


def report_in(signed: Signed) -> bytes:
    """Return the report that was signed.

    `cosign attest --type custom` wraps a file as text, `--type vuln` what a scanner wrote in more about it.
    """
    predicate = signed.statement.get("predicate")
    members = as_mapping(predicate)
    if isinstance(data := members.get("Data"), str):
        return data.encode()
    result = as_mapping(members.get("scanner")).get("result")
    if isinstance(result, Mapping):
        predicate = result
    return json.dumps(predicate).encode()
