"""Read and write a remote repository through a temporary bare clone.

Nothing is checked out, so the repository's attributes, hooks and symbolic links have no effect.
"""

import os
import re
import resource
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Final

from common.http.guard import OutboundHostUnavailable, OutboundRequestBlocked
from deployments.executors.gitops.remote import Remote
from deployments.executors.port import PermanentError, TransientError

TIMEOUT_SECONDS: Final = 60
MAX_PACK_BYTES: Final = 256 * 1024**2
MAX_TREE_BYTES: Final = 64 * 1024**2
MAX_FILE_BYTES: Final = 4 * 1024**2
HISTORY_DEPTH: Final = 1000
"""How many commits are searched for an earlier push."""
MIN_VERSION: Final = (2, 37)
"""Older versions ignore ``http.curloptResolve``, and would resolve the host again."""

_CONFIG: Final = {
    "protocol.allow": "never",
    "fetch.unpackLimit": "1",  # keep one pack file, to which the size limit applies
    "gc.auto": "0",
    "maintenance.auto": "false",
}
_ENVIRONMENT: Final = {
    "GIT_CONFIG_NOSYSTEM": "1",
    "GIT_CONFIG_GLOBAL": os.devnull,
    "GIT_TERMINAL_PROMPT": "0",
    "GIT_AUTHOR_NAME": "Gatehouse",
    "GIT_COMMITTER_NAME": "Gatehouse",
    "GIT_LITERAL_PATHSPECS": "1",
    "LC_ALL": "C",
}
_PERMANENT_ERRORS: Final = {
    r"could not read Username|Authentication failed|error: 40[13]": (
        "denied access. Check that the target's token is valid and can read and write the repository. "
        "Without a token, the project needs the GitHub App's grant there."
    ),
    r"error: 30\d": "redirects to another URL. Enter the current clone URL, including .git.",
    r"repository '.*' not found|not appear to be a git|is this a git repository": (
        "was not found. Check the URL, and that the target's token can read the repository."
    ),
    r"couldn't find remote ref": "has no such branch. Check the target's branch.",
    r"not our ref|unadvertised object": "no longer has a commit that this change depends on.",
    r"dumb http transport": "does not support Git's smart HTTP protocol.",
}


class PushRejected(PermanentError):
    """The server did not update the branch."""


@dataclass(frozen=True)
class Tree:
    """The files of a commit. ``skipped`` has its symbolic links, submodules and oversized files."""

    files: Mapping[str, bytes]
    skipped: frozenset[str] = frozenset()
    links: Mapping[str, str] = field(default_factory=dict)
    """The target of each symbolic link."""


@contextmanager
def open_clone(remote: Remote, heartbeat: Callable[[], None] = lambda: None) -> Iterator[Clone]:
    """Yield an empty clone. ``heartbeat`` is called every second while a command runs."""
    with tempfile.TemporaryDirectory(prefix="gatehouse-git-") as directory:
        yield Clone(remote, Path(directory), heartbeat)


@cache
def require_git() -> None:
    """Raise ``PermanentError`` unless a supported version of Git is installed."""
    try:
        output = subprocess.check_output(["git", "version"], text=True)  # noqa: S607 -- from PATH
    except OSError, subprocess.CalledProcessError:
        output = ""
    if tuple(map(int, re.findall(r"\d+", output)[:2])) < MIN_VERSION:
        raise PermanentError(
            "The GitOps executor needs Git 2.37 or later. Install it on the workers."
        )


