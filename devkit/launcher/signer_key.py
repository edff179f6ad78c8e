"""The audit log signing key for `make run`. It is generated once and named after the log."""

from pathlib import Path

from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SigningKey
from devkit.launcher.errors import StartupError
from devkit.launcher.layout import format_command


def ensure_signer_key(path: Path, default_origin: str) -> str:
    """Return the log origin of the key at ``path``. A missing key is created for ``default_origin``.

    Raises:
        StartupError: the file does not contain a valid key.
    """
    if not path.exists():
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        temporary = path.with_name(f"{path.name}.unfinished")
        temporary.touch(mode=0o600)
        temporary.write_text(f"{SigningKey.generate(default_origin).encoded}\n", encoding="utf-8")
        temporary.rename(path)
    try:
        return SigningKey.parse(path.read_text(encoding="utf-8").split()[0]).name
    except (MalformedDocument, IndexError, UnicodeDecodeError) as error:
        raise StartupError(
            f"{path} does not contain a valid audit log signing key. Restore it from a backup, or "
            f"delete all data and start over:  {format_command('reset')}"
        ) from error
