"""The published log in a bucket: signing, reading, restore detection and outages."""

import os
import shutil
import subprocess
import sys

import pytest
from django.core.files.storage import storages
from django.core.management import CommandError

from audit.integrity.verification import verify_log
from audit.publishing.paths import get_bucket_log_root
from audit.sequencer.batch import SequencerHalted
from audit.sequencer.run import Sequencer
from audit.signer.database import connect, is_only_signer
from audit.signer.errors import CheckpointSigningError
from audit.signer.keys import KeyFile
from audit.signer.signing import Signer
from audit.status.restore_detection import get_restore_error
from audit.tlog.tiles import Tile, iter_tiles
from common.storage.bucket import StorageUnavailable
from common.storage.files import iter_files
from tests import factories
from tests.audit.recovery.test_recovery import all_entries, halt_on_mismatch, recover
from tests.support.api_clients import create_api_client
from tests.support.audit_log import ORIGIN, connected, sequence, url, write
from tests.support.object_store import get_environment, requires_object_store, use_bucket
from tests.support.wait import wait_for

__all__ = ["recover"]
pytestmark = [requires_object_store, pytest.mark.slow]


def grow(entries):
    write(times=entries)
    sequence()


def test_tiles_are_published_replaced_repaired_and_served(signed):
    grow(280)
    signed.sign()

    expected = {"checkpoint", "log.vkey", "log.keys.json", *(tile.path for tile in iter_tiles(300))}
    assert {file.name for file in iter_files(storages["log"])} == expected
    assert signed.files.read(Tile(0, 1, 5)) == signed.files.read_exact(Tile(0, 1, 44))
    assert verify_log().findings == []
    tile = signed.files.read_exact(Tile(0, 0))
    storages["log"].delete("tile/0/000")
    assert verify_log().findings == ["Cannot read the published file tile/0/000."]
    signed.again()
    signed.sign()
    api = create_api_client(factories.admin())
    assert api.get("/api/v1/audit/log/tile/0/000").content == tile
    assert api.get("/api/v1/audit/log/tile/0/001").status_code == 404
    assert api.get("/api/v1/audit/log/consistency?from=20").status_code == 200


def test_restored_database_is_detected_and_recovered(
    signed, bucket, unreachable, restored, recover, monkeypatch
):
    before = all_entries()
    restored(13)

    assert "lacks the latest 7 audit log entries" in get_restore_error()
    with pytest.raises(SequencerHalted, match="restored from an older backup"):
        Sequencer(url("sequencer"), ORIGIN, signed.root).connect()
    halt_on_mismatch(signed)
    for name, value in get_environment(unreachable).items():
        monkeypatch.setenv(name, value)
    with pytest.raises(CommandError, match="the object store is unreachable"):
        recover("--reimport")
    monkeypatch.setenv("STORAGE_S3_ENDPOINT", bucket.endpoint)
    assert "7 entries were imported" in recover("--reimport")
    assert all_entries()[:20] == before
    assert get_restore_error() == ""


def test_outage_pauses_the_log_and_is_not_reported_as_tampering(
    signed, bucket, unreachable, settings
):
    state, root = signed.state_file.read_bytes(), signed.root
    grow(5)
    use_bucket(settings, unreachable)
    signed.root = get_bucket_log_root(unreachable)
    signed.again()

    for attempt in (
        signed.sign,
        verify_log,
        Sequencer(url("sequencer"), ORIGIN, signed.root).connect,
    ):
        with pytest.raises(StorageUnavailable):
            attempt()
    assert signed.state_file.read_bytes() == state
    assert get_restore_error() == "", "changes are not blocked"
    assert (
        create_api_client(factories.admin()).get("/api/v1/audit/log/tile/0/000.p/20").status_code
        == 503
    )
    signed.root = root
    signed.again()
    signed.sign()
    assert signed.checkpoint.size >= 25


def test_signer_with_outdated_state_does_not_overwrite_the_log(signed, tmp_path):
    copy = shutil.copy(signed.state_file, tmp_path / "other.json")
    other = Signer(signed.root, copy, KeyFile(signed.key_file))
    with connect(url("signer")) as connection:
        other.step(connection)
        grow(1)
        signed.sign()
        grow(1)
        with pytest.raises(CheckpointSigningError, match="another signer has published"):
            other.step(connection)
    assert signed.checkpoint.size == 21


def test_only_the_signer_role_can_keep_a_signer_waiting(transactional_db):
    impostor, courier = connected("app", application_name="gatehouse signer"), connected("signer")
    with impostor, courier, connect(url("signer")) as connection:
        wait_for(lambda: is_only_signer(connection))


@pytest.mark.no_rerun
def test_second_signer_process_waits_for_the_first_to_disconnect(signed, bucket, tmp_path):
    environment = os.environ | signed.environment | get_environment(bucket)
    del environment["LOG_ROOT"]
    grow(3)
    output = tmp_path / "output"
    first = connect(url("signer"))
    with output.open("w") as file:
        second = subprocess.Popen(
            [sys.executable, "-m", "audit.signer"], env=environment, stdout=file
        )
    try:
        wait_for(lambda: "Another signer is connected" in output.read_text())
        assert signed.checkpoint.size == 20
        first.close()
        wait_for(lambda: signed.checkpoint.size == 23)
    finally:
        first.close()
        second.terminate()
        second.wait()