class Clone:
    """A temporary clone. Its methods raise ``PermanentError`` or ``TransientError``."""

    def __init__(self, remote: Remote, directory: Path, heartbeat: Callable[[], None]) -> None:
        self._remote = remote
        self._directory = directory
        self.heartbeat = heartbeat
        self._depth = 1

    def get_tip(self, branch: str) -> str:
        """Return the remote branch's commit without downloading it; empty if there is no such branch."""
        ref = f"refs/heads/{branch}"
        lines = self._call_remote("ls-remote", self._remote.url, ref).splitlines()
        return next((line.split()[0] for line in lines if line.endswith(f"\t{ref}")), "")

    def fetch(self, branch: str, *, history: bool = False) -> str:
        """Download the branch's latest commit, or its recent history, and return that commit."""
        return self._fetch(f"refs/heads/{branch}", history=history)

    def fetch_commit(self, commit: str, *, history: bool = False) -> str:
        """Download a commit by its full ID, unless it is already here, and return it."""
        return (not history and self.resolve(commit)) or self._fetch(commit, history=history)

    def fetch_roots(self, branch: str) -> list[str]:
        """Return the branch's commits without parents. Downloads no files if the server can omit them."""
        options = ("--quiet", "--no-tags", "--filter=tree:0")
        self._call_remote("fetch", *options, self._remote.url, f"+refs/heads/{branch}:refs/fetched")
        return self._check("rev-list", "--max-parents=0", "refs/fetched").text.split()

    def _fetch(self, source: str, *, history: bool) -> str:
        if history:  # from now on, because a shallower fetch would cut the history again
            self._depth = HISTORY_DEPTH
        options = ("--quiet", "--no-tags", f"--depth={self._depth}")
        self._call_remote("fetch", *options, self._remote.url, f"+{source}:refs/fetched")
        return self.resolve("refs/fetched")

    def find_last_change(self, commit: str, path: str) -> str:
        """Return the latest commit in the downloaded history that changed the path."""
        return self._check("rev-list", "-1", commit, "--", path).text

    def push(self, commit: str, branch: str, *, force: bool = False) -> None:
        """Move the branch to the commit. Without ``force``, only if that drops no other commit."""
        refspec = f"{'+' if force else ''}{commit}:refs/heads/{branch}"
        self._call_remote("push", "--porcelain", self._remote.url, refspec)

    def delete_branch(self, branch: str) -> None:
        """Delete a remote branch, if the server allows it."""
        with suppress(PermanentError, TransientError):
            self.push("", branch)

    def resolve(self, revision: str) -> str:
        """Return the full ID of a downloaded commit, or an empty string."""
        name = f"{revision}^{{commit}}"
        return self._run("rev-parse", "--verify", "--quiet", "--end-of-options", name).text

    def merge_base(self, first: str, second: str) -> str:
        """Return the latest common ancestor in the downloaded history, or an empty string."""
        return self._run("merge-base", "--end-of-options", first, second).text

    def contains(self, descendant: str, commit: str) -> bool:
        return bool(commit) and self.merge_base(descendant, commit) == commit

    def have_same_files(self, first: str, second: str) -> bool:
        return self._run("diff-tree", "--quiet", "-r", first, second).status == 0

    def read_tree(self, commit: str) -> Tree:
        """Return the files of a downloaded commit."""
        blobs, skipped = {}, set()
        for path, (mode, blob, size) in self._list_tree(commit).items():
            if mode.startswith(("100", "120")) and int(size) <= MAX_FILE_BYTES:
                blobs[path] = (blob, int(size))
            if path not in blobs or mode.startswith("120"):
                skipped.add(path)
        if sum(size for _, size in blobs.values()) > MAX_TREE_BYTES:
            raise PermanentError(
                f"The repository has more than {MAX_TREE_BYTES // 1024**2} MiB of files. Keep the "
                "manifests in a repository of their own."
            )
        names = "".join(f"{blob}\n" for blob, _ in blobs.values())
        output = self._check("cat-file", "--batch", stdin=names.encode()).output
        files, end = {}, -1
        for path, (_, length) in blobs.items():  # each is a header line, the content and a newline
            start = output.index(b"\n", end + 1) + 1
            end = start + length
            files[path] = output[start:end]
        links = {path: os.fsdecode(files.pop(path)) for path in skipped & files.keys()}
        return Tree(files, frozenset(skipped), links)

    def commit(self, parent: str, files: Mapping[str, bytes], message: str, email: str = "") -> str:
        """Create a local commit that replaces existing files, and return its ID."""
        entries = self._list_tree(parent)
        self._check("read-tree", parent)
        for path, content in files.items():
            blob = self._check("hash-object", "-w", "--stdin", stdin=content).text
            self._check("update-index", "--cacheinfo", f"{entries[path][0]},{blob},{path}")
        tree = self._check("write-tree").text
        config = {"user.email": email or "gatehouse@localhost"}
        return self._check(
            "commit-tree", tree, "-p", parent, stdin=message.encode(), config=config
        ).text

    def _list_tree(self, commit: str) -> dict[str, tuple[str, str, str]]:
        entries = {}
        for line in self._check("ls-tree", "-r", "-z", "-l", commit).output.split(b"\0")[:-1]:
            details, _, path = os.fsdecode(line).partition("\t")
            mode, _, blob, size = details.split()
            entries[path] = (mode, blob, size)
        return entries

    def _call_remote(self, *arguments: str) -> str:
        try:
            config = self._remote.get_config()
        except OutboundHostUnavailable as error:
            raise TransientError(error.message) from error
        except OutboundRequestBlocked as error:
            raise PermanentError(error.message) from error
        result = self._run(*arguments, config=config)
        if result.status == 0:
            return result.text
        if rejection := re.search(r"^!\t.*\t(.*)", result.text, re.MULTILINE):
            notes = re.findall(r"^remote: *(\S.*?) *$", result.errors, re.MULTILINE)
            raise PushRejected(" ".join([*notes, rejection[1]])[:500])
        if any(pack.stat().st_size >= MAX_PACK_BYTES for pack in self._directory.glob("*/pack/*")):
            raise PermanentError(f"The repository is larger than {MAX_PACK_BYTES // 1024**2} MiB.")
        for pattern, problem in _PERMANENT_ERRORS.items():
            if re.search(pattern, result.errors):
                raise PermanentError(f"The repository {self._remote.url} {problem}")
        raise TransientError(f"git {arguments[0]} failed: {result.errors[-500:]}")

    def _check(
        self, *arguments: str, stdin: bytes = b"", config: Mapping[str, str] | None = None
    ) -> _Result:
        result = self._run(*arguments, stdin=stdin, config=config)
        if result.status:
            raise PermanentError(f"git {arguments[0]} failed: {result.errors[-500:]}")
        return result

    def _run(
        self, *arguments: str, stdin: bytes = b"", config: Mapping[str, str] | None = None
    ) -> _Result:
        require_git()
        if arguments[0] != "init" and not (self._directory / "HEAD").exists():
            self._check("init", "--quiet", "--bare", "--template=")
        # The configuration has secrets, so it goes in the environment and not on the command line.
        options = {**_CONFIG, **(config or {})}
        environment = {
            **_ENVIRONMENT,
            "PATH": os.environ.get("PATH", os.defpath),
            "HOME": str(self._directory),
            "GIT_DIR": str(self._directory),
            "GIT_CONFIG_COUNT": str(len(options)),
        }
        for number, (key, value) in enumerate(options.items()):
            environment |= {f"GIT_CONFIG_KEY_{number}": key, f"GIT_CONFIG_VALUE_{number}": value}
        return _run_git(arguments, environment, stdin, self.heartbeat)


