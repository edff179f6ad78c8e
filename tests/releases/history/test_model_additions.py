"""A model alone on a Helm target. tests/cluster/helm/test_model_alone.py deploys it."""

import pytest
from django.db import transaction

from catalog.errors import InvalidState
from deployments.live_state.quarantined_environments import find_quarantined_environments
from releases.actions.release_version import release_version
from releases.actions.submit import submit
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.errors import Quarantined
from tests import factories
from tests.releases.history.test_composed_rollbacks import contents, list_quarantined, quarantine


@pytest.fixture
def running(scenario, deploy):
    request = deploy(
        scenario.version("chart", "c", kind="chart"),
        scenario.version(version="i"),
        scenario.model(),
    )
    cluster = scenario.cluster("http://127.0.0.1:9")
    scenario.set_executor("helm", cluster=cluster, namespace="shop", helm_release="shop")
    return request.release


@pytest.fixture
def release(scenario, running):
    return release_version(scenario.model(version="2"), by=factories.person("priya"))


def test_automatic_request_gets_the_additions_once(scenario, release):
    with transaction.atomic():
        request = open_automatic_request(release, scenario.staging, RequestCause())
        with pytest.raises(InvalidState, match="same content"):
            open_automatic_request(release, scenario.staging, RequestCause())
    assert contents(request) == {"c", "i", "2"}
    assert request.contributors.filter(person=release.sealed_by, may_approve=False).exists()


def test_model_can_replace_that_of_a_quarantined_release(scenario, running, release):
    quarantine(running)
    assert submit(release, scenario.staging, by=factories.admin()).state == "checking"
    assert list_quarantined() == {running}


def test_quarantine_of_the_models_release_marks_the_environment(scenario, running, release):
    composed = submit(release, scenario.staging, by=factories.admin()).release
    running.change_requests.update(release=composed)  # as if Helm had deployed it
    quarantine(release)
    [found] = find_quarantined_environments(lambda: [scenario.project])
    assert found.environment == scenario.staging
    assert list_quarantined() == {release, composed}


def test_quarantined_composed_release_cannot_be_promoted(scenario, release):
    composed = submit(release, scenario.staging, by=factories.admin()).release
    quarantine(composed)
    with pytest.raises(Quarantined):
        submit(composed, scenario.production, by=factories.admin())
