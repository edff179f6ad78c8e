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
QUERY_TYPE: Final = "application/timestamp-query"


class AnchorInvalid(Exception):
    """A timestamp cannot be parsed or verified."""


@dataclass(frozen=True)
class Stamp:
    """The time (UTC) and issuing authority of a timestamp."""

    time: datetime
    authority: str


def request_for(data: bytes) -> TimeStampRequest:
    """Build a request for the data's SHA-256 hash, with a nonce, that also requests the certificate."""
    return TimestampRequestBuilder().data(data).hash_algorithm(HashAlgorithm.SHA256).build()


def stamp_in(response: bytes, data: bytes) -> Stamp:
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
        raise AnchorInvalid(f"Cannot parse the timestamp: {error}.") from error
    if imprint != hashlib.sha256(data).digest():
        raise AnchorInvalid("The timestamp covers different data.")
    return Stamp(info.gen_time.astimezone(UTC), _name_of(info.name))


class StampVerifier:
    """Verifies timestamps against trusted root certificates."""

    def __init__(self, roots: Sequence[Certificate]) -> None:
        """Trust the given root certificates.

        Raises:
            InvalidTimestamp: No certificates were given.
        """
        if not roots:
            raise AnchorInvalid("No trusted root certificates are configured for timestamps.")
        self._roots = list(roots)

    @classmethod
    def of_file(cls, file: Path) -> "StampVerifier":
        """Load the root certificates from a PEM file.

        Raises:
            InvalidTimestamp: The file is unreadable or contains no certificates.
        """
        try:
            return cls(load_pem_x509_certificates(file.read_bytes()))
        except (OSError, ValueError) as error:
            raise AnchorInvalid(f"Cannot load certificates from {file}: {error}") from error

    def verify(
        self, response: bytes, data: bytes, *, request: TimeStampRequest | None = None
    ) -> Stamp:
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
            raise AnchorInvalid(f"The timestamp is invalid: {error}.") from error
        return Stamp(info.gen_time.astimezone(UTC), _name_of(decoded.tst_info.name))


def _name_of(name: object) -> str:
    rfc4514 = getattr(getattr(name, "value", None), "rfc4514_string", None)
    return str(rfc4514()) if callable(rfc4514) else ""
