"""The deployment job runs the commit that approvers saw."""

import pytest

from catalog.errors import InvalidInput
from integrations.ci_gates.actions.check_gate import check_gate
from tests import factories
from tests.deployments.pipeline_triggers.test_dispatch import call, deploy
from tests.integrations.ci_gates.test_clearance import approved, browser

OTHER = "c" * 40


def test_request_names_one_of_several_commits(world):
    old, new = world.version("worker"), world.version()
    release = world.release(old, new)
    with pytest.raises(InvalidInput, match="that the release was built from"):
        world.request(release, commit=OTHER)

    request = approved(world, release=release)

    assert request.commit == request.statement.document["commit"] == new.commit
    assert new.commit in browser(world.tom).get(f"/change-requests/{request.label}/").text
    for version, decision in ((old, "rejected"), (new, "approved")):
        job = {"run": version.commit, "commit": version.commit, "by": factories.admin()}
        assert check_gate(world.staging, change_request=request.label, **job).decision == decision


def test_release_without_a_commit_uses_the_deployed_one(world):
    model = world.release(world.version("model", commit=""))
    with pytest.raises(InvalidInput, match="--commit"):
        world.request(model)
    with pytest.raises(InvalidInput, match="full commit hash"):
        world.request(model, commit="main")
    build = world.version()
    first = approved(world, release=world.release(build))
    assert (first.commit, call("get", first, "pipeline-run").json()["commit"]) == ("", build.commit)
    deploy(first)

    assert world.request(model).commit == build.commit


@pytest.mark.reasons("new_deploy_commit")
@pytest.mark.parametrize(("commit", "state"), [("", "queued"), (OTHER, "awaiting_approval")])
def test_rollback_with_a_new_commit_needs_an_approver(world, commit, state):
    world.policy("quick", rollback={"approvals": []})
    releases = [world.release(world.version(commit="")) for _ in "ab"]
    for release, letter in zip(releases, "ab", strict=True):
        deploy(approved(world, release=release, commit=letter * 40))

    request = world.request(releases[0], kind="rollback", commit=commit)

    assert (request.state, request.commit) == (state, commit or "a" * 40)
