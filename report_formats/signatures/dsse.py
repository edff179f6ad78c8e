"""Signature primitives for DSSE envelopes (`secure-systems-lab/dsse`, protocol.md)."""

import base64
import binascii
from typing import Final

from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.asymmetric.types import PublicKeyTypes
from cryptography.hazmat.primitives.asymmetric.utils import Prehashed
from cryptography.hazmat.primitives.serialization import load_pem_public_key

from report_formats.signatures.errors import SignatureVerificationError

type PublicKey = PublicKeyTypes
_MIN_RSA_BITS: Final = 2048
_HASH_BY_CURVE_SIZE: Final = {256: hashes.SHA256(), 384: hashes.SHA384(), 521: hashes.SHA512()}


def decode_base64(text: str) -> bytes:
    """Decode standard or URL-safe base64, with or without padding."""
    text = text.replace("-", "+").replace("_", "/")
    try:
        return base64.b64decode(text + "=" * (-len(text) % 4), validate=True)
    except binascii.Error, ValueError:
        raise SignatureVerificationError("Part of the signature is not valid base64.") from None


def build_pre_auth_encoding(payload_type: str, payload: bytes) -> bytes:
    """Return the DSSE pre-authentication encoding (PAE), which is what the signature covers."""
    name = payload_type.encode()
    return b"DSSEv1 %d %s %d %s" % (len(name), name, len(payload), payload)


def load_public_key(pem: str) -> PublicKey:
    """Load a PEM public key.

    Raises:
        SignatureVerificationError: the key is invalid or of an unsupported type.
    """
    try:
        key = load_pem_public_key(pem.encode())
    except ValueError, TypeError, UnsupportedAlgorithm:
        raise SignatureVerificationError(
            "This is not a PEM public key. Expected text that starts with BEGIN PUBLIC KEY, like cosign.pub."
        ) from None
    if not _is_supported_key(key):
        raise SignatureVerificationError(
            "This key type is not supported. Use ECDSA, Ed25519, or RSA with at least 2048 bits."
        )
    return key


def is_valid_signature(key: PublicKey, signature: bytes, message: bytes) -> bool:
    try:
        if isinstance(key, ed25519.Ed25519PublicKey):
            key.verify(signature, message)
        elif isinstance(key, ec.EllipticCurvePublicKey) and _is_supported_key(key):
            key.verify(signature, message, ec.ECDSA(_HASH_BY_CURVE_SIZE[key.curve.key_size]))
        elif isinstance(key, rsa.RSAPublicKey) and _is_supported_key(key):
            key.verify(signature, message, padding.PKCS1v15(), hashes.SHA256())
        else:
            return False
    except InvalidSignature:
        return False
    return True


def is_valid_prehashed_signature(key: PublicKey, signature: bytes, digest: bytes) -> bool:
    """Return whether `signature` is valid for the content with this SHA-256 digest."""
    hashed = Prehashed(hashes.SHA256())
    try:
        if isinstance(key, ec.EllipticCurvePublicKey) and _is_supported_key(key):
            key.verify(signature, digest, ec.ECDSA(hashed))
        elif isinstance(key, rsa.RSAPublicKey) and _is_supported_key(key):
            key.verify(signature, digest, padding.PKCS1v15(), hashed)
        else:
            return False
    except InvalidSignature:
        return False
    return True


def _is_supported_key(key: PublicKey) -> bool:
    match key:
        case ed25519.Ed25519PublicKey():
            return True
        case ec.EllipticCurvePublicKey():
            return key.curve.name in {"secp256r1", "secp384r1", "secp521r1"}
        case rsa.RSAPublicKey():
            return key.key_size >= _MIN_RSA_BITS
        case _:
            return False
