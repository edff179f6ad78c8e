"""A real OCI registry (Distribution) on loopback, started once per test process.

Mark tests with ``requires_registry``, call ``get_registry()``, and ``configure(project)`` so that
Gatehouse uses plain HTTP for it. Content is never cleaned up, so use ``unique_path()``.
"""

import atexit
import functools
import gzip
import hashlib
import io
import json
import os
import tarfile
import tempfile
import uuid
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import httpx
import pytest
import yaml

from catalog.models import OciRegistry
from devkit.launcher.ports import free_port
from tests.support.loopback_server import run_server
from tests.support.programs import find_program

DOCKER_REGISTRY = find_program("docker-registry")
requires_registry = pytest.mark.requires(
    DOCKER_REGISTRY, reason="docker-registry is not installed", is_server=True
)

MANIFEST = "application/vnd.oci.image.manifest.v1+json"
INDEX = "application/vnd.oci.image.index.v1+json"
_stack = ExitStack()
atexit.register(_stack.close)


@dataclass(frozen=True)
class Pushed:
    """``uri`` is the repository without a tag, and ``digest`` is the manifest's."""

    uri: str
    digest: str
    platforms: dict[str, str]


@dataclass(frozen=True)
class Registry:
    host: str
    storage: Path
    http: httpx.Client

    @property
    def url(self) -> str:
        return f"http://{self.host}"

    def configure(self, project, **fields) -> OciRegistry:
        return OciRegistry.objects.get_or_create(project=project, url=self.url, **fields)[0]

    def push_image(self, path, tag="latest", *, platforms=()) -> Pushed:
        """Push a new image with a unique digest. With ``platforms``, push an index."""
        if not platforms:
            return Pushed(f"{self.host}/{path}", self._push_one(path, tag)["digest"], {})
        entries = [
            self._push_one(path, "")
            | {"platform": dict(zip(("os", "architecture"), name.split("/"), strict=True))}
            for name in platforms
        ]
        index = self.push_manifest(path, tag, {"mediaType": INDEX, "manifests": entries})
        digests = {name: entry["digest"] for name, entry in zip(platforms, entries, strict=True)}
        return Pushed(f"{self.host}/{path}", index["digest"], digests)

    def push_chart(self, path, archive: bytes, tag="1.0.0") -> Pushed:
        """Push an archive as ``helm push`` does. ``path`` ends with the chart's name."""
        config = json.dumps({"name": path.rpartition("/")[2], "version": tag, "apiVersion": "v2"})
        manifest = {
            "config": self.push_blob(
                path, config.encode(), "application/vnd.cncf.helm.config.v1+json"
            ),
            "layers": [
                self.push_blob(path, archive, "application/vnd.cncf.helm.chart.content.v1.tar+gzip")
            ],
        }
        digest = self.push_manifest(path, tag, manifest)["digest"]
        return Pushed(f"oci://{self.host}/{path}", digest, {})

    def push_blob(self, path, content: bytes, media_type: str) -> dict:
        descriptor = _describe(content, media_type)
        location = self.http.post(f"/v2/{path}/blobs/uploads/").headers["location"]
        url = f"{location}&digest={descriptor['digest']}"
        self.http.put(url, content=content).raise_for_status()
        return descriptor

    def push_manifest(self, path, tag, manifest: dict) -> dict:
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST, **manifest}
        content = json.dumps(manifest).encode()
        descriptor = _describe(content, manifest["mediaType"])
        self.http.put(
            f"/v2/{path}/manifests/{tag or descriptor['digest']}",
            content=content,
            headers={"content-type": manifest["mediaType"]},
        ).raise_for_status()
        return descriptor

    def delete(self, path, digest) -> None:
        self.http.delete(f"/v2/{path}/manifests/{digest}").raise_for_status()

    def _push_one(self, path, tag) -> dict:
        config = json.dumps({"os": "linux", "architecture": "amd64", "author": uuid.uuid4().hex})
        layer = gzip.compress(bytes(1024), mtime=0)
        manifest = {
            "config": self.push_blob(
                path, config.encode(), "application/vnd.oci.image.config.v1+json"
            ),
            "layers": [self.push_blob(path, layer, "application/vnd.oci.image.layer.v1.tar+gzip")],
        }
        return self.push_manifest(path, tag, manifest)


def unique_path(name="app") -> str:
    return f"team-{uuid.uuid4().hex[:8]}/{name}"


def package_chart(name: str, files: dict[str, str], version="1.0.0") -> bytes:
    """Return a chart archive with the files, and a Chart.yaml unless they include one."""
    chart = yaml.safe_dump({"apiVersion": "v2", "name": name, "version": version})
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for path, text in {"Chart.yaml": chart, **files}.items():
            member = tarfile.TarInfo(f"{name}/{path}")
            member.size = len(text.encode())
            archive.addfile(member, io.BytesIO(text.encode()))
    return gzip.compress(buffer.getvalue(), mtime=0)


@functools.cache
def get_registry() -> Registry:
    """Return the shared registry, which needs no credentials."""
    return start_registry()


def start_registry(storage: Path | None = None, **configuration) -> Registry:
    """Start another registry, such as one with ``auth`` over the shared registry's ``storage``."""
    home = Path(tempfile.mkdtemp(prefix="registry-", dir=os.environ["TEST_HOME"]))
    port, storage = free_port(), storage or home / "storage"
    document = {
        "version": "0.1",
        "log": {"level": "error"},
        "storage": {"filesystem": {"rootdirectory": str(storage)}, "delete": {"enabled": True}},
        "http": {"addr": f"127.0.0.1:{port}", "secret": "only-for-tests"},
        **configuration,
    }
    (home / "config.yml").write_text(yaml.safe_dump(document))
    _stack.enter_context(
        run_server([DOCKER_REGISTRY, "serve", home / "config.yml"], port, home / "log")
    )
    http = _stack.enter_context(httpx.Client(base_url=f"http://127.0.0.1:{port}", trust_env=False))
    return Registry(f"127.0.0.1:{port}", storage, http)


def _describe(content: bytes, media_type: str) -> dict:
    digest = f"sha256:{hashlib.sha256(content).hexdigest()}"
    return {"mediaType": media_type, "digest": digest, "size": len(content)}
