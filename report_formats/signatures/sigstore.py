"""Verifies keyless signatures from Sigstore and GitHub, which use short-lived certificates.

The certificate must chain to a CA in the pinned trusted root. It must also have been valid when a
transparency log or timestamp authority of that root recorded the signature. The signed certificate
timestamp (SCT), which protects against a malicious CA, is not checked.

Sources: `sigstore/sigstore-python` verify/verifier.py, `sigstore/protobuf-specs`, RFC 9162 section
2.1.3.2.
"""

import hashlib
import json
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, Final

from cryptography import x509
from cryptography.hazmat.primitives.serialization import load_der_public_key
from cryptography.x509.oid import ExtendedKeyUsageOID
from cryptography.x509.verification import (
    Criticality,
    ExtensionPolicy,
    PolicyBuilder,
    Store,
    VerificationError,
)
from rfc3161_client import VerificationError as StampError
from rfc3161_client import VerifierBuilder, decode_timestamp_response

from report_formats.signatures.attestations import SignedStatement
from report_formats.signatures.dsse import (
    PublicKey,
    build_pre_auth_encoding,
    decode_base64,
    is_valid_prehashed_signature,
    is_valid_signature,
)
from report_formats.signatures.errors import SignatureVerificationError

_MAX_TIMESTAMPS: Final = 8
_MAX_LOG_ENTRIES: Final = 8
_FULCIO_OID_PREFIX: Final = "1.3.6.1.4.1.57264.1."
_CLAIM_BY_OID_SUFFIX: Final = {
    8: "issuer", 11: "runner", 12: "repository", 13: "commit", 14: "ref", 15: "repository_id",
    20: "trigger", 21: "run", 22: "visibility",
}  # fmt: skip
"""Fulcio certificate extensions (`sigstore/fulcio` docs/oid-info.md), each a DER-encoded string."""
_DER_HEADER_BYTES: Final = 2


def verify_bundle(
    signed: SignedStatement, root: Mapping[str, Any]
) -> tuple[Mapping[str, str], datetime]:
    """Verify a bundle. Return the certificate's claims, including `identity`, and the signing time.

    Args:
        root: a trusted root (`{tlogs, certificateAuthorities, timestampAuthorities}`) that a user
            configured, never one from the bundle. If it lists logs, the signature must be in one of
            them.

    Raises:
        SignatureVerificationError: the signature is not valid under this root.
    """
    try:
        return _verify_bundle(signed, root)
    except (
        ValueError,
        KeyError,
        IndexError,
        TypeError,
        AttributeError,
        x509.ExtensionNotFound,
    ) as error:
        raise SignatureVerificationError(
            "The bundle is missing data that is required to verify its signature."
        ) from error


def _verify_bundle(
    signed: SignedStatement, root: Mapping[str, Any]
) -> tuple[Mapping[str, str], datetime]:
    material: Any = signed.material
    (signature,) = signed.signatures
    leaf_data = material.get("certificate") or material["x509CertificateChain"]["certificates"][0]
    leaf = x509.load_der_x509_certificate(decode_base64(leaf_data["rawBytes"]))
    usage = leaf.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    if ExtendedKeyUsageOID.CODE_SIGNING not in usage:
        raise SignatureVerificationError("The certificate is not valid for code signing.")
    times = [
        *_verify_timestamps(signature, material, root),
        *_verify_log_entries(signed, material, root),
    ]
    if not times:
        raise SignatureVerificationError(
            "The signature has no timestamp from a trusted log or timestamp authority."
        )
    for at in times:  # the certificate must be valid at every recorded time
        if not _chains_to_trusted_ca(leaf, at, root):
            raise SignatureVerificationError(
                "The certificate does not chain to a CA in the trusted root, or had expired at signing time."
            )
    if not _is_signed_by(leaf.public_key(), signed):
        raise SignatureVerificationError(
            "The signature is invalid. The content was modified after signing."
        )
    return _extract_claims(leaf), min(times)


def _is_signed_by(key: PublicKey, signed: SignedStatement) -> bool:
    (signature,) = signed.signatures
    if signed.payload:
        return is_valid_signature(
            key, signature, build_pre_auth_encoding(signed.payload_type, signed.payload)
        )
    return is_valid_prehashed_signature(key, signature, _get_artifact_digest(signed))


def _get_artifact_digest(signed: SignedStatement) -> bytes:
    return bytes.fromhex(signed.about[0].removeprefix("sha256:"))


