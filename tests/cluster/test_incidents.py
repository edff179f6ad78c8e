"""The incidents of `tests/journeys/incidents` on a Kubernetes target, from an empty installation."""

from contextlib import closing

import pytest

from tests.cluster.incident_service import KubernetesService
from tests.journeys.incidents import next_morning, scenarios
from tests.journeys.incidents.people import People
from tests.support.manual_reader import open_reader

pytestmark = [pytest.mark.slow, pytest.mark.no_rerun, pytest.mark.timeout(1800)]


@pytest.fixture
def service(browser, kubectl, namespace):
    with open_reader(browser) as reader:
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        with closing(KubernetesService(People(reader), kubectl, namespace)) as service:
            service.set_up()
            yield service


def test_developer_on_call_ends_each_incident(service):
    scenarios.play(
        service,
        scenarios.bad_release,
        scenarios.pods_crash,
        scenarios.pods_never_become_ready,
        scenarios.two_bad_releases,
        scenarios.freeze_and_lock,
        scenarios.rollback_fails,
        scenarios.undo_a_rollback,
        scenarios.one_of_two_images_is_bad,
        scenarios.manual_fix,
    )

    # Seven immediate rollbacks and a manual fix.
    next_morning.review_everything(service, 8)
    next_morning.check_environment(service, "v14.0")
    # Only v0.1, v0.2 and v14.0 needed no rollback or fix.
    # v5.0 also counts as a success, because a rollback marks only the running version.
    next_morning.check_dora(service, deployments=10, attempts=12, failures=8)
    assert next_morning.read_change_report(service) == {
        "promotion succeeded": "v0.1 v0.2 v1.0 v5.0 v5.1 v6.0 v7.0 v8.0 v10.0 v14.0",
        "promotion failed": "v2.0 v4.0",
        "rollback succeeded": "v0.2 v0.2 v0.2 v0.2 v0.2 v8.0 v8.0",
        "rollback failed": "v0.2",
        "outside": "orders-api",
    }
