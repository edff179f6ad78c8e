"""Restoring a backup into empty, used and partly surviving installations."""

import json
import os
import shutil
import subprocess
import sys
from io import BytesIO
from threading import Timer

import psycopg
import pytest
from django.core.management import CommandError

from assurance.reconciliation import reconcile
from audit.audit_events import AuditEvent
from audit.doctor.checks import run_doctor_checks
from audit.integrity.restores import get_restore_blocker
from audit.integrity.verification import verify_log
from devkit.launcher.environment import read_env_file
from devkit.launcher.layout import ROOT
from portal.backup.archive import Archive, ArchiveWriter, read_key_file
from portal.backup.database import require_stopped
from tests import factories
from tests.support import database
from tests.support.object_store import create_bucket, requires_object_store

TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public'"
PRIVILEGES = """
SELECT relname, (SELECT array_agg(a::text ORDER BY a::text) FROM unnest(coalesce(
    relacl, acldefault(CASE relkind WHEN 'S' THEN 's' ELSE 'r' END::"char", relowner))) a)
FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'S', 'v')
UNION ALL SELECT defaclobjtype::text, defaclacl::text[] FROM pg_default_acl ORDER BY 1
"""


def rewrite(source, path, *, dump=None, **manifest):
    """Write a valid copy of the source's backup with another dump or other manifest fields."""
    with path.open("wb") as file:
        writer = ArchiveWriter(file)
        for name, content, _ in Archive(BytesIO(source.backup.read_bytes()), "").iter_members():
            data = content.read()
            if name == "manifest.json":
                data = json.dumps(json.loads(data) | manifest).encode()
            if name != "checksum":
                writer.add_bytes(name, dump(data) if dump and "database/" in name else data)
        writer.finish()
    return path


def assert_working(site):
    """Check that the signer continues, the log verifies and the audit tables are protected."""
    site.sign(events=1)
    with site.active():
        assert verify_log().findings == []
        # The test server runs without fsync.
        assert [check.name for check in run_doctor_checks() if not check.ok] == ["durability"]
        assert "restored from a backup" in get_restore_blocker()
    assert site.rows("SELECT slug FROM catalog_project") == [("payments",)]


def assert_refused(site, *arguments, match):
    before = site.read_files(), site.rows(TABLES)
    with pytest.raises(CommandError, match=rf"(?s){match}.*Nothing was changed"):
        site.manage("restore", *arguments)
    assert (site.read_files(), site.rows(TABLES)) == before


@pytest.mark.slow
def test_interrupted_restore_into_an_empty_installation_can_be_repeated(source, make_site):
    site = make_site()
    site.signing.key_file.unlink()
    (site.home / "packs").touch()  # the storage fails after the database is restored
    with pytest.raises(CommandError, match="The restore is not finished"):
        site.manage("restore", source.backup, "--keys", source.keys)
    assert site.rows("SELECT said_by FROM audit_halt") == [("restore",)]
    (site.home / "packs").unlink()
    output = site.manage("restore", source.backup, "--keys", source.keys)
    assert "The audit log verifies" in output
    assert "/after-restore/" in output
    assert site.signing.checkpoint == source.at_backup
    for folder in ("evidence", "packs", "secrets"):
        assert site.read_files(folder) == source.read_files(folder) != {}
    assert (site.home / "pack-key").read_bytes() == (source.home / "pack-key").read_bytes()
    assert site.rows(PRIVILEGES) == source.rows(PRIVILEGES)
    assert_working(site)
    assert "Deployments have resumed" in site.manage("confirm_what_runs", "--yes", role="app")


def test_newer_published_log_is_kept_and_its_entries_are_imported(source, make_site):
    site = make_site()
    shutil.copytree(source.signing.root, site.signing.root)
    before = site.read_files("log")
    site.manage("restore", source.backup)
    assert site.read_files("log") == before
    assert site.rows("SELECT size FROM audit_tree") == [(source.signing.checkpoint.size,)]
    assert source.signing.checkpoint.size > source.at_backup.size
    assert_working(site)


