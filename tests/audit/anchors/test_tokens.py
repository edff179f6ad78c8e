"""Timestamps created by a local openssl authority, verified by Gatehouse and by openssl."""

from datetime import UTC, datetime, timedelta

import pytest

from audit.anchors.tokens import InvalidTimestamp, TimestampVerifier, build_timestamp_request
from tests.audit.anchors.timestamp_authority import Authority

pytestmark = pytest.mark.integration

DATA = b"gatehouse.example.com/log\n5\nAAAA\n"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture
def verifier(authority):
    return TimestampVerifier.from_file(authority.roots)


def test_timestamp_reports_time_and_authority(authority, verifier):
    request = build_timestamp_request(DATA)
    stamp = verifier.verify(authority.stamp(request.as_bytes()), DATA, request=request)
    assert abs(stamp.time - datetime.now(UTC)) < timedelta(seconds=30)
    assert "CN=Stamps" in stamp.authority


def test_openssl_verifies_timestamp(authority):
    response = authority.stamp(build_timestamp_request(DATA).as_bytes())
    assert authority.verifies(response, DATA)
    assert not authority.verifies(response, DATA + b"x")


def test_timestamp_for_different_data_is_rejected(authority, verifier):
    response = authority.stamp(build_timestamp_request(DATA).as_bytes())
    with pytest.raises(InvalidTimestamp, match="The timestamp is invalid"):
        verifier.verify(response, DATA.replace(b"5", b"6"))


def test_replayed_timestamp_is_rejected_by_nonce(authority, verifier):
    old = authority.stamp(build_timestamp_request(DATA).as_bytes())
    verifier.verify(old, DATA)
    with pytest.raises(InvalidTimestamp, match="Nonce"):
        verifier.verify(old, DATA, request=build_timestamp_request(DATA))


def test_timestamp_from_another_authority_is_rejected(verifier, tmp_path):
    other = Authority(tmp_path / "other")
    with pytest.raises(InvalidTimestamp):
        verifier.verify(other.stamp(build_timestamp_request(DATA).as_bytes()), DATA)


def test_modified_timestamp_is_detected(authority, verifier):
    response = bytearray(authority.stamp(build_timestamp_request(DATA).as_bytes()))
    for offset in range(60, len(response), 37):
        changed = response.copy()
        changed[offset] ^= 1
        try:
            verifier.verify(bytes(changed), DATA)
        except InvalidTimestamp:
            continue
        # A change that goes undetected must be harmless, so openssl must accept the token too.
        assert authority.verifies(bytes(changed), DATA)


@pytest.mark.parametrize("response", [b"", b"no DER", b"\x30\x03\x02\x01\x00"], ids=str)
def test_malformed_response_is_rejected(verifier, response):
    with pytest.raises(InvalidTimestamp):
        verifier.verify(response, DATA)


def test_verifier_requires_root_certificate(tmp_path):
    (tmp_path / "empty.pem").write_text("")
    for file in (tmp_path / "empty.pem", tmp_path / "missing.pem"):
        with pytest.raises(InvalidTimestamp, match="certificate"):
            TimestampVerifier.from_file(file)
    with pytest.raises(InvalidTimestamp):
        TimestampVerifier([])