def _verify_timestamps(
    signature: bytes, material: Any, root: Mapping[str, Any]
) -> Iterator[datetime]:
    """Verify the signature's RFC 3161 timestamps against the trusted root and yield their times."""
    stamps = (material.get("timestampVerificationData") or {}).get("rfc3161Timestamps") or []
    for stamp in stamps[:_MAX_TIMESTAMPS]:
        response = decode_timestamp_response(decode_base64(stamp["signedTimestamp"]))
        at = response.tst_info.gen_time
        for authority in root.get("timestampAuthorities", ()):
            signer, *intermediates, root_certificate = _load_certificate_chain(authority)
            builder = (
                VerifierBuilder().tsa_certificate(signer).add_root_certificate(root_certificate)
            )
            for certificate in intermediates:
                builder = builder.add_intermediate_certificate(certificate)
            try:
                builder.build().verify_message(response, signature)
            except StampError:
                continue
            if _was_valid(at, authority.get("validFor")):
                yield at
                break
        else:
            raise SignatureVerificationError(
                "The signature's timestamp is not from an authority in the trusted root."
            )


def _verify_log_entries(
    signed: SignedStatement, material: Any, root: Mapping[str, Any]
) -> Iterator[datetime]:
    """Verify the transparency log entries and yield their signed times. Rekor v2 provides none."""
    entries = material.get("tlogEntries") or []
    logs = {
        log["logId"]["keyId"]: load_der_public_key(decode_base64(log["publicKey"]["rawBytes"]))
        for log in root.get("tlogs", ())
    }
    if logs and not entries:
        raise SignatureVerificationError(
            "The signature has no transparency log entry, which the trusted root requires."
        )
    for entry in entries[:_MAX_LOG_ENTRIES]:
        key = logs.get(entry["logId"]["keyId"])
        if key is None:
            raise SignatureVerificationError(
                "The signature is in a transparency log that the trusted root does not list."
            )
        body = decode_base64(entry["canonicalizedBody"])
        at = _verify_inclusion_promise(entry, key)
        proof = entry.get("inclusionProof") or {}
        if proof.get("checkpoint"):
            _verify_inclusion_proof(proof, body, key)
        elif at is None:
            raise SignatureVerificationError(
                "The log entry has no inclusion proof or inclusion promise."
            )
        if not _entry_matches_signature(json.loads(body), signed):
            raise SignatureVerificationError("The log entry belongs to a different signature.")
        if at:
            yield at


def _verify_inclusion_promise(entry: Any, key: PublicKey) -> datetime | None:
    """Verify the entry's inclusion promise and return its time, or None if it has no promise."""
    promise = entry.get("inclusionPromise")
    if not promise:
        return None
    signed_fields = {
        "body": entry["canonicalizedBody"],
        "integratedTime": int(entry["integratedTime"]),
        "logID": decode_base64(entry["logId"]["keyId"]).hex(),
        "logIndex": int(entry["logIndex"]),
    }
    message = json.dumps(signed_fields, separators=(",", ":"), sort_keys=True).encode()
    if not is_valid_signature(key, decode_base64(promise["signedEntryTimestamp"]), message):
        raise SignatureVerificationError("The log entry's timestamp is not signed by the log.")
    return datetime.fromtimestamp(int(signed_fields["integratedTime"]), UTC)


def _verify_inclusion_proof(proof: Any, body: bytes, key: PublicKey) -> None:
    """Verify the entry's inclusion in a tree whose checkpoint the log signed. Witnesses may cosign."""
    note, _, lines = proof["checkpoint"]["envelope"].partition("\n\n")
    head = note.split("\n")
    size, root_hash = int(proof["treeSize"]), decode_base64(proof["rootHash"])
    if int(head[1]) != size or decode_base64(head[2]) != root_hash:
        raise SignatureVerificationError("The log's checkpoint does not match the inclusion proof.")
    # Each line is "— origin base64". The data is a 4-byte key ID followed by the signature.
    signatures = [decode_base64(line.rsplit(" ", 1)[1])[4:] for line in lines.splitlines() if line]
    if not any(
        is_valid_signature(key, signature, f"{note}\n".encode()) for signature in signatures
    ):
        raise SignatureVerificationError("The checkpoint is not signed by the log.")
    path = [decode_base64(encoded_hash) for encoded_hash in proof.get("hashes", ())]
    if _compute_merkle_root(body, int(proof["logIndex"]), size, path) != root_hash:
        raise SignatureVerificationError(
            "The inclusion proof is invalid, so the entry is not in the log."
        )


