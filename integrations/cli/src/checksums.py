"""``--save-checksums``: file a deployed build under its version, to find it again without Gatehouse."""

from __future__ import annotations

import argparse
from pathlib import Path

from integrations.cli.src.output import Console
from integrations.cli.src.rebuilds import get_base_label
from integrations.cli.src.uploads import upload_file


def save_checksums(
    digests: dict[str, str], version: str, args: argparse.Namespace, console: Console
) -> None:
    """Write the digests, by path, in the format of ``sha256sum``. A failure does not fail the deployment."""
    from tempfile import TemporaryDirectory

    name = f"{args.project}/{args.environment}/{get_base_label(version)}.sha256"
    uri = f"{args.save_checksums}/deployed/{name}"
    lines = [f"{digest.partition(':')[2]}  {path}\n" for path, digest in digests.items()]
    try:
        with TemporaryDirectory() as folder:
            file = Path(folder, "checksums")
            file.write_bytes("".join(lines).encode())
            upload_file(str(file), uri)
    except OSError as error:
        console.warn(
            f"Cannot write {uri}: {str(error).rstrip('.')}. To redeploy this build during an outage, "
            "take its address from this log."
        )
