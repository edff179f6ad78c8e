"""A project whose change request leads from one commit to another, and forges that know both.

What they answer has the members that are read, with the names and kinds of docs.github.com ("Compare two
commits", "List pull requests", "Get an issue"), docs.gitlab.com ("Repositories API", "Merge requests API",
"Issues API") and Gitea's own ``/api/swagger``.
"""

import pytest

from tests.integrations.ci_gates.conftest import forge, secrets, world

__all__ = ["forge", "secrets", "world"]

BASE, HEAD, LOST = "a" * 40, "b" * 40, "c" * 40
AT = "2026-12-01T10:00:00Z"
TITLE = "Refund twice (#12)"
HOMES = {
    "github": "/api/v3/repos/acme/api",
    "gitlab": "/api/v4/projects/acme%2Fapi",
    "gitea": "/api/v1/repos/acme/api",
}


class Told:
    """One kind of forge on loopback, and what it has."""

    def __init__(self, kind, forge):
        self.kind, self.forge, self.home = kind, forge, HOMES[kind]
        self.address = f"{forge.url}/acme/api"
        self.has("", {"name": "api"})
        self.has("/merge_requests" if kind == "gitlab" else "/pulls", [])

    def has(self, path, found, status=200, **headers):
        self.forge.answers[f"GET {self.home}{path}"] = (status, found, headers)

    def compares(self, new, old=()):
        """Lists of (commit, message), the newest first."""
        for base, head, commits in ((BASE, HEAD, new), (HEAD, BASE, old)):
            if self.kind == "gitlab":
                listed = [
                    {"id": sha, "message": text, "committed_date": AT} for sha, text in commits
                ]
                path, found = (
                    f"/repository/compare?from={base}&to={head}",
                    {"commits": listed[::-1]},
                )
            else:
                listed = [
                    {"sha": sha, "commit": {"message": text, "committer": {"date": AT}}}
                    for sha, text in commits
                ]
                order = -1 if self.kind == "github" else 1
                path = f"/compare/{base}...{head}"
                found = {"total_commits": len(listed), "commits": listed[::order]}
            self.has(path, found)

    def merged(self, number, title, text, commit):
        """One merged pull request, as its last change."""
        url = f"{self.address}/pull/{number}"
        if self.kind == "gitlab":
            shas = {"merge_commit_sha": None, "squash_commit_sha": None, "sha": commit}
            found = {"iid": number, "description": text, "web_url": url, **shas}
        else:
            found = {"number": number, "body": text, "html_url": url, "merge_commit_sha": commit}
            found |= {"merged_at": AT, "merged": True, "head": {"sha": LOST}}
        path = "/merge_requests" if self.kind == "gitlab" else "/pulls"
        self.has(path, [{"title": title, "updated_at": "2026-11-30T10:00:00Z", **found}])

    def ticket(self, number, title):
        name = "web_url" if self.kind == "gitlab" else "html_url"
        self.has(f"/issues/{number}", {"title": title, name: f"{self.address}/issues/{number}"})


@pytest.fixture(params=list(HOMES))
def told(request, forge):
    return Told(request.param, forge)


@pytest.fixture
def github(forge):
    return Told("github", forge)


@pytest.fixture
def asked(world):
    """A change request to where ``BASE`` runs, with ``HEAD``; the pipeline sent a commit of its own."""
    world.deployed(world.request(world.release(world.version(commit=BASE, repository=""))))
    sent = [{"id": "d" * 40, "title": "As the pipeline saw it"}]
    version = world.version(commit=HEAD, commits=sent, repository="")
    return world.request(world.release(version))
