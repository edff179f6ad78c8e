"""Commits and authors from the Git checkout."""

from __future__ import annotations

import json
import os
import re
import time
from functools import cached_property
from typing import TYPE_CHECKING, Any

from integrations.cli.src.ci import detect_ci, expand_variables, find_workspace_repository
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run_process

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


NO_BASE_COMMIT = "0" * 40
MAX_COMMITS = 500
"""The server's limit. It treats a list of this length as truncated."""
MAX_REVERTED = 20
MAX_TAG_BYTES = 75_000
MAX_CHANGED_PATHS = 3000
MAX_PATH_LENGTH = 500
_EXACT_HISTORY = ("--no-replace-objects", "--literal-pathspecs")


def parse_git_identities(lines: Iterable[str]) -> list[dict[str, str]]:
    """Return the distinct authors in lines such as ``Dana Doe <dana@example.com>``."""
    authors: dict[str, dict[str, str]] = {}
    for line in lines:
        match = re.fullmatch(r"\s*(.*?)\s*<([^<>]*)>\s*", line)
        if match and any(match.groups()):
            name, email = match.groups()
            authors.setdefault(f"{name} {email}", {"name": name[:254], "email": email[:254]})
    return list(authors.values())


def get_pull_request_title(subject: str, body: str) -> str:
    """Return the title and number in a GitHub or GitLab merge commit, whose subject names a branch."""
    title, *rest = body.strip().split("\n")
    match = re.match(r"Merge pull request (#\d+) from ", subject)
    if subject.startswith("Merge branch ") and rest:
        match = re.fullmatch(r"See merge request [^!]*(!\d+)", rest[-1])
    return f"{title.strip()} ({match[1]})" if match and title else ""


def parse_raw_diff(diff: str) -> list[str] | None:
    """Return the files in the output of ``--raw -z``; None if they exceed the server's limits."""
    fields = diff.split("\0")
    paths = [
        "".join(char if char.isprintable() else "?" for char in path)
        + ("/" if "160000" in status[1:].split()[:2] else "")  # the mode of a submodule
        for status, path in zip(fields[::2], fields[1::2])
    ]
    is_valid = all(status.startswith(":") for status in fields[::2] if status)
    is_too_long = any(len(json.dumps(path)) > MAX_PATH_LENGTH for path in paths)
    return paths if is_valid and not is_too_long and len(paths) <= MAX_CHANGED_PATHS else None


def parse_server_time(timestamp: str) -> int:
    """Return an API timestamp in seconds since the epoch."""
    from calendar import timegm

    return timegm(time.strptime(timestamp[:19], "%Y-%m-%dT%H:%M:%S"))


