"""Comparing the files of a deployment job with those of the release."""

from __future__ import annotations

import argparse
import os
from typing import TYPE_CHECKING, Any

from integrations.cli.src.api_client import ApiClient
from integrations.cli.src.descriptions import describe_file
from integrations.cli.src.downloads import download_file
from integrations.cli.src.errors import EXIT_FAILURE, CommandError
from integrations.cli.src.files import expand_file_patterns
from integrations.cli.src.output import Console

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping


MAX_SEARCH_DEPTH = 4
MAX_SEARCH_ENTRIES = 20_000
_UNSEARCHED_FOLDERS = ("node_modules", "venv", "vendor", "__pycache__")


class UnverifiedFileError(CommandError):
    """A file cannot be shown to be in the release. This is neither retried nor an outage."""

    def __init__(self, message: str) -> None:
        super().__init__(
            EXIT_FAILURE, f"{message} Nothing was deployed.", {"code": "file_not_verified"}
        )


class ReleaseFiles:
    """Implements ``--verify`` and ``--fetch``, and the warning for files that neither covers."""

    def __init__(
        self, release: Mapping[str, Any], args: argparse.Namespace, console: Console
    ) -> None:
        self.version = release["version"]
        self.items = [item for item in release["items"] if item["kind"] != "image"]
        self.args = args
        self.console = console
        self._digests: dict[tuple[object, ...], str] = {}
        self._verified: set[str] = set()
        self._warned: set[str] = set()

    def prepare(self) -> None:
        """Download the files if requested, and verify them."""
        if folder := next(filter(os.path.isdir, self.args.verify), None):
            raise UnverifiedFileError(
                f"{folder} is a folder, and --verify compares only files. Name the files, or leave "
                "out --verify and check the deployed folder with gatehouse snapshot."
            )
        for pattern in self.args.verify if self.args.fetch else ():
            try:
                for path, item in self._match_items(pattern).items():
                    if not os.path.isfile(path) or self._hash(path) != item["digest"]:
                        self._fetch(item, path)
            except (OSError, ValueError) as error:
                raise UnverifiedFileError(f"Cannot fetch {pattern}: {error}.") from error
        for path, digest in self.verify().items():
            self.console.info(f"Verified {path}: {digest[:19]}… is in release {self.version}.")

    def verify(self) -> dict[str, str]:
        """Return the digests by path, provided that all are in the release."""
        try:
            paths = expand_file_patterns(self.args.verify, "Download it first, or add --fetch.")
            digests = {path: self._hash(path) for path in paths}
        except (CommandError, OSError) as error:
            raise UnverifiedFileError(f"{str(error).rstrip('.')}.") from error
        for path, digest in digests.items():
            named = [item for item in self.items if os.path.basename(path) in list_file_names(item)]
            if all(item["digest"] != digest for item in named or self.items):
                expected = f", which has {named[0]['digest'][:19]}…" if named else ""
                advice = (
                    "Remove it" if self.args.fetch else "Use --fetch to get the registered file"
                )
                raise UnverifiedFileError(
                    f"{path} ({digest[:19]}…) is not in release {self.version}{expected}. {advice}."
                )
        self._verified = set(digests.values())
        return digests

    def describe(self) -> dict[str, Any]:
        """Return the verified digests and the differing files, for the job's claim."""
        return {"verified": sorted(self._verified), "differing": self._find_differing()}

    def _find_differing(self) -> dict[str, str]:
        """Warn about local files that only have the name of an item. Return their digests by artifact."""
        by_name = {
            name: item
            for item in self.items
            for name in list_file_names(item)
            if item["digest"] not in self._verified
            and (item["kind"] in ("package", "file") or "." in name)
        }
        known, differing = {item["digest"] for item in self.items}, {}
        for path in map(
            os.path.normpath, (*self.args.program, *iter_nearby_paths()) if by_name else ()
        ):
            item = by_name.get(os.path.basename(path))
            try:
                if not item or not os.path.isfile(path) or (digest := self._hash(path)) in known:
                    continue
            except OSError:  # the command cannot read it either
                continue
            differing[item["artifact"]] = digest
            if path not in self._warned:
                self._warned.add(path)
                self.console.warn(
                    f"{path} ({digest[:19]}…) differs from the file in release {self.version} "
                    f"({item['digest'][:19]}…). To deploy the registered file, add --fetch --verify {path}."
                )
        return differing

    def _match_items(self, pattern: str) -> dict[str, Any]:
        """Return the items that belong at the path or pattern, by destination."""
        from fnmatch import fnmatchcase
        from glob import has_magic

        folder, wanted = os.path.split(pattern)
        if has_magic(folder) and not os.path.isdir(folder):
            raise UnverifiedFileError(
                f"Cannot fetch {pattern}: only the file name can be a pattern."
            )
        matches: dict[str, Any] = {}
        for item in self.items:
            names = [n for n in list_file_names(item) if n == wanted or fnmatchcase(n, wanted)]
            if names and matches.setdefault(os.path.join(folder, names[0]), item) is not item:
                raise UnverifiedFileError(
                    f"Several files in release {self.version} are named {names[0]}. Use an "
                    f"artifact's name instead, such as {os.path.join(folder, item['artifact'])}."
                )
        if matches:
            return matches
        files = ", ".join(list_file_names(item)[0] for item in self.items) or "none"
        raise UnverifiedFileError(
            f"No file in release {self.version} matches {pattern}. Its files: {files}."
        )

    def _fetch(self, item: Mapping[str, Any], path: str) -> None:
        """Replace the path only with a complete download that has the right digest."""
        from tempfile import TemporaryDirectory

        name = f"{item['artifact']} {item['version']}"
        if not item["uri"]:
            raise UnverifiedFileError(
                f"Cannot fetch {name}, because it has no URI. Put the file at {path}, and register "
                "builds with --upload or --uri."
            )
        folder = os.path.dirname(os.path.abspath(path))
        os.makedirs(folder, exist_ok=True)
        with TemporaryDirectory(prefix=".gatehouse-", dir=folder) as temporary:
            download = os.path.join(temporary, "download")
            download_file(item["uri"], download)
            if (digest := self._hash(download)) != item["digest"]:
                raise UnverifiedFileError(
                    f"The file at the URI of {name} is {digest[:19]}…, but {item['digest'][:19]}… "
                    "was registered. Restore the stored file."
                )
            os.replace(download, path)
        self.console.info(f"Downloaded {name} to {path}.")

    def _hash(self, path: str) -> str:
        """Return the file's digest. It is read again only after a change."""
        stat = os.stat(path)
        key = (path, stat.st_ino, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns)
        if key not in self._digests or os.name != "posix":  # on Windows, ctime is the creation time
            self._digests[key] = describe_file(path)["digest"]
        return self._digests[key]


