"""Fake Git providers.

Responses contain the fields that Gatehouse reads, as documented on docs.github.com ("Compare two
commits", "List pull requests", "Get an issue"), on docs.gitlab.com ("Repositories API", "Merge
requests API", "Issues API") and in Gitea's ``/api/swagger``.
"""

import pytest

from tests.integrations.ci_gates.conftest import fake_api, secrets, world

__all__ = ["fake_api", "secrets", "world"]

BASE, HEAD, LOST = "a" * 40, "b" * 40, "c" * 40
AT = "2026-12-01T10:00:00Z"
TITLE = "Refund twice (#12)"
API_PATHS = {
    "github": "/api/v3/repos/acme/api",
    "gitlab": "/api/v4/projects/acme%2Fapi",
    "gitea": "/api/v1/repos/acme/api",
}


class FakeProvider:
    """A fake Git provider on loopback."""

    def __init__(self, kind, fake_api):
        self.kind, self.fake_api, self.home = kind, fake_api, API_PATHS[kind]
        self.address = f"{fake_api.url}/acme/api"
        self.respond("", {"name": "api", "default_branch": "main"})
        self.respond("/merge_requests" if kind == "gitlab" else "/pulls", [])

    def respond(self, path, body, status=200, **headers):
        self.fake_api.answers[f"GET {self.home}{path}"] = (status, body, headers)

    def set_comparison(self, new, old=()):
        """Set the added and removed commits, as lists of (SHA, message), newest first."""
        for base, head, commits in ((BASE, HEAD, new), (HEAD, BASE, old)):
            if self.kind == "gitlab":
                items = [
                    {"id": sha, "message": text, "committed_date": AT} for sha, text in commits
                ]
                path, body = (
                    f"/repository/compare?from={base}&to={head}",
                    {"commits": items[::-1]},
                )
            else:
                items = [
                    {"sha": sha, "commit": {"message": text, "committer": {"date": AT}}}
                    for sha, text in commits
                ]
                order = -1 if self.kind == "github" else 1
                path = f"/compare/{base}...{head}"
                body = {"total_commits": len(items), "commits": items[::order]}
            self.respond(path, body)

    def add_pull_request(self, number, title, text, commit):
        """Add a merged pull request."""
        url = f"{self.address}/pull/{number}"
        if self.kind == "gitlab":
            shas = {"merge_commit_sha": None, "squash_commit_sha": None, "sha": commit}
            body = {"iid": number, "description": text, "web_url": url, **shas}
        else:
            body = {"number": number, "body": text, "html_url": url, "merge_commit_sha": commit}
            body |= {"merged_at": AT, "merged": True, "head": {"sha": LOST}}
        path = "/merge_requests" if self.kind == "gitlab" else "/pulls"
        self.respond(path, [{"title": title, "updated_at": "2026-11-30T10:00:00Z", **body}])

    def add_ticket(self, number, title):
        name = "web_url" if self.kind == "gitlab" else "html_url"
        self.respond(f"/issues/{number}", {"title": title, name: f"{self.address}/issues/{number}"})


@pytest.fixture(params=list(API_PATHS))
def provider(request, fake_api):
    return FakeProvider(request.param, fake_api)


@pytest.fixture
def github(fake_api):
    return FakeProvider("github", fake_api)
