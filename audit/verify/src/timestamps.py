"""Parsing RFC 3161 timestamp tokens."""

from __future__ import annotations

import re
from dataclasses import dataclass

from audit.verify.src.errors import CheckFailed

_SIGNED_DATA, _TST_INFO = (
    bytes.fromhex("2a864886f70d010702"),
    bytes.fromhex("2a864886f70d0109100104"),
)
_HASHES = {
    bytes.fromhex("608648016503040201"): "sha256",
    bytes.fromhex("608648016503040202"): "sha384",
    bytes.fromhex("608648016503040203"): "sha512",
}
_INTEGER, _OCTETS, _OID, _TIME, _SEQUENCE, _TAGGED = 0x02, 0x04, 0x06, 0x18, 0x30, 0xA0
_GRANTED = (b"\x00", b"\x01")


@dataclass(frozen=True)
class TimestampToken:
    """The contents of an RFC 3161 response. Its signature is not verified."""

    time: str
    hash: str
    imprint: bytes

    @classmethod
    def parse(cls, raw: bytes) -> TimestampToken:
        """Read a TimeStampResp: the TSTInfo in the signed data of its token (RFC 3161, RFC 5652)."""
        [response] = _read_der(raw, _SEQUENCE)
        status, token = _read_der(response, _SEQUENCE, _SEQUENCE)
        if _read_der(status, _INTEGER)[0] not in _GRANTED:
            raise CheckFailed("The authority did not grant the timestamp.")
        kind, content = _read_der(token, _OID, _TAGGED)
        [signed] = _read_der(content, _SEQUENCE)
        encapsulated = _read_der(signed, _INTEGER, 0x31, _SEQUENCE)[2]
        inner, content = _read_der(encapsulated, _OID, _TAGGED)
        if (kind, inner) != (_SIGNED_DATA, _TST_INFO):
            raise CheckFailed("The file is not a timestamp.")
        [info] = _read_der(_read_der(content, _OCTETS)[0], _SEQUENCE)
        _, _, stamped, _, time = _read_der(info, _INTEGER, _OID, _SEQUENCE, _INTEGER, _TIME)
        algorithm, imprint = _read_der(stamped, _SEQUENCE, _OCTETS)
        hash_name = _HASHES.get(_read_der(algorithm, _OID)[0])
        if hash_name is None:
            raise CheckFailed("The timestamp uses an unsupported hash algorithm.")
        return cls(_parse_generalized_time(time), hash_name, imprint)


def _read_der(data: bytes, *tags: int) -> list[bytes]:
    """Return the contents of the first elements of DER, which must have these tags; more may follow."""
    elements, offset = [], 0
    for tag in tags:
        if offset + 2 > len(data) or data[offset] != tag:
            raise CheckFailed("The timestamp is not valid DER.")
        length, offset = data[offset + 1], offset + 2
        if length & 0x80:
            size = length & 0x7F
            if not 0 < size <= 4:
                raise CheckFailed("The timestamp is not valid DER.")
            length, offset = int.from_bytes(data[offset : offset + size], "big"), offset + size
        if offset + length > len(data):
            raise CheckFailed("The timestamp is truncated.")
        elements.append(data[offset : offset + length])
        offset += length
    return elements


def _parse_generalized_time(raw: bytes) -> str:
    match = re.fullmatch(rb"(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(?:\.\d{1,9})?Z", raw)
    if match is None:
        raise CheckFailed("The timestamp has an invalid time.")
    year, month, day, hour, minute, second = (part.decode() for part in match.groups())
    return f"{year}-{month}-{day} {hour}:{minute}:{second} UTC"
