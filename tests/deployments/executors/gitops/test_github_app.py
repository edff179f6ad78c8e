"""A GitOps target without a token deploys as the GitHub App."""

import base64
import json
from contextlib import closing

import pytest

from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.live_state.rollback import roll_back
from integrations.github_app.actions.register import register_app
from tests import factories
from tests.deployments.executors.gitops.scenario import PLAIN, turn
from tests.integrations.github_app.conftest import github
from tests.integrations.github_app.helpers import CREATE_TOKEN, assign, build_settings
from tests.support.fake_forge import TOKEN, FakeForge
from tests.support.fake_github import Rejected

__all__ = ["github"]


class AppForge(FakeForge):
    """Accepts only the App's tokens ("Permissions required for GitHub Apps")."""

    def __init__(self, directory, github):
        super().__init__(directory)
        self.github = github

    def close(self):
        self.__exit__()

    def handle(self, method, target, headers, body):
        scheme, _, token = headers.get("authorization", "").partition(" ")
        if target.startswith("/api/v3/app") or target.endswith("/installation"):
            try:
                status, data = self.github._handle(method, target, token, body, {})
            except Rejected as error:
                status, data = error.args[0], {"message": error.args[1]}
            return status, {}, json.dumps(data).encode()
        accepted = f"Bearer {TOKEN}"
        if scheme == "Basic":
            token = base64.b64decode(token).decode().removeprefix("x-access-token:")
            accepted = f"Basic {base64.b64encode(f':{TOKEN}'.encode()).decode()}"
        repositories, permissions, _ = self.github.tokens.get(token, ((), {}, None))
        name, level = find_permission(method, target)
        if "acme/deploy" not in repositories or permissions.get(name) not in {level, "write"}:
            return 403 if token else 401, {}, b"{}"
        headers.replace_header("authorization", accepted)
        return super().handle(method, target, headers, body)


def find_permission(method, target):
    if "git-receive-pack" in target or target.endswith("/merge"):
        return "contents", "write"
    if target.endswith("/graphql"):
        return "checks", "read"
    level = "read" if method == "GET" else "write"
    for part, name in (("/pulls", "pull_requests"), ("/statuses/", "statuses")):
        if part in target:
            return name, level
    return "contents", "read"


@pytest.fixture
def forge(tmp_path, scenario, github):
    github.repositories = {"acme/deploy": 8}
    github.permissions |= {"contents": "write", "pull_requests": "write", "checks": "read"}
    with closing(AppForge(tmp_path, github)) as forge:
        settings = build_settings(github) | {"url": f"http://127.0.0.1:{forge.port}"}
        register_app(**settings, by=factories.admin())
        assign(scenario.project, "acme/deploy", grants=["gitops"])
        github.calls.clear()
        yield forge


def list_permissions(github):
    requests = github.received(CREATE_TOKEN)
    assert all(body["repository_ids"] == [8] for body in requests)
    return [body["permissions"] for body in requests]


def test_only_a_deployment_gets_a_token_that_pushes(scenario, forge, github):
    scenario.set_executor("gitops", repository_url=forge.url, **PLAIN)
    version = scenario.version()
    request = scenario.request(version)
    assert list_permissions(github) == [{"contents": "read"}]
    assert turn(request).state == "succeeded"
    assert version.digest in forge.repository.read("plain/api.yaml")
    assert list_permissions(github)[1:] == [{"contents": "write"}]


def test_release_and_rollback_are_merged(scenario, forge):
    fields = {"pull_requests": "github", "merge_pull_requests": True, **PLAIN}
    scenario.set_executor("gitops", repository_url=forge.url, **fields)
    first, second = scenario.version(), scenario.version()
    for version in (first, second):
        assert turn(scenario.request(version)).state == "succeeded"
    rollback = roll_back(scenario.staging, reason="Errors.", by=factories.person("priya"))
    assert turn(scenario.complete_dry_run(rollback.number)).state == "succeeded"
    assert first.digest in forge.repository.read("plain/api.yaml")


@pytest.mark.parametrize("pull_requests", ["", "github"])
def test_removed_grant_ends_access_at_once(scenario, forge, pull_requests):
    target = scenario.set_executor(
        "gitops", repository_url=forge.url, pull_requests=pull_requests, **PLAIN
    )
    get_executor(target).test(target)
    assign(scenario.project, "acme/deploy", grants=[])
    with pytest.raises(PermanentError, match="GitHub App"):
        get_executor(target).test(target)
