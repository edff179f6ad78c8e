"""Standard changes whose images come from another repository."""

import pytest

from tests import factories
from tests.deployments.scenario import run
from tests.releases.history.test_content_identity import FREE_PATHS, needs_approval, relabel
from tests.releases.scenario import SECURITY


def test_patch_from_another_repository_is_deployed_by_its_own_digest(payments, api):
    factories.person("wanda")  # the author of every version
    run(payments.request())
    payments.policy("free", **FREE_PATHS)
    patch = payments.version(uri="registry.example.com/docs:latest")
    assert run(payments.request(patch)).state == "succeeded"
    assert f"registry.example.com/docs@{patch.digest}" in str(api.spec())


@pytest.mark.parametrize("limit", [{"touches": {"artifacts": ["docs"]}}, {"max_artifacts": 1}])
def test_standard_change_moves_no_other_image_to_another_repository(payments, limit):
    factories.person("wanda")  # the author of every version
    payments.bind("docs", "docs")
    running = payments.version()
    run(payments.request(running, payments.version("docs")))
    payments.policy("free", approvals=[SECURITY], standard={"largest_jump": "patch", **limit})
    patch = payments.version("docs")
    moved = relabel(payments, running, "1.0.100", uri="mirror.example.com/payments-api")
    needs_approval(payments.submit(patch, moved), "moves payments-api to another image repository")
    retagged = relabel(payments, running, "1.0.101", uri=f"{running.uri}:1.0.101")
    assert payments.submit(patch, retagged).state == "queued"
