"""The first member of a backup, which describes the installation that it came from."""

import json
from dataclasses import asdict, dataclass
from typing import Final

from portal.backup.archive import Archive, ArchiveWriter
from portal.backup.errors import BackupError

_NAME: Final = "manifest.json"
_FORMAT: Final = 1


@dataclass(frozen=True)
class Manifest:
    """What a restore checks before it changes anything.

    Attributes:
        created_at: When the backup started, in ISO 8601 format.
        version: The Gatehouse version.
        migrations: The latest applied migration of each app.
        server_version: The major version of the PostgreSQL server.
        dump_version: The major version of pg_dump.
        fingerprints: Key fingerprints by setting.
        is_log_shared: Whether checkpoints are sent to witnesses or other outside systems.
    """

    created_at: str
    version: str
    migrations: dict[str, str]
    server_version: int
    dump_version: int
    fingerprints: dict[str, list[str]]
    is_log_shared: bool

    def write(self, writer: ArchiveWriter) -> None:
        writer.add_bytes(_NAME, json.dumps({"format": _FORMAT, **asdict(self)}, indent=1).encode())

    @classmethod
    def read(cls, archive: Archive) -> Manifest:
        """Return the archive's manifest.

        Raises:
            BackupError: The archive has no manifest that this release can read.
        """
        raw = archive.read(_NAME)
        if raw is None:
            raise BackupError(f"{archive.label} is not a backup. Pass a key file with --keys.")
        fields = json.loads(raw)
        if fields.pop("format") != _FORMAT:
            raise BackupError(
                f"{archive.label} was created by Gatehouse {fields.get('version')} in a newer "
                "format. Upgrade Gatehouse, then restore it."
            )
        return cls(**fields)
