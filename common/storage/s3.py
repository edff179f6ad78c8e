"""The Django storage backend for a bucket. Import it only when S3 is on, because it loads boto3."""

import io
from typing import Any, Final

from boto3.s3.transfer import TransferConfig
from django.core.files import File
from storages.backends.s3 import S3Storage

from common.storage.bucket import Bucket, translate_errors
from common.storage.object_path import ObjectPath

_BUFFER_BYTES: Final = 256 * 1024


class BucketStorage(S3Storage):  # type: ignore[misc]  # django-storages has no types
    """One folder of a bucket. Reads are streamed, and failures raise ``OSError``."""

    def __init__(self, bucket: Bucket, folder: str) -> None:
        self._source = bucket
        super().__init__(
            bucket_name=bucket.name,
            location=bucket.get_key(folder),
            # Without threads, one part of an upload is in memory at a time.
            transfer_config=TransferConfig(use_threads=False),
        )

    @property
    def connection(self) -> Any:
        return self._source.resource

    @property
    def bucket(self) -> Any:
        return self.connection.Bucket(self.bucket_name)

    def get_object_path(self, name: str) -> ObjectPath:
        return ObjectPath(self._source, self._normalize_name(name).rstrip("/"))

    def _open(self, name: str, mode: str = "rb") -> "File[bytes]":
        if mode != "rb":
            raise ValueError(f"Objects can be opened only in mode 'rb', not {mode!r}.")
        reader = _ObjectReader(self._source, self._normalize_name(name))
        file = File(io.BufferedReader(reader, _BUFFER_BYTES), name)
        file.size = reader.size
        return file

    def _save(self, name: str, content: "File[Any]") -> str:
        with translate_errors(name):
            return str(super()._save(name, content))

    def delete(self, name: str) -> None:
        with translate_errors(name):
            super().delete(name)

    def exists(self, name: str) -> bool:
        with translate_errors(name):
            return bool(super().exists(name))

    def listdir(self, name: str) -> tuple[list[str], list[str]]:
        with translate_errors(name):
            directories, files = super().listdir(name)
        return directories, files

    def size(self, name: str) -> int:
        with translate_errors(name):
            return int(super().size(name))

    def url(self, name: str, *_: Any, **__: Any) -> str:
        raise NotImplementedError(f"{name} has no URL: downloads must pass a permission check.")


class _ObjectReader(io.RawIOBase):
    """A seekable stream of an object. django-storages would first download all of it."""

    _body: Any = None

    def __init__(self, bucket: Bucket, key: str) -> None:
        self._bucket, self._key = bucket, key
        self._position = self._body_position = 0
        with translate_errors(key):
            response = bucket.client.get_object(Bucket=bucket.name, Key=key)
        self._body, self._etag = response["Body"], response["ETag"]
        self.size: int = response["ContentLength"]

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        position = offset + (0, self._position, self.size)[whence]
        if position < 0:
            raise OSError(f"Cannot seek before the start of {self._key}.")
        self._position = position
        return position

    def readinto(self, buffer: Any) -> int:
        if self._position >= self.size:
            return 0
        with translate_errors(self._key):
            if self._position != self._body_position:
                self._body.close()
                self._body = self._bucket.client.get_object(
                    Bucket=self._bucket.name,
                    Key=self._key,
                    Range=f"bytes={self._position}-",
                    IfMatch=self._etag,
                )["Body"]
            data = self._body.read(len(buffer))
        buffer[: len(data)] = data
        self._position = self._body_position = self._position + len(data)
        return len(data)

    def close(self) -> None:
        if self._body is not None:
            self._body.close()
        super().close()
