"""Build RFC 3161 timestamp requests and verify the responses."""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

from cryptography.x509 import Certificate, load_pem_x509_certificates
from rfc3161_client import (
    HashAlgorithm,
    TimeStampRequest,
    TimestampRequestBuilder,
    VerificationError,
    VerifierBuilder,
    decode_timestamp_response,
)

RFC_3161: Final = "rfc3161"
TIMESTAMP_QUERY_CONTENT_TYPE: Final = "application/timestamp-query"


class InvalidTimestamp(Exception):
    """A timestamp cannot be parsed or verified."""


@dataclass(frozen=True)
class TrustedTimestamp:
    """The time (UTC) and issuing authority of a timestamp."""

    time: datetime
    authority: str


def build_timestamp_request(data: bytes) -> TimeStampRequest:
    """Build a request for the data's SHA-256 hash, with a nonce, that also requests the certificate."""
    return TimestampRequestBuilder().data(data).hash_algorithm(HashAlgorithm.SHA256).build()


def parse_timestamp_response(response: bytes, data: bytes) -> TrustedTimestamp:
    """Parse a timestamp response without verifying its signature.

    Args:
        response: A DER-encoded TimeStampResp.
        data: The timestamped data.

    Raises:
        InvalidTimestamp: The response is malformed, was not granted or covers other data.
    """
    try:
        info = decode_timestamp_response(response).tst_info
        imprint = info.message_imprint.message
    except ValueError as error:
        raise InvalidTimestamp(f"Cannot parse the timestamp: {error}.") from error
    if imprint != hashlib.sha256(data).digest():
        raise InvalidTimestamp("The timestamp covers different data.")
    return TrustedTimestamp(info.gen_time.astimezone(UTC), _format_authority_name(info.name))


class TimestampVerifier:
    """Verifies timestamps against trusted root certificates."""

    def __init__(self, roots: Sequence[Certificate]) -> None:
        """Trust the given root certificates.

        Raises:
            InvalidTimestamp: No certificates were given.
        """
        if not roots:
            raise InvalidTimestamp("No trusted root certificates are configured for timestamps.")
        self._roots = list(roots)

    @classmethod
    def from_file(cls, file: Path) -> TimestampVerifier:
        """Load the root certificates from a PEM file.

        Raises:
            InvalidTimestamp: The file is unreadable or contains no certificates.
        """
        try:
            return cls(load_pem_x509_certificates(file.read_bytes()))
        except (OSError, ValueError) as error:
            raise InvalidTimestamp(f"Cannot load certificates from {file}: {error}") from error

    def verify(
        self, response: bytes, data: bytes, *, request: TimeStampRequest | None = None
    ) -> TrustedTimestamp:
        """Verify a timestamp response and return its time and authority.

        Args:
            response: A DER-encoded TimeStampResp.
            data: The timestamped data.
            request: The request whose nonce must match, or None for a stored response.

        Raises:
            InvalidTimestamp: The response is malformed, not granted, untrusted or covers other
                data.
        """
        try:
            decoded = decode_timestamp_response(response)
            builder = VerifierBuilder.from_request(request) if request else VerifierBuilder()
            for root in self._roots:
                builder = builder.add_root_certificate(root)
            builder.build().verify_message(decoded, data)
            info = decoded.tst_info
        except (VerificationError, ValueError) as error:
            raise InvalidTimestamp(f"The timestamp is invalid: {error}.") from error
        return TrustedTimestamp(
            info.gen_time.astimezone(UTC), _format_authority_name(decoded.tst_info.name)
        )


def _format_authority_name(name: object) -> str:
    rfc4514 = getattr(getattr(name, "value", None), "rfc4514_string", None)
    return str(rfc4514()) if callable(rfc4514) else ""
