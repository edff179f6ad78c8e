"""A real S3-compatible store on loopback: SeaweedFS, shared by all processes of a test session.

`tests.support.reaper` ends it.
"""

import atexit
import fcntl
import functools
import json
import os
import socket
import subprocess
import tempfile
import uuid
from dataclasses import replace
from pathlib import Path

import pytest

from common.storage.bucket import Bucket, translate_errors
from devkit.launcher.ports import free_port
from tests.support.programs import find_program
from tests.support.wait import wait_for

WEED = find_program("weed")
ACCESS_KEY_ID, SECRET_ACCESS_KEY = "only-for-tests", "only-for-tests-0123456789"

requires_object_store = pytest.mark.requires(
    WEED, reason="SeaweedFS (weed) is not installed", is_server=True
)


def create_bucket() -> Bucket:
    """Return an empty place for one installation: a new prefix in the shared bucket."""
    return replace(_get_shared_bucket(), prefix=uuid.uuid4().hex[:12])


def get_environment(bucket: Bucket) -> dict[str, str]:
    """Return the variables that make another process use the bucket."""
    return {
        "STORAGE_S3_BUCKET": bucket.name,
        "STORAGE_S3_ENDPOINT": bucket.endpoint,
        "STORAGE_S3_PREFIX": bucket.prefix,
        "STORAGE_S3_ACCESS_KEY_ID": bucket.access_key_id,
        "STORAGE_S3_SECRET_ACCESS_KEY": bucket.secret_access_key,
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def use_bucket(settings, bucket: Bucket) -> Bucket:
    """Make this process use the bucket. ``settings`` is pytest-django's fixture."""
    settings.STORAGE_S3_BUCKET, settings.STORAGE_BUCKET = bucket.name, bucket
    settings.STORAGES = settings.STORAGES | {
        alias: {
            "BACKEND": "common.storage.s3.BucketStorage",
            "OPTIONS": {"bucket": bucket, "folder": alias},
        }
        for alias in settings.LOCAL_STORAGES
    }
    return bucket


@functools.cache
def _get_shared_bucket() -> Bucket:
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    home = Path(os.environ["TEST_HOME"]) / "seaweedfs"
    home.mkdir(exist_ok=True)
    with (home / "port").open("a+") as record:
        fcntl.flock(record, fcntl.LOCK_EX)
        record.seek(0)
        if not (port := record.read()):
            record.write(port := _start_server(Path(tempfile.mkdtemp(dir=home))))
    return _build_bucket(port)


def _build_bucket(port: str) -> Bucket:
    return Bucket(
        name="gatehouse",
        endpoint=f"http://127.0.0.1:{port}",
        access_key_id=ACCESS_KEY_ID,
        secret_access_key=SECRET_ACCESS_KEY,
    )


def _start_server(home: Path) -> str:
    """Return the S3 port when the bucket is writable."""
    identity = {
        "name": "gatehouse",
        "credentials": [{"accessKey": ACCESS_KEY_ID, "secretKey": SECRET_ACCESS_KEY}],
        "actions": ["Admin", "Read", "Write", "List"],
    }
    (home / "s3.json").write_text(json.dumps({"identities": [identity]}))
    ports = {
        f"{service}.port{suffix}": free_port()
        for service in ("master", "volume", "filer", "s3")
        for suffix in ("", ".grpc")
    }
    options = {
        **ports,
        "dir": home,
        "ip": "127.0.0.1",
        "ip.bind": "127.0.0.1",
        "master.telemetry": "false",
        "master.peers": "none",
        "master.volumeSizeLimitMB": 64,
        "volume.max": 50,
        "volume.minFreeSpace": 0,
        "filer.localSocket": home / "filer.sock",
        "s3.localSocket": home / "s3.sock",
        "s3.config": home / "s3.json",
        "s3.port.iceberg": 0,
    }
    flags = [f"-{name}={value}" for name, value in options.items()]
    variables = {
        "WEED_MASTER_VOLUME_GROWTH_COPY_1": "1",  # one volume is enough
        "GOMAXPROCS": "1",  # halves the CPU time while it is idle
    }
    with (home / "output").open("w") as output:
        process = subprocess.Popen(
            [WEED, "-logtostderr", "server", "-s3", *flags],
            cwd=home,
            env=os.environ | variables,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
        )
    atexit.register(process.poll)  # collecting a running process would cause a ResourceWarning
    port = str(ports["s3.port"])
    bucket = _build_bucket(port)

    def is_writable() -> bool:
        assert process.poll() is None, (home / "output").read_text()
        try:
            socket.create_connection(("127.0.0.1", ports["s3.port"])).close()
            with translate_errors("ready"):
                if not bucket.client.list_buckets().get("Buckets"):
                    bucket.client.create_bucket(Bucket=bucket.name)
                # A new server delays its second write by up to 15 seconds.
                for _ in range(2):
                    bucket.client.put_object(Bucket=bucket.name, Key="ready", Body=b"ready" * 100)
        except OSError:
            return False
        return True

    wait_for(is_writable, seconds=120)
    return port
