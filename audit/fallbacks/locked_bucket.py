"""Store checkpoints in an S3-compatible bucket with Object Lock (AWS, MinIO, Ceph and others).

Objects cannot be deleted or replaced until their retention ends, in COMPLIANCE mode not even by the
bucket owner. Each object is written with ``If-None-Match: *`` and then read back.
"""

import base64
import hashlib
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlsplit

from botocore.exceptions import BotoCoreError, ClientError
from django.conf import settings
from django.utils import timezone

from audit.fallbacks.port import NotKept
from audit.fallbacks.s3 import create_s3_client, read_s3_credentials
from common.http.guard import OutboundRequestError

COMPLIANCE: Final = "COMPLIANCE"
GOVERNANCE: Final = "GOVERNANCE"
_S3_URL_PATTERN: Final = re.compile(
    r"s3://([a-z0-9][a-z0-9.-]{1,61}[a-z0-9])(?:/([A-Za-z0-9._/-]*))?"
)
_RETENTION_TOLERANCE: Final = timedelta(seconds=1)
"""S3 returns retention dates in whole seconds."""
_MAX_ERROR_LENGTH: Final = 300


@dataclass(frozen=True)
class _StoredObject:
    content: bytes
    mode: str
    until: datetime | None


class LockedBucket:
    """A store that locks each object, never replaces it, and reads it back before ``put`` returns."""

    def __init__(self, place: str) -> None:
        """Use ``s3://bucket`` or ``s3://bucket/prefix`` with the CHECKPOINT_S3_* settings.

        Raises:
            NotKept: The URL or a setting is invalid, or credentials are missing.
        """
        match = _S3_URL_PATTERN.fullmatch(place)
        if match is None:
            raise NotKept(
                f"CHECKPOINT_STORE_PLACE must have the form s3://bucket/prefix, not {place!r}."
            )
        self._bucket, prefix = match[1], (match[2] or "").strip("/")
        self._prefix = f"{prefix}/" if prefix else ""
        self._mode = settings.CHECKPOINT_S3_LOCK_MODE
        self._retention = timedelta(days=settings.CHECKPOINT_S3_LOCK_DAYS)
        endpoint = settings.CHECKPOINT_S3_ENDPOINT
        self._label = f"The bucket {self._bucket} at {urlsplit(endpoint).netloc or 'AWS'}"
        credentials = read_s3_credentials(settings.CHECKPOINT_S3_CREDENTIALS_FILE)
        with self._translate_errors():
            self._client = create_s3_client(
                endpoint=endpoint,
                region=settings.CHECKPOINT_S3_REGION,
                credentials=credentials,
                ca_file=settings.CHECKPOINT_S3_CA_FILE,
            )

    def put(self, name: str, content: bytes) -> None:
        """Create and lock the object, or do nothing if it already has this content.

        Raises:
            NotKept: The request failed, Object Lock is off, or the object differs or is not locked.
        """
        key = f"{self._prefix}{name}"
        with self._translate_errors():
            self._check_object_lock()
            stored = self._get_object(key)
            until = timezone.now()
            if stored is None:
                until += self._retention
                self._create(key, content, until)
                stored = self._get_object(key)
        self._check_stored(key, stored, content, until)

    def _check_object_lock(self) -> None:
        try:
            config = self._client.get_object_lock_configuration(Bucket=self._bucket)
        except ClientError as error:
            if _get_error_code(error) != "ObjectLockConfigurationNotFoundError":
                raise
            config = {}
        if config.get("ObjectLockConfiguration", {}).get("ObjectLockEnabled") != "Enabled":
            raise NotKept(
                f"{self._label} does not have Object Lock enabled, so checkpoints could be "
                "replaced. Use a bucket created with Object Lock."
            )

    def _get_object(self, key: str) -> _StoredObject | None:
        try:
            response = self._client.get_object(Bucket=self._bucket, Key=key)
        except ClientError as error:
            if (
                _get_http_status(error) == HTTPStatus.NOT_FOUND
                and _get_error_code(error) != "NoSuchBucket"
            ):
                return None
            raise
        return _StoredObject(
            response["Body"].read(),
            response.get("ObjectLockMode", ""),
            response.get("ObjectLockRetainUntilDate"),
        )

    def _create(self, key: str, content: bytes, until: datetime) -> None:
        """Create the object unless it exists. The caller reads it back to check the content."""
        digest = hashlib.sha256(content).digest()
        md5 = hashlib.md5(content, usedforsecurity=False).digest()
        params = {
            "Bucket": self._bucket,
            "Key": key,
            "Body": content,
            "ContentType": "text/plain; charset=utf-8",
            # Object Lock requires a checksum, and older stores support only MD5.
            "ChecksumSHA256": base64.b64encode(digest).decode(),
            "ContentMD5": base64.b64encode(md5).decode(),
            "ObjectLockMode": self._mode,
            "ObjectLockRetainUntilDate": until,
        }
        try:
            self._client.put_object(**params, IfNoneMatch="*")
        except ClientError as error:
            status = _get_http_status(error)
            if status == HTTPStatus.NOT_IMPLEMENTED:
                # The store has no conditional writes. A locked version survives later writes
                # anyway.
                self._client.put_object(**params)
            elif status not in {HTTPStatus.PRECONDITION_FAILED, HTTPStatus.CONFLICT}:
                raise

    def _check_stored(
        self, key: str, stored: _StoredObject | None, content: bytes, until: datetime
    ) -> None:
        if stored is None:
            raise NotKept(f"{self._label} does not contain {key} although the upload succeeded.")
        if stored.content != content:
            raise NotKept(f"{self._label} contains a different checkpoint of the same size: {key}.")
        if (
            stored.mode not in {self._mode, COMPLIANCE}
            or stored.until is None
            or stored.until < until - _RETENTION_TOLERANCE
        ):
            raise NotKept(
                f"{self._label} does not report {key} as locked in {self._mode} mode until "
                f"{until:%Y-%m-%d}. Check that the account has the s3:GetObjectRetention "
                "permission."
            )

    @contextmanager
    def _translate_errors(self) -> Iterator[None]:
        """Convert S3 and network errors to ``NotKept``."""
        try:
            yield
        except ClientError as error:
            raise NotKept(self._format_client_error(error)) from error
        except OutboundRequestError as error:
            raise NotKept(error.message) from error
        except (BotoCoreError, ValueError) as error:
            raise NotKept(f"{self._label}: {error}"[:_MAX_ERROR_LENGTH]) from error

    def _format_client_error(self, error: ClientError) -> str:
        code, message = (
            _get_error_code(error),
            str(error.response.get("Error", {}).get("Message", "")),
        )
        explanation = _ERROR_EXPLANATIONS.get(code, "returned an error")
        return (
            f"{self._label} {explanation} ({_get_http_status(error)} {code}: "
            f"{message[:_MAX_ERROR_LENGTH]})."
        )


_ERROR_EXPLANATIONS: Final = {
    "NoSuchBucket": "does not exist",
    "AccessDenied": "denied access to this account",
    "InvalidAccessKeyId": "does not recognize the access key in CHECKPOINT_S3_CREDENTIALS_FILE",
    "SignatureDoesNotMatch": "rejected the secret key in CHECKPOINT_S3_CREDENTIALS_FILE",
    "ExpiredToken": "reports that the session token in CHECKPOINT_S3_CREDENTIALS_FILE has expired",
    "RequestTimeTooSkewed": "reports that this server's clock is out of sync",
}


def _get_error_code(error: ClientError) -> str:
    return str(error.response.get("Error", {}).get("Code", ""))


def _get_http_status(error: ClientError) -> Any:
    return error.response.get("ResponseMetadata", {}).get("HTTPStatusCode")