def _compute_merkle_root(leaf: bytes, index: int, size: int, path: list[bytes]) -> bytes:
    position, last, node = index, size - 1, hashlib.sha256(b"\0" + leaf).digest()
    for sibling in path:
        if not last:
            raise SignatureVerificationError("The log's inclusion proof is too long.")
        if position & 1 or position == last:
            node = hashlib.sha256(b"\1" + sibling + node).digest()
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            node = hashlib.sha256(b"\1" + node + sibling).digest()
        position, last = position >> 1, last >> 1
    if last:
        raise SignatureVerificationError("The log's inclusion proof is too short.")
    return node


def _entry_matches_signature(entry: Any, signed: SignedStatement) -> bool:
    """Return whether the log entry records this signature, so that another entry cannot be reused."""
    (signature,) = signed.signatures
    kind, spec = (entry["kind"], entry["apiVersion"]), entry["spec"]
    payload = hashlib.sha256(signed.payload).hexdigest()
    if signed.payload:
        signed_digest = hashlib.sha256(
            build_pre_auth_encoding(signed.payload_type, signed.payload)
        ).digest()
    else:
        signed_digest = _get_artifact_digest(signed)
    match kind:
        case ("dsse", "0.0.1"):
            signatures = [decode_base64(item["signature"]) for item in spec["signatures"]]
            return spec["payloadHash"]["value"] == payload and signatures == [signature]
        case ("intoto", "0.0.2"):
            content = spec["content"]
            (envelope_signature,) = content["envelope"]["signatures"]
            # The log base64-encodes the already encoded signature again.
            logged_signature = decode_base64(decode_base64(envelope_signature["sig"]).decode())
            return content["payloadHash"]["value"] == payload and logged_signature == signature
        case ("hashedrekord", "0.0.1"):
            digest = spec["data"]["hash"]["value"]
            return (
                digest == signed_digest.hex()
                and decode_base64(spec["signature"]["content"]) == signature
            )
        case ("hashedrekord", "0.0.2"):
            record = spec["hashedRekordV002"]
            is_same_signature = decode_base64(record["signature"]["content"]) == signature
            return is_same_signature and decode_base64(record["data"]["digest"]) == signed_digest
        case _:
            return False


def _chains_to_trusted_ca(leaf: x509.Certificate, at: datetime, root: Mapping[str, Any]) -> bool:
    policies: dict[str, Any] = {
        f"{role}_policy": policy.may_be_present(x509.ExtendedKeyUsage, Criticality.AGNOSTIC, None)
        for role, policy in (
            ("ca", ExtensionPolicy.webpki_defaults_ca()),
            ("ee", ExtensionPolicy.webpki_defaults_ee()),
        )
    }
    for authority in root["certificateAuthorities"]:
        if not _was_valid(at, authority.get("validFor")):
            continue
        *intermediates, root_certificate = _load_certificate_chain(authority)
        policy_builder = (
            PolicyBuilder().store(Store([root_certificate])).time(at).extension_policies(**policies)
        )
        try:
            policy_builder.build_client_verifier().verify(leaf, intermediates)
        except VerificationError:
            continue
        return True
    return False


def _load_certificate_chain(authority: Any) -> list[x509.Certificate]:
    return [
        x509.load_der_x509_certificate(decode_base64(certificate["rawBytes"]))
        for certificate in authority["certChain"]["certificates"]
    ]


def _was_valid(at: datetime, validity: Any) -> bool:
    """Return whether a time is within an authority's validity period, which can be open-ended."""
    start, end = (_parse_timestamp((validity or {}).get(name)) for name in ("start", "end"))
    return (start is None or start <= at) and (end is None or at <= end)


def _parse_timestamp(value: str | None) -> datetime | None:
    return datetime.fromisoformat(value) if value else None


def _extract_claims(leaf: x509.Certificate) -> Mapping[str, str]:
    names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    claims = {
        "identity": next((str(name.value) for name in names if isinstance(name.value, str)), "")
    }
    for extension in leaf.extensions:
        number = extension.oid.dotted_string.removeprefix(_FULCIO_OID_PREFIX)
        value = extension.value
        if not isinstance(value, x509.UnrecognizedExtension):
            continue
        if number == "1":  # legacy issuer extension, stored as plain text
            claims.setdefault("issuer", value.value.decode())
        elif number.isdigit() and int(number) in _CLAIM_BY_OID_SUFFIX:
            claims[_CLAIM_BY_OID_SUFFIX[int(number)]] = _decode_der_string(value.value)
    return claims


def _decode_der_string(der: bytes) -> str:
    """Decode a DER UTF8String by skipping its tag and length."""
    long_form = 0x80
    skipped = _DER_HEADER_BYTES + (der[1] - long_form if der[1] > long_form else 0)
    return der[skipped:].decode()
