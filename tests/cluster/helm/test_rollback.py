"""Roll back after a failed rollout, with the Helm executor."""

from tests.cluster.failed_rollout import during_and_after_rollout, fail_and_roll_back, read_digests
from tests.deployments.scenario import run
from tests.support.oci_registry import requires_registry

pytestmark = requires_registry


@during_and_after_rollout
def test_rollback_restores_the_last_good_image_and_values(
    shop, kubectl, namespace, greeting, is_rolling_out
):
    chart = shop.release.artifact_versions.get(artifact__kind="chart")
    images = {name: shop.scenario.version() for name in ("first", "second", "third")}

    def request(name):
        return shop.approve(
            shop.submit(shop.scenario.create_release(chart, images[name]), greeting=name)
        )

    for name in ("first", "second"):
        good = request(name)
        assert run(good).state == "succeeded"

    fail_and_roll_back(request("third"), kubectl, namespace, is_rolling_out=is_rolling_out)

    assert (greeting(), read_digests(kubectl, namespace)) == ("second", {images["second"].digest})
    assert shop.statuses()[-1] == "deployed"
    good.refresh_from_db()
    assert good.state == "deployed"