def prepare_release_files(
    client: ApiClient, release_id: int, args: argparse.Namespace
) -> ReleaseFiles:
    """Fetch and verify the files. A release of only models is deployed with the files that run."""
    release = client.get(f"releases/{release_id}/")
    if args.fetch and all(item["kind"] in ("model", "prompt") for item in release["items"]):
        running = client.get(f"{client.project_path}environments/{args.environment}/")["should_run"]
        release["items"] += [
            client.get(f"artifact-versions/{row['artifact_version']}/")
            for row in running
            if row["kind"] in ("file", "package")
        ]
    files = ReleaseFiles(release, args, client.console)
    files.prepare()
    return files


def list_file_names(item: Mapping[str, Any]) -> list[str]:
    """Return the names that an item's file may have, the most specific first."""
    from urllib.parse import unquote

    names = (item.get("file_name"), item["artifact"], unquote(item["uri"].partition("?")[0]))
    return [os.path.basename(name) for name in names if name]


def iter_nearby_paths() -> Iterator[str]:
    """Yield a limited number of paths under the working directory, the nearest first."""
    from contextlib import suppress
    from itertools import islice

    folders, remaining = [(".", 0)], MAX_SEARCH_ENTRIES
    while folders and remaining:
        folder, depth = folders.pop(0)
        with suppress(OSError), os.scandir(folder) as entries:
            for entry in islice(entries, remaining):
                remaining -= 1
                is_searched = entry.name[0] != "." and entry.name not in _UNSEARCHED_FOLDERS
                if not entry.is_dir():
                    yield entry.path
                elif is_searched and depth < MAX_SEARCH_DEPTH:
                    folders.append((entry.path, depth + 1))
