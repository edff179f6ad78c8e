"""A private on-disk cache that shares an API token between the commands of one job."""

from __future__ import annotations

import json
import os
from typing import Any

from integrations.cli.src.errors import CommandError
from integrations.cli.src.files import read_text


def get_cache_path(key: str) -> str:
    """Return the cache file for a key, in a directory that only the current user can read."""
    from hashlib import sha256
    from tempfile import gettempdir

    account = os.getuid() if hasattr(os, "getuid") else "me"
    folder = os.path.join(os.environ.get("RUNNER_TEMP") or gettempdir(), f"gatehouse-{account}")
    return os.path.join(folder, sha256(key.encode()).hexdigest())


def ensure_private_directory(folder: str) -> bool:
    """Create the directory if needed, and return whether only the current user can access it."""
    os.makedirs(folder, mode=0o700, exist_ok=True)
    stat = os.lstat(folder)
    return not hasattr(os, "getuid") or (
        stat.st_uid == os.getuid() and stat.st_mode & 0o170077 == 0o040000
    )


def read_cached_token(path: str) -> dict[str, Any]:
    """Return the token that an earlier command of this job cached."""
    try:
        cached = (
            json.loads(read_text(path)) if ensure_private_directory(os.path.dirname(path)) else {}
        )
    except (OSError, ValueError, CommandError):
        return {}
    return cached if isinstance(cached, dict) else {}


def write_cache(path: str, text: str, *, first: bool = False) -> str:
    """Cache the text for the job's later commands, and return the cached value.

    Args:
        first: keep the value that another command has already written.
    """
    temp_path = f"{path}.{os.getpid()}"
    try:
        if not ensure_private_directory(os.path.dirname(path)):
            return text
        with os.fdopen(
            os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w"
        ) as file:
            file.write(text)
        if not first:
            os.replace(temp_path, path)
            return text
        try:
            os.link(temp_path, path)
        except FileExistsError:
            text = read_text(path)
        os.unlink(temp_path)
    except OSError:  # best effort; without the cache, some jobs can sign in only once
        pass
    return text
