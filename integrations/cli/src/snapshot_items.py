"""The files and images of a snapshot, from arguments or from standard input."""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path
from typing import Any

from integrations.cli.src.descriptions import parse_file_name
from integrations.cli.src.errors import EXIT_USAGE, CommandError

MAX_SNAPSHOT_INPUT_BYTES = 8 * 1024 * 1024

NAMED_ITEM = re.compile(r"([A-Za-z0-9][\w./-]*)=(.+)")
_ITEM_DIGEST = re.compile(r"(?:([^@]+)@)?(sha256:[0-9a-f]{64})", re.IGNORECASE)
_ITEM_TAG = re.compile(r"(?!sha256:)[a-z0-9][a-z0-9._-]*(:\d+)?(/[a-z0-9._-]+)*(:\w[\w.-]*)?")
_REPO_DIGESTS = re.compile(r"\[[^\"',\[\]]*\]")
"""How Docker prints the references of one image. Their digests can differ (moby/moby#36789)."""
_INNERMOST_LIST = re.compile(r"\[[^\[\]]*\]")
_CHECKSUM_LINE = re.compile(r"([0-9a-f]{64}) [ *](.+)")
_NO_DIGEST = ("None", "null", "<none>")
"""How the AWS CLI, JSON and Docker print one. ECS omitted it outside ECR (aws/containers-roadmap#1640)."""


def make_printable(text: str, limit: int) -> str:
    """Return text that the server accepts, so that one odd name does not fail the report."""
    return "".join(char if char.isprintable() else "?" for char in text[:limit])


def build_file_uri(path: str) -> str:
    return Path(os.path.abspath(path)).as_uri()[:1000]


def describe_running_file(path: str, **fields: str) -> dict[str, Any]:
    name = parse_file_name(path)[0] or os.path.basename(path)
    name = name[:255] if name.isprintable() else ""
    return {**fields, "artifact": name, "uri": build_file_uri(path)}


def parse_running_image(text: str) -> dict[str, Any]:
    """Return an item with an error if the text has no digest. Without a URI, it is not an image at all."""
    named = NAMED_ITEM.fullmatch(text)
    name, reference = (named[1][:255], named[2]) if named else ("", text)
    if match := _ITEM_DIGEST.fullmatch(reference):
        uri = make_printable(match[1] or "", 1000)
        return {"digest": match[2].lower(), "uri": uri, "artifact": name}
    if not _ITEM_TAG.fullmatch(reference):
        return {"artifact": name, "error": "It is not an image with a digest. Use IMAGE@sha256:…."}
    error = (
        f"{reference:.200} has no SHA-256 digest, and a tag does not identify the content. Use "
        "IMAGE@sha256:…."
    )
    return {"uri": reference[:1000], "artifact": name, "error": error}


def read_snapshot_input() -> str:
    if sys.stdin is None or sys.stdin.isatty():
        raise CommandError(
            EXIT_USAGE, "Name the files to report, or pipe image references to this command."
        )
    content = sys.stdin.buffer.read(MAX_SNAPSHOT_INPUT_BYTES + 1)
    if len(content) > MAX_SNAPSHOT_INPUT_BYTES:
        raise CommandError(EXIT_USAGE, "Standard input is larger than 8 MB. Nothing was reported.")
    is_utf16 = content.startswith((b"\xff\xfe", b"\xfe\xff"))  # from Windows PowerShell
    return content.decode("utf-16" if is_utf16 else "utf-8-sig", "replace")


def parse_snapshot_input(text: str) -> tuple[list[dict[str, Any]], list[str]]:
    """Return the items, and the lines that could not be read.

    Raises:
        CommandError: most lines are unreadable, so the digests in the others may mean something else.
    """
    if re.match(r"\s*\[\s*\[", text):  # JSON with a list for each image
        text = _INNERMOST_LIST.sub(lambda match: f"\n{' '.join(match[0].split())}\n", text)
    items, unreadable = [], []
    for line in map(str.strip, text.splitlines()):
        found = parse_snapshot_line(line)
        if all("uri" in item for item in found):
            items += found
        else:
            unreadable.append(line)
    if len(unreadable) > len(items):
        raise CommandError(
            EXIT_USAGE,
            f"Cannot read {unreadable[0]!r:.200} in standard input. List one IMAGE@sha256:… on "
            "each line. Nothing was reported.",
        )
    return items, unreadable


def parse_snapshot_line(line: str) -> list[dict[str, Any]]:
    """Read a list of references, an image and its digest, or a line from sha256sum."""
    if checksum := _CHECKSUM_LINE.fullmatch(line):
        return [describe_running_file(checksum[2], digest=f"sha256:{checksum[1]}")]
    if line == "[]":
        return [{"uri": "", "error": "An image that was never pushed has no SHA-256 digest."}]
    words = re.findall(r"""[^\s,;"'\[\]]+""", line.partition("#")[0])
    if [word.lower().startswith("sha256:") for word in words] == [False, True]:
        words = [f"{words[0].partition('@')[0]}@{words[1]}"]
    elif len(words) == 2 and words[1] in _NO_DIGEST:
        words.pop()
    images = list(map(parse_running_image, words))
    if images and all("digest" in image for image in images) and is_one_image(line, words):
        return [{**images[0], "other_digests": [image["digest"] for image in images[1:]]}]
    return images


def is_indented_repo_digests(text: str) -> bool:
    """The AWS CLI prints a list of containers in the same way, so such input is ambiguous."""
    line = " ".join(text.split())
    return bool(_INNERMOST_LIST.fullmatch(line)) and len(parse_snapshot_line(line)) == 1


def is_one_image(line: str, references: list[str]) -> bool:
    """Return whether the line is Docker's ``RepoDigests``.

    As JSON, that looks like a list of containers, but has one repository, no tag and no duplicate.
    """
    if _REPO_DIGESTS.fullmatch(line):
        return True
    names = {reference.partition("@")[0].rpartition("/")[2] for reference in references}
    is_unique = len(set(references)) == len(references)
    is_list = bool(_INNERMOST_LIST.fullmatch(line))
    is_one_name = len(names) == 1 and not set(names.pop()) & set(":=")
    return is_list and is_unique and is_one_name and not has_unrelated_references(references)


def has_unrelated_references(references: list[str]) -> bool:
    """Return whether they have neither a repository nor a digest in common."""
    parts = [reference.rpartition("@") for reference in references]
    return len({part[0] for part in parts}) > 1 and len({part[2] for part in parts}) > 1


def merges_repositories(line: str) -> bool:
    """Docker's ``[a b]`` can name an image's mirrors, but a script could list containers in that way."""
    is_merged = bool(_REPO_DIGESTS.fullmatch(line)) and len(parse_snapshot_line(line)) == 1
    return is_merged and has_unrelated_references(line[1:-1].split())
