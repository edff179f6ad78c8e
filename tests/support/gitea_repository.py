"""A repository on a real Gitea in which users commit, review and merge. Imports no Django code."""

import base64
import os
import subprocess
from itertools import count
from pathlib import Path

from tests.support.gitea import Gitea
from tests.support.wait import wait_for


class GiteaRepository:
    """The private repository acme/NAME. Users are given by name, and commits are returned as hashes."""

    def __init__(self, gitea: Gitea, name: str, files=None) -> None:
        self.gitea, self.name, self.api = gitea, name, f"/repos/acme/{name}"
        self.url = gitea.create_repository(name, files or {"README": name}).removesuffix(".git")
        self.users, self._numbers = {"acme": gitea}, count(1)

    def add_user(self, name: str, permission="write", account: Gitea | None = None) -> Gitea:
        """Add a collaborator. Without an account, create one with the address NAME@example.com."""
        self.users[name] = account or self.gitea.create_user(name)
        self.gitea.call("PUT", f"{self.api}/collaborators/{name}", permission=permission)
        return self.users[name]

    def get_head(self, branch="main") -> str:
        return self.gitea.call("GET", f"{self.api}/branches/{branch}")["commit"]["id"]

    def get_pull_request(self, number: int) -> dict:
        return self.gitea.call("GET", f"{self.api}/pulls/{number}")

    def commit(
        self, user: str, message="Change", *, branch="main", directory="src", **fields
    ) -> str:
        """Add a file. On main, this is a direct push. ``author={"name", "email"}`` names another author."""
        path = f"{directory}/{next(self._numbers)}.txt"
        fields |= {"content": base64.b64encode(path.encode()).decode(), "message": message}
        result = self.users[user].call(
            "POST", f"{self.api}/contents/{path}", branch=branch, **fields
        )
        return result["commit"]["sha"]

    def open_pull_request(
        self, user: str, title="Change", *, base="main", body="", **commit
    ) -> int:
        """Open a pull request with one commit, and return its number."""
        branch = f"change-{next(self._numbers)}"
        self.commit(user, **{"message": title} | commit, branch=base, new_branch=branch)
        fields = {"title": title, "body": body, "base": base, "head": branch}
        return self.users[user].call("POST", f"{self.api}/pulls", **fields)["number"]

    def push(self, user: str, number: int, message="Follow up", **commit) -> str:
        """Add a commit to a pull request."""
        self.commit(user, message, branch=self.get_pull_request(number)["head"]["ref"], **commit)
        return self.wait_for_push(number)

    def wait_for_push(self, number: int) -> str:
        """Gitea updates a pull request in the background."""
        head = self.get_head(self.get_pull_request(number)["head"]["ref"])
        path = f"{self.api}/issues/{number}/timeline"
        wait_for(lambda: head in self.gitea.request("GET", path).text, every=0.1)
        return head

    def update_branch(self, user: str, number: int, style="merge") -> str:
        """Select "Update branch". The other style is rebase."""
        self.users[user].call("POST", f"{self.api}/pulls/{number}/update?style={style}")
        return self.wait_for_push(number)

    def wait_for_log(self, commit: str) -> str:
        """Gitea logs a push in the background."""
        path = f"{self.api}/activities/feeds"
        wait_for(lambda: commit in self.gitea.request("GET", path).text, every=0.1)
        return commit

    def review(self, user: str, number: int, event="APPROVED") -> int:
        """Return the review's ID. The other events are REQUEST_CHANGES and COMMENT."""
        path = f"{self.api}/pulls/{number}/reviews"
        return self.users[user].call("POST", path, event=event, body="Reviewed.")["id"]

    def dismiss(self, number: int, review: int) -> None:
        path = f"{self.api}/pulls/{number}/reviews/{review}/dismissals"
        self.gitea.call("POST", path, message="Dismissed.")

    def merge(self, user: str, number: int, style="squash", **fields) -> str:
        """The other styles are merge, rebase, rebase-merge, fast-forward-only and manually-merged."""
        if style in {"merge", "fast-forward-only"}:
            # Background work during the merge may leave the pull request empty (Gitea issue 10766).
            self.gitea.run("manager", "flush-queues")
        response = self.users[user].merge(self.name, number, style, **fields)
        assert response.is_success, response.text
        return self.get_pull_request(number)["merge_commit_sha"]

    def merge_reviewed(
        self, author: str, reviewer: str, title="Change", style="squash", **commit
    ) -> str:
        """Open, approve and merge a pull request."""
        number = self.open_pull_request(author, title, **commit)
        self.review(reviewer, number)
        return self.merge(author, number, style)

    def git(self, directory: Path, *arguments: str, user="acme") -> str:
        """Run Git as the user, for example ``git(path, "clone", repository.url, ".")``."""
        options = [f"user.name={user}", f"user.email={user}@example.com"]
        options.append(f"http.extraHeader=Authorization: token {self.users[user].token}")
        command = ["git", *(part for option in options for part in ("-c", option)), *arguments]
        environment = {"PATH": os.environ["PATH"], "HOME": str(directory)}
        return subprocess.check_output(command, cwd=directory, env=environment, text=True).strip()
