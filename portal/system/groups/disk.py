"""Free disk space on this web server."""

import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from django.conf import settings
from django.template.defaultfilters import filesizeformat

from portal.system.part import Group, How, Part

LITTLE: Final = 0.1


def _parts() -> Iterator[Part]:
    directories = {
        "Evidence": settings.STORAGES["evidence"]["OPTIONS"]["location"],
        "Evidence packs": settings.PACKS_ROOT,
        "Published log": settings.LOG_ROOT,
    }
    for name, directory in directories.items():
        if not Path(directory).is_dir():
            continue  # On another host, or not created yet.
        disk = shutil.disk_usage(directory)
        is_full = disk.free < LITTLE * disk.total
        yield Part(
            name=name,
            how=How.BAD if is_full else How.GOOD,
            sentence=f"{filesizeformat(disk.free)} of {filesizeformat(disk.total)} free.",
            next_step="Increase the disk size or shorten the retention periods." if is_full else "",
        )


GROUP: Final = Group(title="Disk", position=70, parts=_parts)
