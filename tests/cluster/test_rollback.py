"""Roll back after a failed rollout, with the Kubernetes executor."""

from tests.cluster.failed_rollout import during_and_after_rollout, fail_and_roll_back, read_digests
from tests.deployments.scenario import run


@during_and_after_rollout
def test_rollback_restores_the_last_good_image(
    cached_scenario, real_cluster, kubectl, namespace, is_rolling_out
):
    scenario = cached_scenario
    scenario.set_executor("kubernetes", cluster=real_cluster, namespace=namespace)
    scenario.bind()
    first, second, third = (scenario.version() for _ in range(3))
    for version in (first, second):
        good = scenario.request(version)
        assert run(good).state == "succeeded"

    fail_and_roll_back(scenario.request(third), kubectl, namespace, is_rolling_out=is_rolling_out)

    assert read_digests(kubectl, namespace) == {second.digest}
    good.refresh_from_db()
    assert good.state == "deployed"
