"""A policy replay treats unapplied items as the ``verified_in`` gate does."""

import pytest

from releases.policy.document import Policy
from releases.simulation.policy_replay import replay_policy
from tests.deployments.delivery.test_rollbacks import scenario
from tests.releases.scenario import policy_document

__all__ = ["scenario"]


@pytest.mark.parametrize("applies_model", [True, False])
def test_replay_requires_the_items_that_the_target_applies(service, scenario, api, applies_model):
    production = scenario.production
    release = service.deploy(service.model(1), scenario.version()).release
    if applies_model:
        scenario.set_executor("manual", production)
    else:
        api.namespace("live")
        scenario.on_cluster(api.url, production, "live")
        scenario.bind(environment=production)
    assert scenario.request(release=release, environment=production).state == "queued"
    draft = policy_document(gates=[], approvals=[], requires={"verified_in": ["staging"]})
    blocked = replay_policy(Policy.from_document(draft), production).blocked
    assert len(blocked) == applies_model
    assert all("did not apply churn 1" in case.why for case in blocked)