def test_transaction_ids_of_the_old_server_do_not_hide_events(source, make_site):
    site = make_site()
    site.manage("restore", source.backup)
    with database.server().superuser(site.name) as superuser:
        superuser.execute("ALTER TABLE audit_event DISABLE TRIGGER USER")
        superuser.execute(
            "UPDATE audit_event SET xid = (SELECT xid FROM audit_event WHERE type = %s)",
            [AuditEvent.LOG_RECOVERED],
        )
    with site.active():
        assert [result for result in reconcile() if not result.ok] == []


@pytest.mark.slow
def test_signed_entries_without_files_need_a_new_log(source, make_site):
    site = make_site()
    shutil.copy(source.signing.state_file, site.signing.state_file)
    assert_refused(site, source.backup, match="published files are lost.*--new-log")
    assert "Opened log.example/gatehouse/2" in site.manage("restore", source.backup, "--new-log")
    assert_working(site)
    assert site.signing.checkpoint == source.at_backup
    assert_refused(
        site, source.backup, "--replace", match="gatehouse/2 was opened after this backup"
    )
    site.manage("restore", source.backup, "--replace", "--new-log")
    assert_working(site)
    assert site.rows("SELECT origin FROM audit_tree") == [("log.example/gatehouse/3",)]


@pytest.mark.slow
def test_installation_in_use_is_replaced_only_on_request(source, make_site, tmp_path):
    site = make_site(migrated=True)
    with site.active():
        factories.project("other")
    site.sign()
    site.rows("SET ROLE gatehouse_owner; CREATE TABLE later (id bigint REFERENCES catalog_project)")
    other_checkpoint = site.signing.files.checkpoint()
    assert_refused(site, source.backup, match="not empty.*--replace")

    broken = rewrite(source, tmp_path / "broken.tar", dump=lambda data: data[:-2000])
    with pytest.raises(CommandError, match="pg_restore failed"):
        site.manage("restore", broken, "--replace")
    assert site.rows("SELECT slug FROM catalog_project") == [("other",)]

    site.manage("restore", source.backup, "--replace")
    assert ("later",) not in site.rows(TABLES)
    (kept,) = site.signing.root.glob("replaced/*/checkpoint")
    assert kept.read_bytes() == other_checkpoint
    assert site.signing.checkpoint == source.at_backup
    assert_working(site)


def test_restore_waits_for_a_connection_that_is_closing(make_site):
    site = make_site()
    closing = psycopg.connect(database.server().url("gatehouse_owner", site.name))
    with site.active():
        Timer(0.5, closing.close).start()
        require_stopped()
    assert closing.closed


def test_backup_with_an_older_schema_and_an_unsigned_log_is_migrated(make_site, tmp_path):
    old, site = make_site(migrated=True), make_site()
    with old.active():
        factories.project()
    old.rows("DROP TABLE django_session; DELETE FROM django_migrations WHERE app = 'sessions'")
    old.manage("backup", tmp_path / "old.tar")
    site.manage("restore", tmp_path / "old.tar")
    assert ("django_session",) in site.rows(TABLES)
    assert_working(site)


@pytest.mark.slow
def test_backup_from_before_an_upgrade_gets_the_newer_roles(make_site, tmp_path):
    """Adding a role is an event, which must wait until the lost entries are imported."""
    site = make_site(migrated=True)
    site.rows("DELETE FROM catalog_role WHERE slug = 'on-call'")
    with site.active():
        factories.project()
    site.sign()
    site.manage("backup", tmp_path / "old.tar")
    site.manage("migrate")
    site.sign(events=3)

    site.manage("restore", tmp_path / "old.tar", "--replace")

    assert site.rows("SELECT built_in FROM catalog_role WHERE slug = 'on-call'") == [(True,)]
    assert_working(site)
    with site.active():
        assert [result for result in reconcile() if not result.ok] == []


