"""Recording where a file is kept, and copying it there."""

from __future__ import annotations

import argparse
import os
import re
from pathlib import Path
from typing import Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.arguments import require_non_empty
from integrations.cli.src.errors import EXIT_FAILURE, EXIT_USAGE, CommandError

_UPLOAD_PROGRAMS = {
    "s3": ("aws", "s3", "cp"),
    "gs": ("gcloud", "storage", "cp"),
    **dict.fromkeys(
        ("http", "https"),
        (
            "curl",
            "-sS",
            "--globoff",
            "-o",
            os.devnull,
            "-w",
            "%{http_code}",
            "--fail",
            "--netrc-optional",
            "-T",
        ),
    ),
}
_URI_CREDENTIALS = re.compile(
    r"^(https?|s3|gs|file)://[^/]*@|://[^/]*:[^/]*@|[?&][\w-]*(sig|signature|token|password|api_?key)=",
    re.IGNORECASE,
)


def parse_file_uri(text: str) -> str:
    """Return the URI, or that of an absolute path. The message never repeats a credential."""
    if _URI_CREDENTIALS.search(require_non_empty(text)):
        raise argparse.ArgumentTypeError(
            "the address contains credentials, which everyone in the project could read; use "
            "~/.netrc or the storage tool's own sign-in"
        )
    return Path(text).as_uri() if os.path.isabs(text) else text


def parse_upload_location(text: str) -> str:
    location = parse_file_uri(text)
    if not re.fullmatch(r"(file:///|(s3|gs|https?)://[^/?#])[^?#]*", location):
        raise argparse.ArgumentTypeError(
            "use an absolute folder, or a file://, s3://, gs:// or https:// address without a query"
        )
    return location.removesuffix("/")


def set_artifact_uri(
    client: ApiClient, description: dict[str, Any], path: str, args: argparse.Namespace
) -> None:
    """Apply ``--uri`` or ``--upload`` to the description."""
    from urllib.parse import quote

    if args.uri and description.setdefault("uri", args.uri) != args.uri:
        raise CommandError(EXIT_USAGE, f"{path} has its own address. Remove --uri.")
    if not args.upload:
        return
    if "uri" in description or "definition" in description or not os.path.isfile(path):
        client.console.warn(f"Ignoring --upload, because {description['artifact']} is not a file.")
        return
    name, digest = os.path.basename(path), description["digest"]
    name = name if args.upload.startswith(("s3:", "gs:")) else quote(name)
    uri = description["uri"] = f"{args.upload}/{digest.partition(':')[2]}/{name}"
    try:
        upload_file(path, uri)
    except OSError as error:
        message = f"Cannot upload {path} to {uri}: {str(error).rstrip('.')}."
        if not is_uri_registered(client, digest, uri):
            raise CommandError(EXIT_FAILURE, f"{message} Nothing was registered.") from error
        client.console.warn(f"{message} An earlier run has registered that address.")
    else:
        client.console.info(f"Uploaded {path} to {uri}.")


def is_uri_registered(client: ApiClient, digest: str, uri: str) -> bool:
    """A write-once store rejects the upload of a rerun."""
    path = f"{client.project_path}artifact-versions/"
    try:
        return any(
            row["uri"] == uri for row in client.paginate(path, digest=digest, trusted="true")
        )
    except CommandError:
        return False


def upload_file(path: str, uri: str) -> None:
    """Copy the file, or raise ``OSError``."""
    import subprocess
    from shutil import which
    from urllib.request import url2pathname

    scheme, _, rest = uri.partition("://")
    if scheme == "file":
        copy_file_atomically(path, Path(url2pathname(rest)))
        return
    name, *options = _UPLOAD_PROGRAMS[scheme]
    if (program := which(name)) is None:
        raise OSError(f"{name} is not installed")
    command = [program, *options, os.path.abspath(path), uri]
    process = subprocess.run(command, capture_output=True, errors="replace", check=False)
    if process.returncode:
        raise OSError(process.stderr.strip()[-500:] or f"{name} exited with {process.returncode}")
    if name == "curl" and process.stdout.startswith("3"):  # --fail accepts a redirect
        raise OSError(f"the server redirects with HTTP {process.stdout}; use the final address")


def copy_file_atomically(source: str, target: Path) -> None:
    from shutil import copy

    target.parent.mkdir(parents=True, exist_ok=True)
    partial = target.with_name(f".{os.urandom(8).hex()}.partial")
    try:
        copy(source, partial)
        partial.replace(target)
    finally:
        partial.unlink(missing_ok=True)
