"""Writing backups, and rejecting damaged ones."""

import os
import shutil
import signal
import stat
import subprocess
import sys
import tarfile
from io import BytesIO

import pytest
from django.conf import settings
from django.core.management import CommandError, call_command
from django.db import connection

from devkit.launcher.layout import ROOT
from portal.backup.archive import Archive, ArchiveWriter, read_key_file, replace_atomically
from portal.backup.errors import BackupError
from portal.backup.postgres import find_client
from tests.support import database
from tests.support.pgbouncer import run_pgbouncer
from tests.support.programs import find_program
from tests.support.wait import wait_for

pytestmark = pytest.mark.usefixtures("make_site")
LAST_RESULT = "SELECT type FROM audit_event WHERE type LIKE 'portal.back%' ORDER BY id DESC LIMIT 1"


def test_keys_are_only_in_the_key_file(source):
    keys, backup = read_key_file(source.keys), source.backup.read_bytes()
    assert keys.keys() >= {"secret_key", "privacy_key", "signer_key", "pack_key"}
    assert keys["privacy_key"] == settings.PRIVACY_KEY.encode()
    assert keys["WEBHOOK_SECRETS_DIR/chat"] == b"a webhook secret"
    assert [name for name, value in keys.items() if value.strip() in backup] == []
    assert {stat.S_IMODE(path.stat().st_mode) for path in (source.keys, source.backup)} == {0o600}


def test_directory_keeps_the_newest_backups_and_success_is_recorded(source, tmp_path):
    for name in ("gatehouse-20200101T000000Z.tar", "gatehouse-20210101T000000Z.tar", "other.tar"):
        (tmp_path / name).touch()
    (tmp_path / ".gatehouse.partial").write_bytes(b"left by a killed backup" * 100_000)
    assert "1 evidence files, 1 pack files" in source.manage("backup", tmp_path, "--keep", 2)
    older, newest, other = sorted(tmp_path.iterdir())
    assert (older.name, other.name) == ("gatehouse-20210101T000000Z.tar", "other.tar")
    Archive(BytesIO(newest.read_bytes()), "backup")
    assert source.rows(LAST_RESULT) == [("portal.backed_up",)]


@pytest.mark.slow
def test_interrupted_backup_keeps_the_previous_file_and_records_a_failure(source, tmp_path):
    target = tmp_path / "backup.tar"
    target.write_bytes(b"yesterday's backup")
    waiting = "SELECT 1 FROM pg_stat_activity WHERE application_name = 'pg_dump' AND wait_event_type = 'Lock'"
    with database.server().superuser(source.name) as blocker, blocker.transaction():
        blocker.execute("LOCK catalog_project")
        process = subprocess.Popen(
            [sys.executable, ROOT / "manage.py", "backup", target],
            env=source.get_process_environment(),
            stderr=subprocess.PIPE,
            text=True,
        )
        wait_for(lambda: process.poll() is not None or source.rows(waiting), 120)
        process.send_signal(signal.SIGTERM)
        assert "The backup failed. It was interrupted." in process.communicate()[1]
    assert process.returncode == 1
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [b"yesterday's backup"]
    assert source.rows(LAST_RESULT) == [("portal.backup_failed",)]


@pytest.mark.parametrize(
    ("lost", "message"),
    [("log", "Cannot find the published audit log"), ("log/tile/0/000", "lacks tile/0/000")],
)
def test_backup_fails_without_the_published_log(source, tmp_path, lost, message):
    shutil.move(source.home / lost, tmp_path / "moved")
    try:
        with pytest.raises(CommandError, match=message):
            source.manage("backup", tmp_path / "backup.tar")
    finally:
        shutil.move(tmp_path / "moved", source.home / lost)
    assert list(tmp_path.iterdir()) == []


def test_application_role_is_refused(source, tmp_path):
    with pytest.raises(CommandError, match=r"gatehouse_app does not own .* DATABASE_OWNER_URL"):
        source.manage("backup", tmp_path / "backup.tar", role="app")


@pytest.mark.requires(
    find_program("pgbouncer"), reason="PgBouncer is not installed", is_server=True
)
def test_pooled_connection_is_refused(source, tmp_path):
    with run_pgbouncer(database.server()) as pooler, source.active("owner"):
        connection.settings_dict.update(HOST="127.0.0.1", PORT=pooler.port)
        with pytest.raises(CommandError, match="goes through a connection pooler"):
            call_command("backup", tmp_path / "backup.tar")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["a.tar", "--keys", "a.tar"], "kept separately"),
        (["a.tar", "--keep", "2"], "needs an existing directory"),
        ([".", "--keep", "0"], "Enter 1 or more"),
        (["missing/a.tar"], "directory missing does not exist"),
        (["missing/"], "directory missing/ does not exist"),
    ],
)
def test_invalid_arguments_are_explained(source, tmp_path, monkeypatch, arguments, message):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(CommandError, match=message):
        source.manage("backup", *arguments)


def test_two_backups_cannot_write_the_same_file(source, tmp_path):
    with replace_atomically(tmp_path / "a.tar") as file:
        file.write(b"first")
        with pytest.raises(CommandError, match="Another backup is writing"):
            source.manage("backup", tmp_path / "a.tar")
    assert (tmp_path / "a.tar").read_bytes() == b"first"


def test_client_that_is_too_old_is_named():
    with pytest.raises(
        BackupError, match=r"version 99 or later is required.* found version \d+ in"
    ):
        find_client(99)


def test_image_has_a_client_for_the_compose_server():
    version = (ROOT / "Dockerfile").read_text().partition("ARG POSTGRES_VERSION=")[2].split()[0]
    assert f"image: postgres:{version}-" in (ROOT / "docker-compose.yml").read_text()


def test_every_truncation_is_detected(source):
    data = source.backup.read_bytes()
    with tarfile.open(source.backup) as tar:
        members = tar.getmembers()
    for member in members:
        for size in (member.offset, member.offset + 100, member.offset_data + member.size - 1):
            with pytest.raises(BackupError, match="is truncated"):
                Archive(BytesIO(data[:size]), "backup")


def test_changed_byte_is_detected_in_every_member(source):
    with tarfile.open(source.backup) as tar:
        members = tar.getmembers()
    for member in members:
        data = bytearray(source.backup.read_bytes())
        data[member.offset_data] ^= 1
        with pytest.raises(BackupError, match="do not match its checksum"):
            Archive(BytesIO(data), "backup")


@pytest.mark.parametrize("name", ["evidence/../outside", f"{os.sep}outside", "packs//a"])
def test_paths_outside_the_storage_are_rejected(name):
    writer = ArchiveWriter(file := BytesIO())
    writer.add_bytes(name, b"content")
    writer.finish()
    with pytest.raises(BackupError, match="not a regular file with a relative path"):
        Archive(file, "backup")