def test_unusable_backups_and_wrong_keys_change_nothing(source, make_site, tmp_path, settings):
    site, file = make_site(), tmp_path / "backup.tar"
    file.write_bytes(source.backup.read_bytes()[:-5000])
    assert_refused(site, file, match="backup.tar is truncated")
    assert_refused(site, source.keys, match="is not a backup")
    assert_refused(site, source.backup, "--keys", source.backup, match="is not a key file")
    assert_refused(site, rewrite(source, file, format=2), match="newer format")
    later = rewrite(source, file, migrations={"audit": "9999_later"})
    assert_refused(site, later, match="later release.*audit.9999_later")
    assert_refused(site, rewrite(source, file, dump_version=99), match="version 99 or later")
    assert_refused(
        site, rewrite(source, file, is_log_shared=True), match="--new-log.*--continue-log"
    )
    with psycopg.connect(database.server().url("gatehouse_signer", site.name)):
        assert_refused(site, source.backup, match="open connections of gatehouse_signer")
    assert_refused(make_site(key_of=None), source.backup, match="SIGNER_KEY_FILE lacks the key")
    site.signing.key_file.unlink()
    assert_refused(site, source.backup, match="SIGNER_KEY_FILE .* does not exist")
    settings.PRIVACY_KEY = "another-key-0123456789-0123456789-0123456789"
    assert_refused(site, source.backup, match="PRIVACY_KEY lacks the key")


def test_published_log_that_differs_from_the_backup_is_not_overwritten(source, make_site):
    site = make_site()
    shutil.copytree(source.signing.root, site.signing.root)
    tile = site.signing.root / "tile/0/000"
    tile.write_bytes(tile.read_bytes()[:-32] + bytes(32))
    assert_refused(site, source.backup, "--replace", match="differs from its copy in the backup")


@pytest.mark.slow
@requires_object_store
def test_backup_moves_to_s3_and_back_through_standard_streams(source, make_site):
    in_s3, local = make_site(bucket=create_bucket()), make_site()
    in_s3.manage("restore", source.backup)
    assert not (in_s3.home / "evidence").exists()
    manage = [sys.executable, ROOT / "manage.py"]
    with subprocess.Popen(
        [*manage, "backup", "-"], env=in_s3.get_process_environment(), stdout=subprocess.PIPE
    ) as backup:
        subprocess.run(
            [*manage, "restore", "-"],
            env=local.get_process_environment(),
            stdin=backup.stdout,
            check=True,
        )
    for folder in ("evidence", "packs"):
        assert local.read_files(folder) == source.read_files(folder)
    assert_working(local)


@pytest.mark.slow
def test_gatehouse_restores_into_an_empty_directory_and_backs_up_while_stopped(source, tmp_path):
    def gatehouse(*arguments):
        return subprocess.run(
            [sys.executable, "-m", "devkit.launcher", *map(str, arguments)],
            env={
                "PATH": os.environ["PATH"],
                "PYTHONPATH": ROOT,
                "GATEHOUSE_HOME": tmp_path / "home",
            },
            cwd=tmp_path,
            capture_output=True,
            text=True,
            check=False,
        )

    assert "There is no installation" in gatehouse("backup", "again.tar").stderr
    assert "Add --keys" in gatehouse("restore", source.backup).stderr
    restored = gatehouse("restore", source.backup, "--keys", source.keys)
    assert restored.returncode == 0, restored.stderr
    assert read_env_file(tmp_path / "home" / "env")["LOG_ORIGIN"] == source.at_backup.origin
    again = gatehouse("backup", "again.tar", "--keys", "keys.tar")
    assert "1 evidence files, 1 pack files" in again.stderr
    assert read_key_file(tmp_path / "keys.tar").items() >= read_key_file(source.keys).items()