class Checkout:
    """The Git repository in the given or the working directory, if there is one."""

    def __init__(self, directory: str = "") -> None:
        # In a container job, another user owns the checkout (actions/checkout#1048).
        trusted = find_workspace_repository(directory)
        self._git = ["git", "-c", f"safe.directory={trusted}"] if trusted else ["git"]
        self._git += ["-C", directory] if directory else []
        self._directory = directory
        process = run_process(*self._git, "rev-parse", "--verify", "HEAD")
        self.error = ""
        if process is None:
            self.error = "git is not installed"
        elif process.returncode and self.git("rev-parse", "--git-dir"):
            self.error = "the repository has no commits"
        elif process.returncode:
            self.error = process.stderr.strip() or "not a Git repository"
        self.commit = "" if self.error else str(process.stdout).strip()

    def git(self, *arguments: str) -> str | None:
        """Run git and return its output, or None if it fails."""
        process = run_process(*self._git, *arguments)
        return (
            str(process.stdout).strip() if process is not None and not process.returncode else None
        )

    def get_repository_url(self) -> str:
        """Return the repository URL without embedded credentials."""
        ci, origin = detect_ci(), self.git("remote", "get-url", "origin") or ""
        url, commit = expand_variables(ci.repository_url) or origin, expand_variables(ci.commit)
        names = {
            tuple(re.split("[/:]", row.lower().rstrip("/").removesuffix(".git"))[-2:])
            for row in (url, origin)
        }
        if ":" in origin and len(names) > 1 and commit and not self.is_ancestor(commit, commit):
            url = origin  # the job has checked out another repository than its own
        return re.sub(r"^(\w+://)[^/@]*@", r"\1", url)[:500]

    def read_job_tag(self) -> str:
        """Return the annotated tag that the job runs for in Base64, or "". Its token may name that."""
        import subprocess
        from base64 import b64encode

        ci = detect_ci()
        for name in filter(None, map(expand_variables, (ci.commit, ci.tag))):
            command = [*self._git, "cat-file", "tag", name]
            content = subprocess.run(command, capture_output=True, check=False).stdout
            if 0 < len(content) <= MAX_TAG_BYTES:
                return b64encode(content).decode()
        return ""

    def find_fork_point(self, ref: str) -> str:
        """Return the given tag or commit, or where its branch left this history."""
        commit = self.git("rev-parse", "--verify", "--quiet", f"{ref}^{{commit}}")
        if commit is None:
            raise CommandError(
                EXIT_USAGE,
                f"Commit {ref!r} is not in this clone. Fetch the tags and the full history, or "
                "correct --since or GATEHOUSE_SINCE.",
            )
        return self.git(*_EXACT_HISTORY, "merge-base", commit, self.commit) or NO_BASE_COMMIT

    def is_ancestor(self, commit: str, descendant: str) -> bool:
        """Return whether the descendant contains the commit, or is that commit."""
        arguments = ("merge-base", "--is-ancestor", commit, descendant)
        is_hash = re.fullmatch(r"[0-9a-f]{7,64}", commit) is not None
        return is_hash and self.git(*_EXACT_HISTORY, *arguments) is not None

    def list_commit_times(self, since: str) -> dict[str, int]:
        """Return the time of every commit after ``since``. Descendants come before their ancestors."""
        lines = self._log(since, (), "--date-order", "--format=%H %ct").splitlines()
        return {commit: int(at or 0) for commit, _, at in (line.partition(" ") for line in lines)}

    def find_starting_commit(self, project_created_at: str) -> str:
        """Return the last commit from before the project existed, never HEAD; empty if there is none."""
        created = parse_server_time(project_created_at)
        log_format = "--format=%H %at %ct"
        log = self.git(
            "log", "--no-show-signature", "--first-parent", log_format, self.commit, "--"
        )
        start = ""
        # Oldest first, so that a backdated commit cannot move the start past newer ones.
        for commit, *times in map(str.split, reversed((log or "").splitlines()[1:])):
            if max(map(int, times), default=created) >= created:
                break
            start = commit
        return start

    def list_commits(self, since: str, paths: Sequence[str], *options: str) -> list[dict[str, Any]]:
        """Return the commits after ``since`` that changed the paths, if any are given, newest first."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        fields = (
            "%H %P",
            "%s",
            "%an <%ae>%n%(trailers:key=Co-authored-by,valueonly)",
            "%cn <%ce>%n%aN <%aE>%n%cN <%cE>",
            "%b",
        )
        log = self._log(since, paths, *options, f"--format=%x00{'%x00'.join(fields)}")
        parts = iter(log.split("\0")[1:])
        commits: list[dict[str, Any]] = []
        for ids, subject, written, committed, body in zip(*[parts] * len(fields)):
            commit, *parents = ids.split()
            is_checked = paths and len(parents) > 1 and len(commits) < MAX_COMMITS
            if is_checked and not self._merge_changes_paths(commit, parents, paths):
                continue
            authors = parse_git_identities(written.split("\n"))
            others = parse_git_identities(committed.split("\n"))
            commits.append(
                {
                    "id": commit,
                    "title": (get_pull_request_title(subject, body) or subject)[:300],
                    "authors": authors,
                    "committers": [person for person in others if person not in authors],
                }
            )
            if len(commits) <= MAX_COMMITS and (reverts := self._find_reverted(commit, body)):
                commits[-1]["reverts"] = reverts
        return commits

    def _find_reverted(self, commit: str, message: str) -> list[str]:
        """Return the commits that it undoes exactly. Its message only says where to look."""
        named = re.findall(r"This reverts commit ([0-9a-f]{40,64})\b", message)[:MAX_REVERTED]
        undone = self._list_changed_lines(commit, f"{commit}^") if named else []
        made = [line for row in named for line in self._list_changed_lines(f"{row}^", row)]
        if not undone or sorted(undone) != sorted(made):
            return []
        # Reverting a merge undoes the commits that it brought.
        ranges = (self.git(*_EXACT_HISTORY, "rev-list", f"{row}^..{row}", "--") for row in named)
        return " ".join(filter(None, ranges)).split()[:MAX_COMMITS]

    def _list_changed_lines(self, old: str, new: str) -> list[tuple[str, str]]:
        """Return each changed line with its file, but without its position, which later commits move."""
        options = ("-r", "--binary", "--unified=0", "--no-renames", "--ignore-submodules=none")
        diff = (
            self.git("-C", self.root, *_EXACT_HISTORY, "diff-tree", *options, old, new, "--") or ""
        )
        lines = []
        for section in f"\n{diff}".split("\ndiff --git ")[1:]:
            header, _, hunks = section.partition("\n@@")
            file, *details = header.split("\n")
            changes = hunks.split("\n")[1:] or details  # a binary file or a mode has no hunk
            lines += [
                (file, line.rstrip()) for line in changes if line and not line.startswith("@@")
            ]
        return lines

    def describe_changed_paths(self, since: str) -> dict[str, list[str]]:
        """Return ``changed_paths``, or nothing if they are unknown or exceed the server's limits."""
        options = ("-r", "-z", "--raw", "--no-renames", "--ignore-submodules=none")
        diff = self.git(
            "-C", self.root, *_EXACT_HISTORY, "diff-tree", *options, since, self.commit, "--"
        )
        paths = None if diff is None else parse_raw_diff(diff)
        return {} if paths is None else {"changed_paths": paths}

    def add_commit_paths(self, commits: Sequence[dict[str, Any]]) -> None:
        """Set ``paths`` on the newest commits. For a merge, they are the files that it edits itself."""
        by_id = {row["id"]: row for row in commits if "before_start" not in row}
        options = ("-z", "--raw", "--root", "--no-renames", "--ignore-submodules=none")
        log = (
            "log",
            "--no-walk=unsorted",
            "--no-show-signature",
            "--format=%x00%x00%H %P",
            *options,
        )
        command = ("-C", self.root, *_EXACT_HISTORY, *log)
        # Git 2.36 and later can repeat a merge of two parents.
        output = self.git(*command, "--remerge-diff", *by_id, "--") if by_id else ""
        max_parents = 1 if output is None else 2
        if output is None:
            output = self.git(*command, *by_id, "--") or ""
        remaining = MAX_CHANGED_PATHS
        for section in output.split("\0\0"):
            header, _, diff = section.lstrip("\0").partition("\0")
            commit, *parents = header.split() or [""]
            paths = parse_raw_diff(diff.lstrip("\n"))
            if commit not in by_id or paths is None or len(parents) > max_parents:
                continue
            if len(paths) <= remaining:
                by_id[commit]["paths"] = paths
                remaining -= len(paths)

    def _merge_changes_paths(
        self, merge: str, parents: Sequence[str], paths: Sequence[str]
    ) -> bool:
        """Return whether a merge does more under the paths than bring in its branches' changes.

        Discarding one side's change counts, although the result equals a parent.
        """

        def diff(*arguments: str) -> str | None:
            options = ("--raw", "--no-abbrev", "--no-renames", "--ignore-submodules=none")
            return self.git("-C", self.root, *_EXACT_HISTORY, *arguments, *options, "--", *paths)

        merged = diff("diff", parents[0], merge)
        branches = [diff("diff", f"{parents[0]}...{parent}") for parent in parents[1:]]
        expected = {line for branch in branches for line in (branch or "").splitlines()}
        if merged is not None and None not in branches and set(merged.splitlines()) == expected:
            return False
        # Both sides changed a file. Git 2.36 and later can repeat a merge of two parents.
        repeated = (
            "show",
            "--remerge-diff",
            "--full-history",
            "--no-show-signature",
            "--format=",
            merge,
        )
        return bool(parents[2:]) or diff(*repeated) != ""

    @cached_property
    def root(self) -> str:
        """The top directory of the working tree."""
        return self.git("rev-parse", "--show-toplevel") or "."

    def is_truncated(self, since: str) -> bool:
        """Return whether a shallow clone lacks some of the commits after ``since``."""
        shallow = self._get_shallow_commits()
        return bool(shallow and shallow & set(self._log(since, (), "--format=%H").split()))

    def find_missing_paths(self, paths: Sequence[str]) -> list[str]:
        """Return the paths that do not exist in this commit."""
        return [path for path in paths if not self.get_tree_entry(self.commit, path)]

    def get_tree_entry(self, commit: str, path: str) -> str:
        """Return a line that identifies a path's content in a commit; empty if it does not exist."""
        return self.git(*_EXACT_HISTORY, "ls-tree", "--full-tree", commit, "--", path) or ""

    def _log(self, since: str, paths: Sequence[str], *options: str) -> str:
        revision_range = self.commit if since == NO_BASE_COMMIT else f"{since}..{self.commit}"
        root = ("-C", self.root) if paths else ()
        # By default, Git skips a merged branch whose changes to the paths also came from elsewhere.
        limits = ("--full-history", "--no-follow") if paths else ()
        arguments = ("--no-show-signature", *limits, *options, revision_range, "--", *paths)
        log = self.git(*root, *_EXACT_HISTORY, "log", *arguments)
        if log is None:
            raise CommandError(
                EXIT_USAGE, f"git log failed for {revision_range}, so the authors are unknown."
            )
        return log

    def _get_shallow_commits(self) -> set[str]:
        """Return the commits whose parents a shallow clone left out."""
        path = self.git("rev-parse", "--git-path", "shallow")
        path = path and os.path.join(self._directory, path)
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def get_checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.get_repository_url()}
    return source if all(source.values()) else {}
