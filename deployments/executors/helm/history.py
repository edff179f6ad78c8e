"""The revisions of a Helm release, which Helm stores as Secrets.

The format is defined in helm/helm: pkg/storage/driver/secrets.go and util.go.
"""

import base64
import gzip
import json
import zlib
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from typing import Any, Final

from deployments.clients.api_server import KubernetesObject
from deployments.clients.object_client import ObjectClient
from deployments.executors.port import PermanentError
from deployments.rendering import RenderError
from deployments.rendering.helm import ReleaseObjects, parse_release

RECORD_PREFIX: Final = "sh.helm.release.v1."
ATTEMPT_LABEL: Final = "gatehouse.dev/attempt"
"""Identifies the deployment that created a revision. Helm copies it to later revisions."""
_MAX_RECORD_BYTES: Final = 32 * 1024 * 1024


@dataclass(frozen=True, repr=False)
class Revision:
    """One revision of a release."""

    secret: KubernetesObject

    @property
    def labels(self) -> dict[str, str]:
        return dict(self.secret["metadata"].get("labels") or {})

    @property
    def number(self) -> int:
        return int(self.labels["version"])

    @property
    def status(self) -> str:
        return self.labels.get("status", "unknown")

    @property
    def is_pending(self) -> bool:
        return self.status.startswith("pending-")

    @property
    def modified_at(self) -> datetime:
        if (seconds := self.labels.get("modifiedAt", "")).isdecimal():
            return datetime.fromtimestamp(int(seconds), UTC)
        return datetime.fromisoformat(self.secret["metadata"]["creationTimestamp"])

    @property
    def uses_server_side_apply(self) -> bool:
        """False for a release that Helm 3 installed."""
        return self.record.get("apply_method") == "ssa"

    @cached_property
    def record(self) -> dict[str, Any]:
        """The release as Helm serializes it. It contains Secret values."""
        try:
            compressed = base64.b64decode(base64.b64decode(self.secret["data"]["release"]))
            return dict(
                json.loads(zlib.decompressobj(31).decompress(compressed, _MAX_RECORD_BYTES))
            )
        except (KeyError, TypeError, ValueError, zlib.error) as error:
            raise PermanentError(
                f"The Secret {self.secret['metadata']['name']} is not a readable Helm release. "
                "Check it with helm history."
            ) from error

    @property
    def values(self) -> dict[str, Any]:
        return self.record.get("config") or {}

    @property
    def default_values(self) -> dict[str, Any]:
        return (self.record.get("chart") or {}).get("values") or {}

    @property
    def objects(self) -> list[KubernetesObject]:
        """The manifest and the hooks, except for tests."""
        return self.content.objects

    @cached_property
    def content(self) -> ReleaseObjects:
        try:
            return parse_release(self.record)
        except RenderError as error:
            raise PermanentError(f"Helm revision {self.number} cannot be read. {error}") from error


@dataclass(frozen=True)
class History:
    """A release's revisions, newest first."""

    revisions: list[Revision]

    @property
    def latest(self) -> Revision | None:
        return next(iter(self.revisions), None)

    @property
    def deployed(self) -> Revision | None:
        """The newest revision that was installed completely."""
        return next((item for item in self.revisions if item.status == "deployed"), None)

    @property
    def current(self) -> Revision | None:
        """The revision that an upgrade starts from: ``prepareUpgrade`` in pkg/action/upgrade.go."""
        return None if self.is_absent else self.deployed or self.latest

    @property
    def is_absent(self) -> bool:
        """Whether the next operation is an installation."""
        return self.latest is None or self.latest.status == "uninstalled"

    @property
    def next_revision(self) -> int:
        """The value of ``.Release.Revision`` in the next operation."""
        return 1 if self.is_absent or self.latest is None else self.latest.number + 1

    def get(self, number: int) -> Revision | None:
        return next((item for item in self.revisions if item.number == number), None)


def read_history(client: ObjectClient, namespace: str, name: str) -> History:
    secrets = client.find(get_records_path(namespace), f"owner=helm,name={name}")
    revisions = [
        item for item in map(Revision, secrets) if item.labels.get("version", "").isdecimal()
    ]
    return History(sorted(revisions, key=lambda revision: -revision.number))


def mark_interrupted(client: ObjectClient, revision: Revision) -> None:
    """Set a pending revision to failed, because Helm starts no upgrade while one is pending.

    The write fails if Helm has changed the revision since it was read.
    """
    info = {"status": "failed", "description": f"Interrupted while {revision.status}"}
    record = revision.record | {"info": revision.record["info"] | info}
    encoded = base64.b64encode(base64.b64encode(gzip.compress(json.dumps(record).encode())))
    metadata = revision.secret["metadata"] | {"labels": revision.labels | {"status": "failed"}}
    client.write(
        "PUT",
        f"{get_records_path(metadata['namespace'])}/{metadata['name']}",
        revision.secret | {"metadata": metadata, "data": {"release": encoded.decode()}},
        about=f"Helm revision {revision.number}",
    )


def get_records_path(namespace: str) -> str:
    return f"/api/v1/namespaces/{namespace}/secrets"
