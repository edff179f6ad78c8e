"""Commits and authors from the Git checkout."""

from __future__ import annotations

import os
import re
import time
from typing import TYPE_CHECKING

from integrations.cli.src.ci import detect_ci, expand_variables
from integrations.cli.src.errors import EXIT_USAGE, CommandError
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run_process

if TYPE_CHECKING:
    from collections.abc import Iterable


NO_BASE_COMMIT = "0" * 40
MAX_COMMITS = 200
"""The commit list is for reviewers, who would not read a longer one."""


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

    def list_authors(self, since: str) -> tuple[list[dict[str, str]], bool]:
        """Return the authors of all commits after ``since``, and whether the clone is too shallow."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        log_format = (
            "%x00%H%n%an <%ae>%n%cn <%ce>%n%aN <%aE>%n%cN <%cE>%n"
            "%(trailers:key=Co-authored-by,valueonly)"
        )
        revision_range = self.commit if since == NO_BASE_COMMIT else f"{since}..{self.commit}"
        log = self.git(
            "--no-replace-objects",
            "log",
            "--no-show-signature",
            f"--format={log_format}",
            revision_range,
            "--",
        )
        if log is None:
            raise CommandError(
                EXIT_USAGE, f"git log failed for {revision_range}, so the authors are unknown."
            )
        authors: dict[str, dict[str, str]] = {}
        commits = set()
        for entry in log.split("\0")[1:]:
            commit, *lines = entry.splitlines()
            commits.add(commit)
            for line in lines:
                match = re.fullmatch(r"\s*(.*?)\s*<([^<>]*)>\s*", line)
                if match and any(match.groups()):
                    name, email = match.groups()
                    authors.setdefault(
                        f"{name} {email}", {"name": name[:254], "email": email[:254]}
                    )
        return list(authors.values()), bool(commits & self._get_shallow_commits())

    def list_commits(self, since: str) -> list[dict[str, str]]:
        """Return the newest commits after ``since``, each with its subject line."""
        revision_range = self.commit if since == NO_BASE_COMMIT else f"{since}..{self.commit}"
        log = self.git(
            "log",
            "--no-show-signature",
            f"--max-count={MAX_COMMITS}",
            "--format=%H %s",
            revision_range,
            "--",
        )
        entries = (line.partition(" ") for line in (log or "").splitlines())
        return [{"id": commit, "title": title[:300]} for commit, _, title in entries if commit]

    def _get_shallow_commits(self) -> set[str]:
        """Return the commits whose parents a shallow clone left out."""
        path = self.git("rev-parse", "--git-path", "shallow")
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def get_checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.get_repository_url()}
    return source if all(source.values()) else {}
