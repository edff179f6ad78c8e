"""Replicas that disagree on storage or keys. Each ``Replica`` stands for one process."""

import os
import subprocess
import sys

import httpx
import pytest
from django.core.cache import cache
from django.core.files.storage import storages

from assurance.packs.signing_key import load_or_create_pack_key
from portal.replicas.registry import get_reports
from portal.replicas.startup import Replica
from portal.system.groups.replicas import GROUP
from tests.support.audit_log import sequence, write
from tests.support.object_store import create_bucket, requires_object_store, use_bucket
from tests.support.wait import wait_for

pytestmark = [pytest.mark.core, pytest.mark.usefixtures("db", "local_directories")]

OLD, NEW = "old" * 12, "new" * 12


@pytest.fixture(autouse=True)
def no_reports():
    cache.clear()
    yield
    cache.clear()


def read_status():
    return {component.name: (component.status, component.message) for component in GROUP.check()}


def use_keys(settings, name, keys):
    if name == "PRIVACY_KEY":
        settings.PRIVACY_KEY = " ".join(keys)
    else:
        settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS = keys


@pytest.mark.parametrize("name", ["SECRET_KEY", "PRIVACY_KEY"])
def test_rolling_key_rotation_raises_no_alarm(settings, name):
    running = None
    for step, keys in enumerate(([OLD], [OLD, NEW], [NEW, OLD], [NEW])):
        use_keys(settings, name, keys)
        started = Replica(("web", "worker")[step % 2])
        assert started.check() == ""
        assert read_status()["Storage and keys"][0] == "good"
        if running:
            running.withdraw()
        running = started


@pytest.mark.parametrize("name", ["SECRET_KEY", "PRIVACY_KEY"])
@pytest.mark.parametrize("keys", [[NEW], [NEW, OLD]], ids=["replaced", "step skipped"])
def test_replica_with_another_key_waits_until_the_others_stop(settings, name, keys):
    first, second = Replica("web"), Replica("worker")
    use_keys(settings, name, [OLD])
    first.check()
    use_keys(settings, name, keys)

    assert f"disagree on: {name}." in second.check()
    status, message = read_status()["Storage and keys"]
    assert status == "bad"
    assert f"disagree on: {name}." in message
    assert OLD not in str(get_reports())
    first.withdraw()
    assert second.check() == ""


@pytest.mark.parametrize(("alias", "name"), [("evidence", "evidence"), ("packs", "pack")])
def test_unshared_directory_is_detected_and_running_replicas_stay_ready(
    settings, tmp_path, alias, name
):
    shared, first = settings.STORAGES, Replica("web")
    first.check()
    other = {**shared[alias], "OPTIONS": {"location": str(tmp_path / "other")}}
    settings.STORAGES = shared | {alias: other}

    assert f"disagree on: {name} storage." in Replica("worker").check()
    assert Replica("background").check() == "", "it does not use these files"
    settings.STORAGES = shared
    assert first.check() == ""


@pytest.mark.parametrize(
    "kind", ["directory", pytest.param("bucket", marks=[requires_object_store, pytest.mark.slow])]
)
@pytest.mark.no_rerun
def test_replicas_that_start_together_on_empty_storage_agree(settings, monkeypatch, kind):
    if kind == "bucket":
        use_bucket(settings, create_bucket())
    packs = storages["packs"]
    save = packs.save

    def save_after_another_replica_starts(*args):
        monkeypatch.setattr(packs, "save", save)
        assert Replica("worker").check() == ""
        return save(*args)

    monkeypatch.setattr(packs, "save", save_after_another_replica_starts)

    assert Replica("web").check() == ""
    assert len(get_reports()) == 2
    assert read_status()["Storage and keys"][0] == "good"


def test_replica_without_the_published_log_is_detected(
    signing, run_as_superuser, settings, tmp_path
):
    write()
    sequence()
    signing.sign()
    Replica("web").check()
    settings.LOG_ROOT = tmp_path / "other"

    assert "disagree on: published log." in Replica("worker").check()
    assert read_status()["Storage and keys"][0] == "good", "the log may be newer than the report"
    run_as_superuser("UPDATE audit_checkpoint SET signed_at = now() - interval '1 hour'")
    assert "does not see the published log" in read_status()["Storage and keys"][1]


def test_different_pack_keys_are_a_notice(settings, tmp_path, monkeypatch):
    for host in ("one", "two"):
        monkeypatch.setattr("socket.gethostname", lambda host=host: host)
        settings.PACK_KEY_FILE = str(tmp_path / host)
        key = load_or_create_pack_key(tmp_path / host)
        assert Replica("worker").check() == ""

    status, message = read_status()["Pack signing key"]
    assert status == "notice"
    assert f"two has {key.fingerprint}" in message


@requires_object_store
@pytest.mark.slow
def test_buckets_are_compared(settings, bucket, unreachable):
    settings.CHECKPOINT_GIT_DIRECTORY = "/checkpoints"
    assert Replica("web").check() == Replica("worker").check() == ""
    assert "the bucket gatehouse" in read_status()["Storage and keys"][1]
    assert "CHECKPOINT_GIT_DIRECTORY" in read_status()["Local directories"][1]

    use_bucket(settings, create_bucket())
    assert "evidence storage, pack storage" in Replica("worker").check()

    use_bucket(settings, unreachable)
    assert Replica("worker").check() == "", "an outage does not stop deployments"
    assert "the object store is unreachable" in read_status()["Storage and keys"][1]


@pytest.mark.slow
def test_web_server_is_not_ready_while_it_disagrees(tmp_path, settings):
    settings.PRIVACY_KEY = NEW
    running = Replica("worker")
    (tmp_path / "compared.py").write_text(
        "from portal.settings.test import *\nCOMPARE_REPLICAS = True\n"
    )
    environment = os.environ | {"DJANGO_SETTINGS_MODULE": "compared", "PYTHONPATH": str(tmp_path)}
    address = tmp_path / "web.sock"
    options = ["--preload", "--no-control-socket", "--bind", f"unix:{address}"]
    server = subprocess.Popen(
        [sys.executable, "-m", "gunicorn", "portal.wsgi", *options], env=environment
    )
    client = httpx.Client(transport=httpx.HTTPTransport(uds=str(address)), timeout=60)
    try:
        wait_for(lambda: running.check() == "" and address.exists(), seconds=120)
        response = client.get("http://localhost/readyz/web")
        assert (response.status_code, response.json()["parts"]["database"]) == (503, "ok")
        wait_for(lambda: "PRIVACY_KEY" in read_status()["Storage and keys"][1])
        running.withdraw()
        wait_for(lambda: client.get("http://localhost/readyz/web").status_code == 200)
    finally:
        client.close()
        server.terminate()
        server.wait()
    assert get_reports() == [], "a process withdraws its report when it stops"
