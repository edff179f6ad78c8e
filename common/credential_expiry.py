"""Read the expiry that a certificate, a token or a signed URL states about itself."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final
from urllib.parse import parse_qs

NOTICE_PERIOD: Final = timedelta(days=14)
"""How long before a credential expires its owners are notified."""
SHORT_LIFETIME: Final = timedelta(hours=2)
"""A credential that never lasted longer is renewed by a job, so its expiry is not announced."""
EXPIRY_YEARS: Final = range(2000, 2200)


def read_expiry(value: str) -> datetime | None:
    """Return the expiry in a value, which may be of the form ``user:token`` or ``Bearer token``."""
    token = value.rpartition(":")[2].rpartition(" ")[2]
    expiry = (
        read_certificate_expiry(value.encode())
        or read_token_time(token.encode(), "exp")
        or _read_signature_expiry(value)
    )
    return expiry if expiry and expiry.year in EXPIRY_YEARS else None


def read_certificate_expiry(pem: bytes) -> datetime | None:
    """Return a chain's earliest expiry or a CA bundle's latest, or None without certificates."""
    from cryptography.x509 import load_pem_x509_certificates  # noqa: PLC0415 -- slow to import

    try:
        certificates = load_pem_x509_certificates(pem)
    except ValueError:
        return None
    expiry_dates = [certificate.not_valid_after_utc for certificate in certificates]
    is_chain = certificates[0].issuer != certificates[0].subject
    return min(expiry_dates) if is_chain else max(expiry_dates)


def read_token_time(content: bytes, claim: str) -> datetime | None:
    """Return a time claim of a JWT. Only its issuer can verify it."""
    import jwt  # noqa: PLC0415 -- slow to import

    try:
        claims = jwt.decode(content.strip(), options={"verify_signature": False})
        return datetime.fromtimestamp(claims[claim], UTC)
    except jwt.PyJWTError, KeyError, TypeError, ValueError, OverflowError, OSError:
        return None


def _read_signature_expiry(value: str) -> datetime | None:
    """Return the end of an Azure shared access signature.

    https://learn.microsoft.com/rest/api/storageservices/create-service-sas
    """
    query = parse_qs(value.rpartition("?")[2])
    if "sig" in query and "se" in query:
        with suppress(ValueError, OverflowError):
            expiry = datetime.fromisoformat(query["se"][0])
            return expiry.astimezone(UTC) if expiry.tzinfo else expiry.replace(tzinfo=UTC)
    return None
