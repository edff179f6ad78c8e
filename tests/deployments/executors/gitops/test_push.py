"""Deployments that push to the branch, with the real Git over HTTP."""

import pytest

from deployments.executors.gitops.git import Clone
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from releases.actions.approve import approve
from tests import factories
from tests.deployments.executors.gitops.scenario import (
    HELM,
    KUSTOMIZE,
    PLAIN,
    drill,
    freeze,
    turn,
    use_repository,
)
from tests.deployments.scenario import run
from tests.deployments.stop.support import assert_restored_by_executor, stop
from tests.deployments.targets.watched import start, submit_import
from tests.support.git_repository import DEPLOYMENT, FILES, IMAGE, KUSTOMIZATION
from tests.support.programs import find_program

PUSH = "POST git-receive-pack"


@pytest.fixture
def request_(scenario, forge):
    use_repository(scenario, forge.url)
    return scenario.request(scenario.version(version="1.0"))


def test_commit_changes_only_the_image(scenario, forge, request_):
    digest = request_.release.artifact_versions.get().digest
    assert turn(request_).state == "succeeded"
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT.replace(":0.9", f":1.0@{digest}")
    assert forge.repository.git("diff", "--name-only", "main~", "main") == "plain/api.yaml\n"
    assert forge.repository.subjects() == [
        f"Deploy payments {request_.release.version} to staging ({request_.label})"
    ]
    assert not get_deployed_state(scenario.staging.pk).verified


@pytest.mark.requires(find_program("kustomize"), reason="kustomize is not installed")
def test_kustomize(scenario, forge):
    use_repository(scenario, forge.url, **KUSTOMIZE)
    version = scenario.version(version="1.0")
    assert turn(scenario.request(version)).state == "succeeded"
    expected = KUSTOMIZATION.replace("0.9", "1.0") + f"    digest: {version.digest}\n"
    assert forge.repository.read("staging/kustomization.yaml") == expected


@pytest.mark.requires(find_program("helm"), reason="helm is not installed")
def test_helm_import_values_change_and_rollback(scenario, forge, api):
    start(api, "api", f"{IMAGE}:0.9")
    watch = {"cluster": scenario.cluster(api.url), "namespace": "payments"}
    imported = submit_import(scenario, use_repository(scenario, forge.url, **HELM, **watch))
    assert imported.imported["source"]["facts"] == {"commit": forge.repository.tip()}
    forge.repository.commit({"README.md": "Later\n"})
    assert run(imported).state == "succeeded"
    assert forge.repository.subjects() == []

    request = scenario.request(release=imported.release, values={"replicas": 5})
    assert run(request).state == "succeeded"
    assert request.diffs.get().content["changed_values"] == ["replicas"]
    original = FILES["values/staging.yaml"]
    assert forge.repository.read("values/staging.yaml") == original.replace(": 2", ": 5")

    rollback = roll_back(scenario.staging, reason="Errors.", by=factories.person("priya"))
    assert run(scenario.complete_dry_run(rollback.number)).state == "succeeded"
    assert forge.repository.read("values/staging.yaml") == original
    assert len(forge.repository.subjects()) == 2
    diff = rollback.diffs.latest("pk")
    assert diff.content["changed_values"] == ["replicas"]


@pytest.mark.parametrize(
    "layout",
    [
        PLAIN,
        pytest.param(
            KUSTOMIZE,
            marks=pytest.mark.requires(
                find_program("kustomize"), reason="kustomize is not installed"
            ),
        ),
    ],
)
def test_image_that_already_runs_is_left_alone(scenario, forge, api, layout):
    docs = DEPLOYMENT.replace(IMAGE, f"{IMAGE}-docs").replace("name: api", "name: docs")
    forge.repository.commit(
        {
            "plain/docs.yaml": docs,
            "plain/.sops.yaml": "creation_rules: []\n",
            "staging/kustomization.yaml": "resources: [../base, ../plain/docs.yaml]\n",
        }
    )
    start(api, "api", f"{IMAGE}:0.9")
    start(api, "docs", f"{IMAGE}-docs:0.9")
    watch = {"cluster": scenario.cluster(api.url), "namespace": "payments"}
    imported = submit_import(scenario, use_repository(scenario, forge.url, **layout, **watch))
    assert run(imported).state == "succeeded"
    running = imported.release.artifact_versions.get(uri__contains="-docs")
    request = scenario.request(scenario.version(version="1.0"), running)
    assert [item["name"] for item in request.diffs.get().content["objects"]] == ["api"]


