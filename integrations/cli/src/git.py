"""Commits and authors from the Git checkout."""

from __future__ import annotations

import os
import re
import time
from typing import TYPE_CHECKING

from integrations.cli.src.ci import filled, this_ci
from integrations.cli.src.errors import WRONG_USE, Stop
from integrations.cli.src.files import read_text
from integrations.cli.src.process import run

if TYPE_CHECKING:
    from collections.abc import Iterable


FROM_THE_BEGINNING = "0" * 40
MOST_COMMITS = 200
"""People read them; more would be skipped."""


class Checkout:
    """The Git repository that this is run in, if it is in one."""

    def __init__(self) -> None:
        found = run("git", "rev-parse", "--verify", "HEAD")
        self.why_not = ""
        if found is None:
            self.why_not = "there is no git on this machine"
        elif found.returncode and self.git("rev-parse", "--git-dir"):
            self.why_not = "this repository has no commit yet"
        elif found.returncode:
            self.why_not = found.stderr.strip() or "this is no Git repository"
        self.commit = "" if self.why_not else str(found.stdout).strip()

    def git(self, *words: str) -> str | None:
        """Return what git prints; None when it refuses."""
        done = run("git", *words)
        return str(done.stdout).strip() if done is not None and not done.returncode else None

    def home(self) -> str:
        """Return where the repository lies; never with the password that a CI put there."""
        url = filled(this_ci().home) or self.git("remote", "get-url", "origin") or ""
        return re.sub(r"^(\w+://)[^/@]*@", r"\1", url)[:500]

    def since(self, named: str, registered: Iterable[str]) -> str:
        """Return the commit of the last release: the one that is named, else the last one registered."""
        if named:
            commit = self.git("rev-parse", "--verify", "--quiet", f"{named}^{{commit}}")
            if commit is None:
                raise Stop(
                    WRONG_USE,
                    f"This clone has no commit {named!r}. Fetch the tags and the whole history.",
                )
            return commit
        for commit in registered:
            if commit == self.commit or not re.fullmatch(r"[0-9a-f]{7,64}", commit):
                continue
            if self.git("merge-base", "--is-ancestor", commit, self.commit) is not None:
                return commit
        return FROM_THE_BEGINNING

    def starting_commit(self, project_created_at: str) -> str:
        """Return the last commit from before the project existed, never HEAD; empty if there is none."""
        from calendar import timegm

        created = timegm(time.strptime(project_created_at[:19], "%Y-%m-%dT%H:%M:%S"))
        form = "--format=%H %at %ct"
        log = self.git("log", "--no-show-signature", "--first-parent", form, self.commit, "--")
        start = ""
        # Oldest first, so that a backdated commit cannot move the start past newer ones.
        for commit, *times in map(str.split, reversed((log or "").splitlines()[1:])):
            if max(map(int, times), default=created) >= created:
                break
            start = commit
        return start

    def authors(self, since: str) -> tuple[list[dict[str, str]], bool]:
        """Return everybody whom a commit after that one names, and whether the clone hides some."""
        # Lower-case placeholders ignore .mailmap, which may add an identity but must not hide one.
        form = (
            "%x00%H%n%an <%ae>%n%cn <%ce>%n%aN <%aE>%n%cN <%cE>%n"
            "%(trailers:key=Co-authored-by,valueonly)"
        )
        span = self.commit if since == FROM_THE_BEGINNING else f"{since}..{self.commit}"
        log = self.git(
            "--no-replace-objects", "log", "--no-show-signature", f"--format={form}", span, "--"
        )
        if log is None:
            raise Stop(WRONG_USE, f"git could not tell who wrote {span}.")
        people: dict[str, dict[str, str]] = {}
        commits = set()
        for each in log.split("\0")[1:]:
            commit, *lines = each.splitlines()
            commits.add(commit)
            for line in lines:
                found = re.fullmatch(r"\s*(.*?)\s*<([^<>]*)>\s*", line)
                if found and any(found.groups()):
                    name, email = found.groups()
                    people.setdefault(f"{name} {email}", {"name": name[:254], "email": email[:254]})
        return list(people.values()), bool(commits & self._cut_off())

    def commits(self, since: str) -> list[dict[str, str]]:
        """Return the newest commits after that one, each with the first line of its message."""
        span = self.commit if since == FROM_THE_BEGINNING else f"{since}..{self.commit}"
        log = self.git(
            "log",
            "--no-show-signature",
            f"--max-count={MOST_COMMITS}",
            "--format=%H %s",
            span,
            "--",
        )
        listed = (line.partition(" ") for line in (log or "").splitlines())
        return [{"id": commit, "title": title[:300]} for commit, _, title in listed if commit]

    def _cut_off(self) -> set[str]:
        """Return the commits whose parents a shallow clone left out."""
        path = self.git("rev-parse", "--git-path", "shallow")
        return set(read_text(path).split()) if path and os.path.isfile(path) else set()


def checked_out_commit() -> dict[str, str]:
    """Return the commit and its repository, or nothing unless both are known."""
    checkout = Checkout()
    source = {"commit": checkout.commit, "repository": checkout.home()}
    return source if all(source.values()) else {}
