"""Deployments through pull requests on simulated GitHub and GitLab. See test_gitea.py for a real one."""

import pytest

from deployments.live_state.deployed_versions import get_deployed_state
from releases.changes.list_rows import get_change_request_url
from tests.deployments.executors.gitops.scenario import (
    drill,
    freeze,
    pass_deadline,
    turn,
    use_repository,
)
from tests.deployments.stop.support import assert_restored_by_executor, stop
from tests.support.git_repository import DEPLOYMENT

both_providers = pytest.mark.parametrize("provider", ["github", "gitlab"])


@pytest.fixture
def provider():
    return "github"


@pytest.fixture
def queued(scenario, forge, provider):
    use_repository(scenario, forge.url, pull_requests=provider)
    return scenario.request()


@pytest.fixture
def opened(forge, queued):
    assert turn(queued).state == "running"
    assert forge.status == "success"
    return queued


def assert_nothing_changed(request, forge, reason):
    deployment = turn(request)
    assert deployment.state == "failed"
    assert reason in deployment.reason
    assert deployment.reason.endswith("Nothing was changed.")
    assert [pull.state for pull in forge.pulls] == ["closed"]
    assert forge.status in {"failure", "failed"}
    assert forge.repository.git("branch", "--format=%(refname:short)") == "main\n"
    assert get_deployed_state(request.environment_id).doubts == ()


@both_providers
def test_lost_response_then_rebase_and_squash(forge, queued, provider):
    forge.lost = "POST pulls" if provider == "github" else "POST merge_requests"
    assert turn(queued).tries == 1
    assert "Waiting for pull request #1" in turn(queued).steps.get(verb="apply").sentence
    repository, [pull] = forge.repository, forge.pulls
    files = {"plain/api.yaml": repository.read("plain/api.yaml", pull.branch)}
    repository.commit(files, pull.branch, parent=repository.commit({"README.md": "Later\n"}))
    assert forge.status is None
    turn(queued)
    assert forge.status == "success"
    merged = forge.merge()
    deployment = turn(queued)
    assert deployment.state == "succeeded"
    assert deployment.steps.get(verb="apply").record["landed"] == merged


def test_closed(scenario, forge, opened, client):
    client.force_login(scenario.oskar)
    page = client.get(get_change_request_url(opened.number)).content.decode()
    assert "Pull request is open" in page
    assert 'href="https://github.example.com/acme/deploy/pull/1"' in page
    forge.pulls[0].state = "closed"
    assert_nothing_changed(opened, forge, "was closed without being merged")


@both_providers
@drill
def test_edited(forge, opened):
    forge.repository.commit({"README.md": "Extra\n"}, forge.pulls[0].branch)
    assert_nothing_changed(opened, forge, "was edited")


@drill
def test_manifests_change_on_the_base_branch(forge, opened):
    forge.repository.replace("plain/api.yaml", "replicas: 1", "replicas: 9")
    assert_nothing_changed(opened, forge, "no longer the approved one")


@drill
def test_timeout(forge, opened):
    pass_deadline(opened)
    assert_nothing_changed(opened, forge, "was not merged before the timeout")


@drill
def test_freeze_that_stops_deployments_closes_it(scenario, forge, opened):
    freeze(scenario, under_way="put_back")
    assert_nothing_changed(opened, forge, "Year end")


def test_emergency_change_does_not_wait_for_it(scenario, forge):
    scenario.policy("on-call", emergency={"approvals": []})
    use_repository(scenario, forge.url, pull_requests="github")
    request = scenario.request()
    turn(request)
    emergency = scenario.request(kind="emergency", incident="INC-1")
    assert_nothing_changed(request, forge, f"so that {emergency.label} (emergency) can start")


@pytest.mark.parametrize("provider", ["gitlab"])
def test_merge_during_a_freeze_is_reverted(scenario, forge, opened):
    freeze(scenario)
    forge.lost = f"POST {forge.pulls[0].head}"
    assert turn(opened).tries == 1
    assert "Year end" in turn(opened).steps.get(verb="apply").sentence
    assert forge.status == "pending"
    forge.merge()
    assert "merged without clearance" in turn(opened).reason
    forge.merge()
    deployment = turn(opened)
    assert deployment.state == "failed"
    assert "no cluster is watched to verify the result" in deployment.reason
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT


@drill
def test_edited_and_merged_between_two_polls(scenario, forge, opened):
    forge.repository.replace("plain/api.yaml", "replicas: 1", "replicas: 9", forge.pulls[0].branch)
    forge.merge()
    assert "not the approved ones" in turn(opened).reason
    forge.merge()
    assert "other commits have changed the manifests too" in turn(opened).reason
    assert get_deployed_state(scenario.staging.pk).doubts


@drill
def test_revert_that_is_not_merged_leaves_an_unknown_state(scenario, forge, opened):
    forge.merge()
    freeze(scenario, under_way="put_back")
    assert turn(opened).state == "running"
    pass_deadline(opened)
    assert "The change is still on branch main" in turn(opened).reason
    assert [pull.state for pull in forge.pulls] == ["merged", "closed"]
    assert get_deployed_state(scenario.staging.pk).doubts


@drill
def test_rate_limit_is_retried(forge, opened):
    forge.hooks["GET 1"] = lambda: 429
    deployment = turn(opened)
    assert (deployment.state, deployment.tries) == ("running", 1)


@pytest.mark.parametrize("provider", ["gitlab"])
def test_each_new_gitlab_pipeline_gets_the_status(scenario, forge, opened):
    head, merged_result = forge.pulls[0].head, "c" * 40
    forge.pipeline = {"id": 1, "sha": "d" * 40, "ref": forge.pulls[0].branch}
    turn(opened)
    assert forge.pipeline_statuses == {}
    forge.pipeline = {"id": 2, "sha": head, "ref": "refs/merge-requests/1/head"}
    forge.hooks[f"POST {head}"] = lambda: 409
    assert turn(opened).state == "running"
    turn(opened)
    assert forge.pipeline_statuses == {(2, head): "success"}
    freeze(scenario)
    turn(opened)
    forge.pipeline = {"id": 3, "sha": merged_result, "ref": "refs/merge-requests/1/merge"}
    turn(opened)
    assert forge.pipeline_statuses == {(2, head): "pending", (3, merged_result): "pending"}


def test_stop_closes_it(forge, opened):
    stop(opened)
    assert_nothing_changed(opened, forge, "A user stopped")
    assert_restored_by_executor(opened)


def test_stop_reverts_a_merge_that_was_not_noticed_yet(forge, opened):
    forge.merge()
    stop(opened)
    turn(opened)
    assert "may have to merge" in stop(opened)["messages"][-1]
    forge.merge()
    assert turn(opened).state == "failed"
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT
