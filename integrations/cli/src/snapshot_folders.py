"""Comparing the folders of a host with the registered files and exclusions."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.errors import CommandError
from integrations.cli.src.folders import (
    FolderContent,
    FolderReader,
    compare_files,
    compute_folder_digest,
)
from integrations.cli.src.snapshot_items import (
    build_file_uri,
    describe_running_file,
    make_printable,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

MAX_FOLDER_FILES = 200
"""A larger folder cannot stand for separate artifacts."""
MAX_DIFFERING_FILES = 50
MAX_REPORTED_PATTERNS = 200


class FolderInspector:
    """Describes the folders of one snapshot. It downloads the lists of files only if a folder differs."""

    def __init__(self, client: ApiClient, snapshots_path: str, ignored: Sequence[str]) -> None:
        self._client, self._path, self._ignored = client, f"{snapshots_path}folders/", ignored
        self._responses: dict[bool, list[dict[str, Any]]] = {}
        self._is_server_current = False
        """Known once a folder has been read. Gatehouse 0.6.0 rejects the fields that it lacks."""

    def describe_exclusions(self) -> dict[str, list[str]]:
        """Return the report's field for the host's own patterns, if they applied to a folder."""
        patterns = [make_printable(pattern, 200) for pattern in self._ignored]
        if more := patterns[MAX_REPORTED_PATTERNS - 1 :]:
            patterns[MAX_REPORTED_PATTERNS - 1 :] = [f"({len(more)} more)"]
        return {"exclude": patterns} if patterns and self._is_server_current else {}

    def describe(self, folder: str, name: str) -> dict[str, Any]:
        """Return the item, or nothing for an empty folder."""
        reader = FolderReader(folder, self._ignored)
        item, version = self._compare(reader, name)
        metadata = reader.find_download_metadata(version["exclude"] if version else ())
        if item and metadata and self._is_server_current:
            item["download_metadata"] = make_printable(metadata, 300)
        return item

    def _compare(
        self, reader: FolderReader, name: str
    ) -> tuple[dict[str, Any], dict[str, Any] | None]:
        """Return the item, and the version whose exclusions were applied."""
        folder = reader.folder
        versions = self._list_versions(folder, name, with_files=False)
        match = next((row for row in versions if has_version_files(reader, row)), None)
        if match and match["is_deployed"]:
            return describe_matching_folder(reader, match), match
        deployed = self._list_versions(folder, name, with_files=True) if versions else []
        compared = [
            (list_folder_changes(reader, row), row)
            for row in deployed
            if row["is_deployed"] and (name or resembles_version(folder, row))
        ]
        changes, closest = min(compared, key=lambda pair: len(pair[0]), default=([], None))
        if match:
            item = describe_matching_folder(reader, match)
        else:
            item = describe_other_folder(reader, closest, has_changes=bool(changes))
        if item and closest and changes:
            item["comparison"] = build_comparison(closest["artifact"], changes)
            self._warn_about_ignored_files(folder, changes)
        return item, match or closest

    def _list_versions(self, folder: str, name: str, *, with_files: bool) -> list[dict[str, Any]]:
        """Return the versions that the folder may be, the most likely first."""
        if with_files not in self._responses:
            self._responses[with_files] = self._fetch(with_files=with_files)
        own_name = os.path.basename(os.path.abspath(folder))
        return sorted(
            (row for row in self._responses[with_files] if name in ("", row["artifact"])),
            key=lambda row: (not row["is_deployed"], row["artifact"] != own_name),
        )

    def _fetch(self, *, with_files: bool) -> list[dict[str, Any]]:
        try:
            response = self._client.post(self._path, {"with_files": with_files}, key=None)
        except CommandError as error:
            if error.problem.get("status") != 404:
                raise
            return []  # Gatehouse 0.6.0
        self._is_server_current = True
        return list(response["folders"])

    def _warn_about_ignored_files(self, folder: str, changes: Sequence[tuple[str, str]]) -> None:
        for change, path in changes:
            if change == "missing" and os.path.isfile(os.path.join(folder, path)):
                self._client.console.warn(
                    f"--exclude leaves out {path}, which is registered, so it counts as missing. "
                    "Use register --exclude instead."
                )
                return


def has_version_files(reader: FolderReader, version: Mapping[str, Any]) -> bool:
    """Count the files first, so that logs and uploads are not hashed for another artifact."""
    count, exclude = version["file_count"], version["exclude"]
    if count is not None and not reader.has_file_count(count, exclude):
        return False
    return bool(compute_folder_digest(reader.read(exclude).files) == version["compared_digest"])


def resembles_version(folder: str, version: Mapping[str, Any]) -> bool:
    """Return whether the folder has the artifact's name, its earlier location or most of its paths."""
    if os.path.basename(os.path.abspath(folder)) == version["artifact"]:
        return True
    present = sum(os.path.lexists(os.path.join(folder, file["path"])) for file in version["files"])
    return build_file_uri(folder) in version["uris"] or 2 * present > len(version["files"])


def list_folder_changes(reader: FolderReader, version: Mapping[str, Any]) -> list[tuple[str, str]]:
    """What cannot be read is not known to be missing."""
    if not version["files"]:
        return []
    content = reader.read(version["exclude"])
    unread = tuple(
        f"/{row.path}/".replace("//", "/") for row in content.problems if row.may_have_content
    )
    changes = compare_files(content.files, version["files"])
    return [(change, path) for change, path in changes if not f"/{path}/".startswith(unread)]


def describe_matching_folder(reader: FolderReader, version: Mapping[str, Any]) -> dict[str, Any]:
    """Another artifact can have the same digest without these exclusions."""
    return {
        "digest": version["digest"],
        "uri": build_file_uri(reader.folder),
        **({"artifact": version["artifact"]} if version["exclude"] else {}),
        **describe_folder_problems(reader.read(version["exclude"])),
    }


def describe_other_folder(
    reader: FolderReader, closest: Mapping[str, Any] | None, *, has_changes: bool
) -> dict[str, Any]:
    content = reader.read(closest["exclude"] if closest else ())
    if not (content.files or content.problems):
        return {}
    item: dict[str, Any] = {
        "uri": build_file_uri(reader.folder),
        **describe_folder_problems(content),
    }
    if has_changes or not any(entry.may_have_content for entry in content.problems):
        item["digest"] = compute_folder_digest(content.files)
    elif closest:
        item["artifact"] = closest["artifact"]
    if not closest and len(content.files) <= MAX_FOLDER_FILES:
        item["files"] = [
            describe_running_file(
                os.path.join(reader.folder, path), digest=f"sha256:{file['sha256']}"
            )
            for path, file in content.files.items()
        ]
    return item


def describe_folder_problems(content: FolderContent) -> dict[str, str]:
    if not content.problems:
        return {}
    first, more = content.problems[0], len(content.problems) - 1
    fix = "Let the job read it" if first.may_have_content else "Remove it"
    return {
        "error": f"Cannot read {make_printable(first.path, 200) or 'the folder'}: {first.problem}. "
        f"{fix}, or leave it out with --exclude.{f' Other unreadable paths: {more}.' if more else ''}"
    }


def build_comparison(artifact: str, changes: Sequence[tuple[str, str]]) -> dict[str, Any]:
    files = [
        {"change": change, "path": make_printable(path, 300)}
        for change, path in changes[:MAX_DIFFERING_FILES]
    ]
    return {"artifact": artifact, "total": len(changes), "files": files}
