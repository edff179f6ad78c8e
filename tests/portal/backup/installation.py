"""An installation with a database, directories and keys of its own."""

import os
import uuid
from contextlib import contextmanager
from io import StringIO

import pytest
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.test import override_settings

from audit.privacy.subject_keys import evict_subject_keys
from audit.status.restore_detection import check_not_restored
from tests.support import audit_log, database
from tests.support.migration_cache import TEMPLATE
from tests.support.object_store import get_environment


class BackupInstallation:
    def __init__(self, home, *, migrated=False, key_of=None, bucket=None):
        home.mkdir(exist_ok=True)
        self.home, self.bucket, self.name = home, bucket, f"site_{uuid.uuid4().hex[:12]}"
        self.signing = audit_log.SignerFixture(home)
        if key_of:
            self.signing.key = key_of.signing.key
            self.signing.use(self.signing.key)
        if migrated:
            with database.server().superuser() as superuser:
                superuser.execute(
                    f"CREATE DATABASE {self.name} TEMPLATE {TEMPLATE} OWNER gatehouse_owner"
                )
        else:
            database.server().prepare(self.name)

    def drop(self):
        database.server().drop(self.name)

    @property
    def environment(self):
        """The variables that make a process use this installation."""
        server = database.server()
        return {
            **self.signing.environment,
            **(get_environment(self.bucket) if self.bucket else {}),
            "DATABASE_URL": server.url("gatehouse_app", self.name),
            "DATABASE_OWNER_URL": server.url("gatehouse_owner", self.name),
            "EVIDENCE_ROOT": str(self.home / "evidence"),
            "PACKS_ROOT": str(self.home / "packs"),
            "PACK_KEY_FILE": str(self.home / "pack-key"),
            "WEBHOOK_SECRETS_DIR": str(self.home / "secrets"),
        }

    def _get_storage(self, alias):
        if self.bucket:
            options = {"bucket": self.bucket, "folder": alias}
            return {"BACKEND": "common.storage.s3.BucketStorage", "OPTIONS": options}
        local = settings.LOCAL_STORAGES[alias]
        return local | {"OPTIONS": local["OPTIONS"] | {"location": str(self.home / alias)}}

    @contextmanager
    def active(self, role="app"):
        """Make this process use the installation."""
        original = dict(connection.settings_dict)
        overrides = override_settings(
            STORAGES=settings.STORAGES
            | {alias: self._get_storage(alias) for alias in ("evidence", "packs", "log")},
            STORAGE_BUCKET=self.bucket,
            LOG_ROOT=self.signing.root,
            PACK_KEY_FILE=str(self.home / "pack-key"),
            WEBHOOK_SECRETS_DIR=str(self.home / "secrets"),
        )
        connection.close()
        connection.settings_dict.update(NAME=self.name, USER=f"gatehouse_{role}")
        evict_subject_keys()
        check_not_restored.cached_until = float("-inf")
        try:
            with overrides, pytest.MonkeyPatch.context() as patch:
                for name, value in self.environment.items():
                    patch.setenv(name, value)
                yield
        finally:
            connection.close()
            connection.settings_dict.update(original)
            evict_subject_keys()

    def manage(self, *arguments, role="owner"):
        """Run a management command in this process and return its output."""
        output = StringIO()
        with self.active(role):
            call_command(*map(str, arguments), stdout=output, stderr=output)
        return output.getvalue()

    def get_process_environment(self):
        """Return the environment for ``manage.py`` with production settings."""
        production = {"DJANGO_SETTINGS_MODULE": "portal.settings.production", "ALLOWED_HOSTS": "*"}
        return os.environ | self.environment | production

    def sign(self, events=0):
        """Add events, then run the sequencer and a newly started signer."""
        with self.active():
            audit_log.write(times=events)
            audit_log.sequence()
            self.signing.again()
            self.signing.sign()

    def rows(self, statement):
        with database.server().superuser(self.name) as superuser:
            cursor = superuser.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def read_files(self, folder="."):
        paths = (self.home / folder).rglob("*")
        return {path.relative_to(self.home): path.read_bytes() for path in paths if path.is_file()}
