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

from releases.signatures.dsse import (
    Key,
    from_base64,
    holds,
    holds_over_sha256,
    what_is_signed,
)
from releases.signatures.errors import NotVerified
from releases.signatures.signed import Signed

_MOST_STAMPS: Final = 8
_MOST_ENTRIES: Final = 8
_OUR_ARC: Final = "1.3.6.1.4.1.57264.1."
_CLAIMS: Final = {
    8: "issuer", 11: "runner", 12: "repository", 13: "commit", 14: "ref", 15: "repository_id",
    20: "trigger", 21: "run", 22: "visibility",
}  # fmt: skip
"""Fulcio certificate extensions (`sigstore/fulcio` docs/oid-info.md), each a DER-encoded string."""
_PREFIX: Final = 2


def verify(signed: Signed, root: Mapping[str, Any]) -> tuple[Mapping[str, str], datetime]:
    """Verify a bundle. Return the certificate's claims, including `identity`, and the signing time.

    Args:
        root: a trusted root (`{tlogs, certificateAuthorities, timestampAuthorities}`) that a user
            configured, never one from the bundle. If it lists logs, the signature must be in one of
            them.

    Raises:
        SignatureVerificationError: the signature is not valid under this root.
    """
    try:
        return _verify(signed, root)
    except (
        ValueError,
        KeyError,
        IndexError,
        TypeError,
        AttributeError,
        x509.ExtensionNotFound,
    ) as error:
        raise NotVerified(
            "The bundle is missing data that is required to verify its signature."
        ) from error


def _verify(signed: Signed, root: Mapping[str, Any]) -> tuple[Mapping[str, str], datetime]:
    material: Any = signed.material
    (signature,) = signed.signatures
    leaf_data = material.get("certificate") or material["x509CertificateChain"]["certificates"][0]
    leaf = x509.load_der_x509_certificate(from_base64(leaf_data["rawBytes"]))
    usage = leaf.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    if ExtendedKeyUsageOID.CODE_SIGNING not in usage:
        raise NotVerified("The certificate is not valid for code signing.")
    times = [*_stamped(signature, material, root), *_logged(signed, material, root)]
    if not times:
        raise NotVerified(
            "The signature has no timestamp from a trusted log or timestamp authority."
        )
    for at in times:  # the certificate must be valid at every recorded time
        if not _leads_to_an_authority(leaf, at, root):
            raise NotVerified(
                "The certificate does not chain to a CA in the trusted root, or had expired at signing time."
            )
    if not _is_signed_by(leaf.public_key(), signed):
        raise NotVerified("The signature is invalid. The content was modified after signing.")
    return _claims(leaf), min(times)


def _is_signed_by(key: Key, signed: Signed) -> bool:
    (signature,) = signed.signatures
    if signed.payload:
        return holds(key, signature, what_is_signed(signed.payload_type, signed.payload))
    return holds_over_sha256(key, signature, _sha256_of_thing(signed))


def _sha256_of_thing(signed: Signed) -> bytes:
    return bytes.fromhex(signed.about[0].removeprefix("sha256:"))


def _stamped(signature: bytes, material: Any, root: Mapping[str, Any]) -> Iterator[datetime]:
    """Verify the signature's RFC 3161 timestamps against the trusted root and yield their times."""
    stamps = (material.get("timestampVerificationData") or {}).get("rfc3161Timestamps") or []
    for stamp in stamps[:_MOST_STAMPS]:
        response = decode_timestamp_response(from_base64(stamp["signedTimestamp"]))
        at = response.tst_info.gen_time
        for authority in root.get("timestampAuthorities", ()):
            signer, *intermediates, root_certificate = _certificates(authority)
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
            raise NotVerified(
                "The signature's timestamp is not from an authority in the trusted root."
            )


def _logged(signed: Signed, material: Any, root: Mapping[str, Any]) -> Iterator[datetime]:
    """Verify the transparency log entries and yield their signed times. Rekor v2 provides none."""
    entries = material.get("tlogEntries") or []
    logs = {
        log["logId"]["keyId"]: load_der_public_key(from_base64(log["publicKey"]["rawBytes"]))
        for log in root.get("tlogs", ())
    }
    if logs and not entries:
        raise NotVerified(
            "The signature has no transparency log entry, which the trusted root requires."
        )
    for entry in entries[:_MOST_ENTRIES]:
        key = logs.get(entry["logId"]["keyId"])
        if key is None:
            raise NotVerified(
                "The signature is in a transparency log that the trusted root does not list."
            )
        body = from_base64(entry["canonicalizedBody"])
        at = _promised(entry, key)
        proof = entry.get("inclusionProof") or {}
        if proof.get("checkpoint"):
            _prove(proof, body, key)
        elif at is None:
            raise NotVerified("The log entry has no inclusion proof or inclusion promise.")
        if not _is_about(json.loads(body), signed):
            raise NotVerified("The log entry belongs to a different signature.")
        if at:
            yield at


def _promised(entry: Any, key: Key) -> datetime | None:
    """Verify the entry's inclusion promise and return its time, or None if it has no promise."""
    promise = entry.get("inclusionPromise")
    if not promise:
        return None
    signed_fields = {
        "body": entry["canonicalizedBody"],
        "integratedTime": int(entry["integratedTime"]),
        "logID": from_base64(entry["logId"]["keyId"]).hex(),
        "logIndex": int(entry["logIndex"]),
    }
    message = json.dumps(signed_fields, separators=(",", ":"), sort_keys=True).encode()
    if not holds(key, from_base64(promise["signedEntryTimestamp"]), message):
        raise NotVerified("The log entry's timestamp is not signed by the log.")
    return datetime.fromtimestamp(int(signed_fields["integratedTime"]), UTC)


