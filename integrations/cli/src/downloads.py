"""Downloading a file from its registered URI, with the job's own tools and credentials."""

from __future__ import annotations

import os
import re

from integrations.cli.src.errors import EXIT_FAILURE, CommandError
from integrations.cli.src.process import run_process

_CURL_DOWNLOAD = ("curl", "--fail", "--netrc-optional", "-L", "-sS", "--globoff")


def download_file(uri: str, path: str) -> None:
    """Write the URI's content to an absolute path."""
    scheme = uri.partition("://")[0].lower()
    commands = {
        "s3": ("aws", "s3", "cp", uri, path),
        "gs": ("gcloud", "storage", "cp", uri, path),
        **dict.fromkeys(("http", "https"), (*_CURL_DOWNLOAD, "--output", path, uri)),
    }
    if scheme == "file":
        problem = copy_from_file_uri(uri, path)
    elif scheme in commands:
        problem = run_download_command(*commands[scheme])
    else:
        problem = "--fetch supports only file://, s3://, gs://, http:// and https://"
    if problem:
        raise CommandError(
            EXIT_FAILURE,
            f"Cannot download {strip_uri_credentials(uri)}: {problem.rstrip('.')}. Nothing was deployed.",
        )


def strip_uri_credentials(uri: str) -> str:
    return re.sub(r"(?<=://)[^/]*@|\?.*", "", uri)


def copy_from_file_uri(uri: str, path: str) -> str:
    """Copy the file, and return the problem if there is one."""
    from shutil import copy
    from urllib.request import url2pathname

    source = url2pathname(re.sub(r"(?i)^file://(localhost(?=/))?", "", uri))
    if not os.path.isfile(source):
        return "the file does not exist on this machine"
    copy(source, path)
    return ""


def run_download_command(program: str, *arguments: str) -> str:
    """Run the program, and return the problem if there is one."""
    from shutil import which

    process = run_process(which(program) or program, *arguments)  # gcloud.cmd on Windows
    if process is None:
        return f"{program} is not installed"
    if process.returncode:
        return process.stderr.strip()[-500:] or f"{program} exited with status {process.returncode}"
    return ""