@dataclass(frozen=True)
class _Result:
    status: int
    output: bytes
    errors: str

    @property
    def text(self) -> str:
        return self.output.decode("utf-8", "replace").strip()


def _run_git(
    arguments: tuple[str, ...],
    environment: Mapping[str, str],
    stdin: bytes,
    heartbeat: Callable[[], None],
) -> _Result:
    """Run Git with a time limit. Its output goes to files, so the size limit covers that too."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    with (
        tempfile.TemporaryFile() as source,
        tempfile.TemporaryFile() as output,
        tempfile.TemporaryFile() as errors,
    ):
        source.write(stdin)
        source.seek(0)
        process = subprocess.Popen(  # noqa: S603 -- validated arguments, no shell
            ["git", *arguments],  # noqa: S607 -- from PATH
            stdin=source,
            stdout=output,
            stderr=errors,
            env=environment,
            cwd=environment["HOME"],
            start_new_session=True,
        )
        try:
            with suppress(AttributeError, ProcessLookupError):  # not Linux, or already finished
                resource.prlimit(process.pid, resource.RLIMIT_FSIZE, (MAX_PACK_BYTES,) * 2)
            while not _has_finished(process):
                if time.monotonic() > deadline:
                    raise TransientError(
                        f"git {arguments[0]} did not finish within {TIMEOUT_SECONDS} seconds."
                    )
                heartbeat()
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        output.seek(0)
        errors.seek(0)
        message = errors.read(64 * 1024).decode("utf-8", "replace").strip()
        return _Result(process.returncode, output.read(), message)


def _has_finished(process: subprocess.Popen[bytes]) -> bool:
    with suppress(subprocess.TimeoutExpired):
        process.wait(timeout=1)
    return process.returncode is not None