def _prove(proof: Any, body: bytes, key: Key) -> None:
    """Verify the entry's inclusion in a tree whose checkpoint the log signed. Witnesses may cosign."""
    note, _, lines = proof["checkpoint"]["envelope"].partition("\n\n")
    head = note.split("\n")
    size, root_hash = int(proof["treeSize"]), from_base64(proof["rootHash"])
    if int(head[1]) != size or from_base64(head[2]) != root_hash:
        raise NotVerified("The log's checkpoint does not match the inclusion proof.")
    # Each line is "— origin base64". The data is a 4-byte key ID followed by the signature.
    signatures = [from_base64(line.rsplit(" ", 1)[1])[4:] for line in lines.splitlines() if line]
    if not any(holds(key, signature, f"{note}\n".encode()) for signature in signatures):
        raise NotVerified("The checkpoint is not signed by the log.")
    path = [from_base64(encoded_hash) for encoded_hash in proof.get("hashes", ())]
    if _root_of(body, int(proof["logIndex"]), size, path) != root_hash:
        raise NotVerified("The inclusion proof is invalid, so the entry is not in the log.")


def _root_of(leaf: bytes, index: int, size: int, path: list[bytes]) -> bytes:
    position, last, node = index, size - 1, hashlib.sha256(b"\0" + leaf).digest()
    for sibling in path:
        if not last:
            raise NotVerified("The log's inclusion proof is too long.")
        if position & 1 or position == last:
            node = hashlib.sha256(b"\1" + sibling + node).digest()
            while position and not position & 1:
                position, last = position >> 1, last >> 1
        else:
            node = hashlib.sha256(b"\1" + node + sibling).digest()
        position, last = position >> 1, last >> 1
    if last:
        raise NotVerified("The log's inclusion proof is too short.")
    return node


def _is_about(entry: Any, signed: Signed) -> bool:
    """Return whether the log entry records this signature, so that another entry cannot be reused."""
    (signature,) = signed.signatures
    kind, spec = (entry["kind"], entry["apiVersion"]), entry["spec"]
    payload = hashlib.sha256(signed.payload).hexdigest()
    if signed.payload:
        signed_digest = hashlib.sha256(what_is_signed(signed.payload_type, signed.payload)).digest()
    else:
        signed_digest = _sha256_of_thing(signed)
    match kind:
        case ("dsse", "0.0.1"):
            signatures = [from_base64(item["signature"]) for item in spec["signatures"]]
            return spec["payloadHash"]["value"] == payload and signatures == [signature]
        case ("intoto", "0.0.2"):
            content = spec["content"]
            (envelope_signature,) = content["envelope"]["signatures"]
            # The log base64-encodes the already encoded signature again.
            logged_signature = from_base64(from_base64(envelope_signature["sig"]).decode())
            return content["payloadHash"]["value"] == payload and logged_signature == signature
        case ("hashedrekord", "0.0.1"):
            digest = spec["data"]["hash"]["value"]
            return (
                digest == signed_digest.hex()
                and from_base64(spec["signature"]["content"]) == signature
            )
        case ("hashedrekord", "0.0.2"):
            record = spec["hashedRekordV002"]
            is_same_signature = from_base64(record["signature"]["content"]) == signature
            return is_same_signature and from_base64(record["data"]["digest"]) == signed_digest
        case _:
            return False


def _leads_to_an_authority(leaf: x509.Certificate, at: datetime, root: Mapping[str, Any]) -> bool:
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
        *intermediates, root_certificate = _certificates(authority)
        policy_builder = (
            PolicyBuilder().store(Store([root_certificate])).time(at).extension_policies(**policies)
        )
        try:
            policy_builder.build_client_verifier().verify(leaf, intermediates)
        except VerificationError:
            continue
        return True
    return False


def _certificates(authority: Any) -> list[x509.Certificate]:
    return [
        x509.load_der_x509_certificate(from_base64(certificate["rawBytes"]))
        for certificate in authority["certChain"]["certificates"]
    ]


def _was_valid(at: datetime, validity: Any) -> bool:
    """Return whether a time is within an authority's validity period, which can be open-ended."""
    start, end = (_moment((validity or {}).get(name)) for name in ("start", "end"))
    return (start is None or start <= at) and (end is None or at <= end)


def _moment(value: str | None) -> datetime | None:
    return datetime.fromisoformat(value) if value else None


def _claims(leaf: x509.Certificate) -> Mapping[str, str]:
    names = leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    claims = {
        "identity": next((str(name.value) for name in names if isinstance(name.value, str)), "")
    }
    for extension in leaf.extensions:
        number = extension.oid.dotted_string.removeprefix(_OUR_ARC)
        value = extension.value
        if not isinstance(value, x509.UnrecognizedExtension):
            continue
        if number == "1":  # legacy issuer extension, stored as plain text
            claims.setdefault("issuer", value.value.decode())
        elif number.isdigit() and int(number) in _CLAIMS:
            claims[_CLAIMS[int(number)]] = _utf8_string(value.value)
    return claims


def _utf8_string(der: bytes) -> str:
    """Decode a DER UTF8String by skipping its tag and length."""
    long_form = 0x80
    skipped = _PREFIX + (der[1] - long_form if der[1] > long_form else 0)
    return der[skipped:].decode()
