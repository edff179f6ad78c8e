"""The local witness for `make run`. It is only a demonstration, because it is not independent."""

from pathlib import Path
from typing import Final

from audit.tlog.errors import MalformedDocument
from audit.tlog.keys import SigningKey
from audit.witness.command import generate_key_file, read_key_file
from devkit.launcher.errors import StartupError

WITNESS_NAME: Final = "localhost/witness"


def write_policy(directory: Path, signer_key: Path, port: int) -> Path:
    """Write a witness policy that accepts any one of the witness's keys and return its path.

    Raises:
        StartupError: a key file is invalid.
    """
    key, policy = directory / "key", directory / "policy"
    try:
        keys = read_key_file(key) if key.exists() else generate_key_file(key, WITNESS_NAME)
        log = SigningKey.parse(signer_key.read_text(encoding="utf-8").split()[0]).verifier
    except (MalformedDocument, OSError, IndexError) as error:
        raise StartupError(f"Cannot read the audit log or witness keys: {error}") from error
    names = [f"local-{number}" for number in range(1, len(keys) + 1)]
    lines = [f"log {log}"]
    lines += [
        f"witness {name} {witness_key.verifier} http://127.0.0.1:{port}"
        for name, witness_key in zip(names, keys, strict=True)
    ]
    lines += [f"group local any {' '.join(names)}", "quorum local", ""]
    policy.write_text("\n".join(lines), encoding="utf-8")
    return policy
