"""Find and remove packs that mention an erased user."""

import zipfile
from typing import IO, Final

from django.core.files.storage import storages

from assurance.packs.models import Pack, PackState

_CHUNK: Final = 1 << 20


def find_packs_mentioning(subject: str) -> list[int]:
    """Return the IDs of stored packs that contain the pseudonym, which accompanies every name."""
    pack_ids = []
    for pack in Pack.objects.filter(state=PackState.READY, removed_at=None).order_by("pk"):
        try:
            with storages["packs"].open(pack.stored_name) as stream:
                if _archive_contains(stream, subject.encode()):
                    pack_ids.append(pack.pk)
        except FileNotFoundError:
            continue
    return pack_ids


def remove_pack_file(pack: Pack) -> None:
    """Delete a pack's file but keep its record. Idempotent."""
    if pack.sha256 and storages["packs"].exists(pack.stored_name):
        storages["packs"].delete(pack.stored_name)


def remove_files_of_removed_packs() -> None:
    """Delete the files of packs marked as removed, including leftovers from interrupted runs."""
    for pack in Pack.objects.filter(removed_at__isnull=False).order_by("pk"):
        remove_pack_file(pack)


def _archive_contains(stream: IO[bytes], needle: bytes) -> bool:
    with zipfile.ZipFile(stream) as archive:
        return any(_member_contains(archive, member, needle) for member in archive.infolist())


def _member_contains(archive: zipfile.ZipFile, member: zipfile.ZipInfo, needle: bytes) -> bool:
    with archive.open(member) as content:
        tail = b""
        while chunk := content.read(_CHUNK):
            if needle in tail + chunk:
                return True
            tail = chunk[-len(needle) :]
    return False
