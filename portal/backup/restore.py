"""Restore a backup: check everything first, then replace the data and recover the audit log."""

from collections.abc import Callable
from dataclasses import dataclass
from io import StringIO

from django.core.cache import cache
from django.core.management import call_command
from redis.exceptions import RedisError

from audit.integrity.verification import verify_log
from audit.signer.__main__ import load_signer
from catalog.actions.create_role import add_missing_built_in_roles
from portal.backup import database
from portal.backup.archive import Archive
from portal.backup.errors import BackupError
from portal.backup.files import ALIASES, restore_files
from portal.backup.keys import check_fingerprints, install_missing_keys, read_signer_keys
from portal.backup.log_restore import LogRestore
from portal.backup.manifest import Manifest
from portal.backup.postgres import find_client, get_server_version


@dataclass(frozen=True)
class RestoreOptions:
    """The operator's decisions.

    Attributes:
        replace: Replace an installation that is in use.
        new_log: Open a new audit log instead of continuing the backup's.
        continue_log: Continue the backup's log although later checkpoints may exist elsewhere.
    """

    replace: bool = False
    new_log: bool = False
    continue_log: bool = False


class Restore:
    """A restore whose preconditions hold."""

    def __init__(self, archive: Archive, keys: dict[str, bytes], options: RestoreOptions) -> None:
        """Check the backup against this installation, without changing anything.

        Raises:
            BackupError: The backup cannot be restored here.
        """
        self._archive, self._keys, self._options = archive, keys, options
        self.manifest = Manifest.read(archive)
        database.require_known_schema(self.manifest)
        self._client = find_client(self.manifest.dump_version)
        self.warnings = check_fingerprints(self.manifest.fingerprints, keys)
        database.require_owner()
        database.require_stopped()
        signer = load_signer()
        self._log = LogRestore(archive, signer.state_file, read_signer_keys(signer.key_file, keys))
        if not options.replace and (database.is_in_use() or self._log.is_unrelated):
            raise BackupError(
                "This installation is not empty. To replace its data with the backup, add --replace."
            )
        if not options.new_log:
            self._check_log_can_continue()

    def _check_log_can_continue(self) -> None:
        if self._log.obstacle:
            raise BackupError(
                f"{self._log.obstacle} Continuing from the backup would fork the audit log. To "
                "open a new log and keep the old one's files, add --new-log."
            )
        if self._log.has_survived:
            return
        if self.manifest.is_log_shared and not self._options.continue_log:
            raise BackupError(
                "Witnesses or a checkpoint store may have audit log checkpoints that are newer "
                "than the backup, and continuing would fork the log. Copy the newest published "
                "log to this installation, or add --new-log. If nothing was signed after the "
                "backup, add --continue-log."
            )
        self.warnings.append(
            "The audit log continues from the backup. If the original installation signed more "
            "entries, their receipts and proofs do not match this log. Never run both."
        )

    def run(self, report: Callable[[str], None]) -> list[str]:
        """Restore the backup, and return the problems that verifying the log found."""
        report("Restoring the database …")
        self._load_database()
        self.warnings += install_missing_keys(self._keys)
        report("Restoring files …")
        for alias in ALIASES:
            restore_files(alias, self._archive)
        self._log.apply()
        try:
            cache.clear()  # it has sessions and other copies of the replaced rows
        except RedisError:
            self.warnings.append(
                "Redis is unavailable. Empty its cache before you start Gatehouse."
            )
        report("Applying migrations …")
        call_command("migrate", interactive=False, verbosity=0)
        report("Recovering the audit log …")
        output = StringIO()
        call_command(
            "recover_log", "--open-new" if self._options.new_log else "--reimport", stdout=output
        )
        report(output.getvalue().strip())
        add_missing_built_in_roles()  # migrate skips this while the log lacks entries
        return verify_log().findings

    def _load_database(self) -> None:
        try:
            database.load_database(self._client, self._archive)
        except BackupError as error:
            hint = "Check that the database was prepared with audit/sql/roles.sql."
            if get_server_version() < self.manifest.server_version:
                hint += f" The backup may need PostgreSQL {self.manifest.server_version} or later."
            raise BackupError(f"{error}\n{hint}") from error
