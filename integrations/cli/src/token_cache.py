"""A private on-disk cache that shares an API token between the commands of one job."""

from __future__ import annotations

import json
import os
from typing import Any

from integrations.cli.src.errors import Stop
from integrations.cli.src.files import read_text


def place_for(what: str) -> str:
    """Return where something waits for the job's next command; only this account may read there."""
    from hashlib import sha256
    from tempfile import gettempdir

    account = os.getuid() if hasattr(os, "getuid") else "me"
    folder = os.path.join(os.environ.get("RUNNER_TEMP") or gettempdir(), f"gatehouse-{account}")
    return os.path.join(folder, sha256(what.encode()).hexdigest())


def is_private(folder: str) -> bool:
    """Return whether the folder is there, and nobody else can have put it there or look into it."""
    os.makedirs(folder, mode=0o700, exist_ok=True)
    found = os.lstat(folder)
    return not hasattr(os, "getuid") or (
        found.st_uid == os.getuid() and found.st_mode & 0o170077 == 0o040000
    )


def read_kept(place: str) -> dict[str, Any]:
    """Return the token that an earlier command of this job got."""
    try:
        kept = json.loads(read_text(place)) if is_private(os.path.dirname(place)) else {}
    except (OSError, ValueError, Stop):
        return {}
    return kept if isinstance(kept, dict) else {}


def keep(place: str, text: str, *, first: bool = False) -> str:
    """Keep a text for the job's next command, and return what is there then.

    Args:
        first: what another command wrote before goes on standing.
    """
    new = f"{place}.{os.getpid()}"
    try:
        if not is_private(os.path.dirname(place)):
            return text
        with os.fdopen(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
            file.write(text)
        if not first:
            os.replace(new, place)
            return text
        try:
            os.link(new, place)
        except FileExistsError:
            text = read_text(place)
        os.unlink(new)
    except OSError:  # without it, some jobs can sign in only once
        pass
    return text