def test_committer_email(scenario, forge):
    use_repository(scenario, forge.url, committer_email="deploy@example.com")
    assert turn(scenario.request()).state == "succeeded"
    addresses = forge.repository.git("log", "-1", "--format=%ae %ce", "main").split()
    assert addresses == ["deploy@example.com"] * 2


class Killed(BaseException):
    pass


def test_worker_killed_after_the_push_does_not_push_again(forge, request_, monkeypatch):
    push = Clone.push

    def push_and_die(*args):
        push(*args)
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(Clone, "push", push_and_die)
        with pytest.raises(Killed):
            turn(request_)
    forge.repository.commit({"README.md": "Later\n"})
    assert turn(request_).state == "succeeded"
    assert forge.requests.count("POST /acme/deploy.git/git-receive-pack") == 1


@drill
def test_push_with_a_lost_response_completes_during_a_freeze(scenario, forge, request_):
    forge.lost = PUSH
    assert turn(request_).tries == 1
    freeze(scenario)
    assert turn(request_).state == "succeeded"
    assert len(forge.repository.subjects()) == 1


def test_failed_push_is_not_repeated_during_a_freeze(scenario, forge, request_):
    forge.hooks[PUSH] = lambda: 503
    assert turn(request_).tries == 1
    freeze(scenario)
    deployment = turn(request_)
    assert "Year end" in deployment.reason
    assert deployment.reason.endswith("Nothing was changed.")
    assert forge.repository.subjects() == []


def commit_during_push(forge, *edit):
    forge.hooks[PUSH] = lambda: forge.repository.replace(*edit) and None


def test_concurrent_comment_in_the_same_file_is_kept(forge, request_):
    commit_during_push(forge, "plain/api.yaml", "kind:", "# Owner: Dana\nkind:")
    assert turn(request_).state == "succeeded"
    assert "# Owner: Dana" in forge.repository.read("plain/api.yaml")
    assert len(forge.repository.subjects()) == 1


def test_concurrent_change_to_the_manifests_stops_the_deployment(scenario, forge, request_):
    commit_during_push(forge, "plain/api.yaml", "replicas: 1", "replicas: 9")
    deployment = turn(request_)
    assert deployment.state == "failed"
    assert "no longer the approved one" in deployment.reason
    assert forge.repository.subjects() == []
    assert get_deployed_state(scenario.staging.pk).doubts == ()


def test_changed_manifests_need_approval_again(scenario, forge):
    scenario.policy(
        "security", approvals=[{"name": "security", "roles": ["security"], "required": 1}]
    )
    use_repository(scenario, forge.url)
    request = scenario.submit()
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    forge.repository.replace("plain/api.yaml", "replicas: 1", "replicas: 9")
    assert turn(request) is None
    assert scenario.complete_dry_run(request.number).state == "awaiting_approval"


def test_unused_image_blocks_the_request(scenario, forge):
    use_repository(scenario, forge.url)
    request = scenario.submit(scenario.version("payments-worker"))
    assert request.state == "blocked"
    assert "do not use payments-worker" in " ".join(request.blocking)


@drill
def test_stopped_deployment_is_reverted_by_a_commit(scenario, forge, api):
    watch = {"cluster": scenario.cluster(api.url), "namespace": "payments"}
    use_repository(scenario, forge.url, **watch)
    api.kubectl_apply("api", f"{IMAGE}:0.9", replicas=1)
    version = scenario.version(version="1.0")
    request = scenario.request(version)
    assert turn(request).state == "running"
    forge.repository.replace("plain/api.yaml", "kind:", "# Owner: Dana\nkind:")
    api.kubectl_apply("api", f"{IMAGE}@{version.digest}", replicas=1)
    freeze(scenario, under_way="put_back")
    assert "still has the new image" in turn(request).steps.last().sentence
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT.replace(
        "kind:", "# Owner: Dana\nkind:"
    )
    api.kubectl_apply("api", f"{IMAGE}:0.9", replicas=1)
    turn(request)
    request.deployments.unfinished().update(try_again_at=None)
    assert run(request).reason.endswith("The previous version was restored.")
    assert len(forge.repository.subjects()) == 2


def test_stop_reverts_the_commit(scenario, forge, api):
    use_repository(scenario, forge.url, cluster=scenario.cluster(api.url), namespace="payments")
    api.kubectl_apply("api", f"{IMAGE}:0.9", replicas=1)
    request = scenario.request()
    turn(request)
    assert forge.repository.read("plain/api.yaml") != DEPLOYMENT
    stop(request)
    run(request)
    assert_restored_by_executor(request)
    assert forge.repository.read("plain/api.yaml") == DEPLOYMENT
