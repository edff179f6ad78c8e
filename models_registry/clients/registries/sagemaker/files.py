"""List and read a model package's data in S3: one object, or a prefix that ends with a slash."""

import base64
import re
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

import requests

from models_registry.clients.base import (
    MAX_FILES,
    CredentialsRejected,
    RegistryError,
    RegistryObjectNotVisible,
    RegistryRejected,
    RegistryUnavailable,
    RemoteFile,
)
from models_registry.clients.http import HttpClient
from models_registry.clients.registries.sagemaker.calls import (
    KEY_ERROR_CODES,
    paginate,
    registry_errors,
)

_WHOLE_OBJECT_SHA256: Final = re.compile(r"[A-Za-z0-9+/]{43}=")
"""A multipart upload's checksum is computed over its parts' checksums, and ends with ``-N``."""
_ERROR_CODE: Final = re.compile(rb"<Code>(\w{1,60})</Code>")
_MAX_ERROR_BYTES: Final = 1024


def list_files(s3: Any, uri: str) -> list[RemoteFile]:
    """Return the files, sorted by path."""
    bucket, key = _split(uri)
    if not uri.endswith("/"):
        return [_describe_object(s3, bucket, key)]
    rows = paginate(s3, "list_objects_v2", "Contents", Bucket=bucket, Prefix=key)
    objects = list(islice(rows, MAX_FILES + 1))
    if len(objects) > MAX_FILES:
        raise RegistryRejected(f"The model exceeds the limit of {MAX_FILES} files.")
    files = [
        RemoteFile(row["Key"].removeprefix(key), row.get("Size"), row.get("ETag", ""))
        for row in objects
        if not row["Key"].endswith("/")
    ]
    return sorted(files, key=lambda file: file.path)


def read_file(s3: Any, uri: str, path: str) -> Iterator[bytes]:
    """Stream a file through a presigned URL, because the AWS client buffers whole responses."""
    bucket, key = _split(uri)
    if uri.endswith("/"):
        key += path
    elif path != key.rpartition("/")[2]:
        raise RegistryObjectNotVisible(f"The model has no file {path}.")
    with registry_errors():
        url = s3.generate_presigned_url("get_object", {"Bucket": bucket, "Key": key})
    return HttpClient("S3", url, explain=_explain_failure).stream(url)


def _explain_failure(response: requests.Response) -> RegistryError | None:
    """S3 answers HTTP 400 or 403 to failures that a retry or a new key resolves."""
    match = _ERROR_CODE.search(next(response.iter_content(_MAX_ERROR_BYTES), b""))
    code = match[1].decode() if match else ""
    if code in KEY_ERROR_CODES:
        return CredentialsRejected(
            f"S3 rejected the access key ({code}). Check the registry's secret."
        )
    if code == "RequestTimeout":
        return RegistryUnavailable("The request to S3 timed out.")
    return None


def _describe_object(s3: Any, bucket: str, key: str) -> RemoteFile:
    with registry_errors():
        head = s3.head_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED")
    checksum = head.get("ChecksumSHA256", "")
    is_pinned = _WHOLE_OBJECT_SHA256.fullmatch(checksum) and head.get("ChecksumType") != "COMPOSITE"
    return RemoteFile(
        key.rpartition("/")[2],
        head.get("ContentLength"),
        fingerprint=head.get("ETag", ""),
        sha256=base64.b64decode(checksum).hex() if is_pinned else "",
    )


def _split(uri: str) -> tuple[str, str]:
    bucket, _, key = uri.removeprefix("s3://").partition("/")
    return bucket, key
