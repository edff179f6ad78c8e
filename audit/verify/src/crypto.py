"""The optional ``cryptography`` dependency."""

try:
    from cryptography.exceptions import InvalidSignature
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
    from cryptography.hazmat.primitives.serialization import load_pem_public_key
except ImportError:  # signature checks then report that they could not run
    Ed25519PublicKey = InvalidSignature = load_pem_public_key = None  # type: ignore[assignment, misc]

__all__ = ["Ed25519PublicKey", "InvalidSignature", "load_pem_public_key"]
