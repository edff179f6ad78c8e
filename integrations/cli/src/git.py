"""Commits and authors from the Git checkout."""

from __future__ import annotations

import os
import re
import time
from typing import TYPE_CHECKING, Any

from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run_process

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


NO_BASE_COMMIT = "0" * 40
MAX_COMMITS = 200
"""The commit list is for reviewers, who would not read a longer one."""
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


class Checkout:
    """The Git repository in the working directory, if there is one."""

    def __init__(self) -> None:
        process = run_process("git", "rev-parse", "--verify", "HEAD")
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
        process = run_process("git", *arguments)
        return (
            str(process.stdout).strip() if process is not None and not process.returncode else None
        )

    def get_repository_url(self) -> str:
        """Return the repository URL without embedded credentials."""
        url = (
            expand_variables(detect_ci().repository_url)
            or self.git("remote", "get-url", "origin")
            or ""
        )
        return re.sub(r"^(\w+://)[^/@]*@", r"\1", url)[:500]

    def find_base_commit(self, ref: str, registered: Iterable[str]) -> str:
        """Return the previous release's commit: the given ref, or the last registered ancestor."""
        if ref:
            commit = self.git("rev-parse", "--verify", "--quiet", f"{ref}^{{commit}}")
            if commit is None:
                raise CommandError(
                    EXIT_USAGE,
                    f"Commit {ref!r} is not in this clone. Fetch the tags and the full history.",
                )
            return commit
        for commit in registered:
            if commit == self.commit or not re.fullmatch(r"[0-9a-f]{7,64}", commit):
                continue
            if self.git("merge-base", "--is-ancestor", commit, self.commit) is not None:
                return commit
        return NO_BASE_COMMIT

    def find_starting_commit(self, project_created_at: str) -> str:
        """Return the last commit from before the project existed, never HEAD; empty if there is none."""
        from calendar import timegm

        created = timegm(time.strptime(project_created_at[:19], "%Y-%m-%dT%H:%M:%S"))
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

    def list_authors(self, since: str, paths: Sequence[str]) -> list[dict[str, str]]:
        """Return the authors of the commits after ``since`` that changed the paths, if any are given."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        log_format = (
            "%x00%H%n%an <%ae>%n%cn <%ce>%n%aN <%aE>%n%cN <%cE>%n"
            "%(trailers:key=Co-authored-by,valueonly)"
        )
        entries = self._log(since, paths, f"--format={log_format}").split("\0")[1:]
        return parse_git_identities(line for entry in entries for line in entry.splitlines()[1:])

    def list_commits(self, since: str, paths: Sequence[str]) -> list[dict[str, Any]]:
        """Return the newest of the same commits, each with its subject line, author and co-authors."""
        log_format = "%x00%H %s%n%an <%ae>%n%(trailers:key=Co-authored-by,valueonly)%x00%b"
        log = self._log(since, paths, f"--max-count={MAX_COMMITS}", f"--format={log_format}")
        commits = []
        parts = log.split("\0")
        for entry, body in zip(parts[1::2], parts[2::2]):
            subject, *lines = entry.split("\n")
            commit, _, title = subject.partition(" ")
            title = get_pull_request_title(title, body) or title
            authors = parse_git_identities(lines)
            commits.append({"id": commit, "title": title[:300], "authors": authors})
        return commits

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
        root = ("-C", self.git("rev-parse", "--show-toplevel") or ".") if paths else ()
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
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def get_checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.get_repository_url()}
    return source if all(source.values()) else {}
