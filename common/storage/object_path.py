"""Small objects in a bucket, with the same methods as ``pathlib.Path``. Needs no Django."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from common.storage.bucket import Bucket, translate_errors


class StoredFile(NamedTuple):
    """A file's name relative to the listed folder, and its size in bytes."""

    name: str
    size: int


@dataclass(frozen=True)
class ObjectPath:
    """An object or folder. Any method that sends a request can raise ``StorageUnavailable``."""

    bucket: Bucket
    key: str

    def __truediv__(self, name: str) -> ObjectPath:
        return ObjectPath(self.bucket, f"{self.key}/{name}")

    def __str__(self) -> str:
        return f"s3://{self.bucket.name}/{self.key}"

    def read_bytes(self) -> bytes:
        with translate_errors(self.key):
            response = self.bucket.client.get_object(Bucket=self.bucket.name, Key=self.key)
            return bytes(response["Body"].read())

    def read_text(self, encoding: str) -> str:
        return self.read_bytes().decode(encoding)

    def write_bytes(self, data: bytes) -> None:
        """Replace the object. The write is atomic, and durable when it returns."""
        with translate_errors(self.key):
            self.bucket.client.put_object(Bucket=self.bucket.name, Key=self.key, Body=data)

    def is_file(self) -> bool:
        # A response to HEAD would not distinguish a missing object from a missing bucket.
        try:
            self.read_bytes()
        except FileNotFoundError:
            return False
        return True

    exists = is_file

    def unlink(self) -> None:
        with translate_errors(self.key):
            self.bucket.client.delete_object(Bucket=self.bucket.name, Key=self.key)

    def iter_files(self) -> Iterator[StoredFile]:
        """Yield all objects below this folder, with one request per 1,000."""
        prefix = f"{self.key}/"
        with translate_errors(prefix):
            paginator = self.bucket.client.get_paginator("list_objects_v2")
            for page in paginator.paginate(Bucket=self.bucket.name, Prefix=prefix):
                for entry in page.get("Contents", ()):
                    if not entry["Key"].endswith("/"):
                        yield StoredFile(entry["Key"].removeprefix(prefix), entry["Size"])
