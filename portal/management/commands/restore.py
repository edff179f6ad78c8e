"""``manage.py restore``: replace this installation's data with a backup."""

import shutil
import signal
import sys
import tempfile
from argparse import ArgumentParser
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO, Any, Final

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError
from django.db import DatabaseError
from django.urls import reverse

from audit.config.environment import MissingEnvironmentVariable
from audit.recovery.errors import LogRecoveryError
from audit.signer.errors import SignerError
from audit.tlog.errors import TlogError
from portal.backup.archive import Archive, read_key_file
from portal.backup.arguments import STANDARD_STREAM, UNVERIFIED_STATUS, add_restore_arguments
from portal.backup.errors import BackupError
from portal.backup.restore import Restore, RestoreOptions

_ERRORS: Final = (
    BackupError, CommandError, DatabaseError, KeyboardInterrupt, LogRecoveryError,
    MissingEnvironmentVariable, OSError, SignerError, TlogError,
)  # fmt: skip


class Command(BaseCommand):
    """Run this with DATABASE_OWNER_URL and the signer's key and state files."""

    help = "Restore a backup while Gatehouse is stopped."
    requires_system_checks = ()

    def add_arguments(self, parser: ArgumentParser) -> None:
        add_restore_arguments(parser)

    def handle(self, *args: Any, **options: Any) -> None:
        choices = RestoreOptions(options["replace"], options["new_log"], options["continue_log"])
        outcome = "Nothing was changed."
        previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
        try:
            keys = read_key_file(options["keys"]) if options["keys"] else {}
            with _open_input(options["file"]) as (file, label):
                self.stdout.write(f"Verifying {label} …")
                restore = Restore(Archive(file, label), keys, choices)
                outcome = "The restore is not finished. Run it again before you start Gatehouse."
                findings = restore.run(self.stdout.write)
        except _ERRORS as error:
            raise CommandError(f"{str(error) or 'Interrupted.'}\n{outcome}") from error
        finally:
            signal.signal(signal.SIGTERM, previous)
        for warning in restore.warnings:
            self.stdout.write(f"Warning: {warning}")
        if findings:
            raise CommandError(
                "\n".join(
                    ["The backup was restored, but the audit log does not verify:", *findings]
                ),
                returncode=UNVERIFIED_STATUS,
            )
        self.stdout.write(
            f"Restored the backup of {restore.manifest.created_at}. The audit log verifies.\n"
            "Next steps:\n"
            "  1. Start Gatehouse.\n"
            "  2. Check what is deployed, then resume deployments at "
            f"{settings.PUBLIC_URL}{reverse('portal:after-restore')}\n"
            "     or with confirm_what_runs --yes. Deployments are blocked until then."
        )


@contextmanager
def _open_input(source: str) -> Iterator[tuple[IO[bytes], str]]:
    """Yield a seekable file, because the backup is verified before it is used."""
    is_stdin = source == STANDARD_STREAM
    if is_stdin and sys.stdin.isatty():
        raise BackupError("Standard input is a terminal. Redirect the backup file to it.")
    label = "standard input" if is_stdin else source
    with sys.stdin.buffer if is_stdin else Path(source).open("rb") as file:
        if file.seekable():
            yield file, label
            return
        with tempfile.TemporaryFile() as copy:
            shutil.copyfileobj(file, copy)
            yield copy, label
