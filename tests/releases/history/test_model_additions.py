"""A model alone on a Helm target. tests/cluster/helm/test_model_alone.py deploys it."""

import pytest
from django.db import transaction

from catalog.errors import InvalidState
from catalog.models import get_system_user
from deployments.live_state.quarantined_environments import find_quarantined_environments
from deployments.models import Target
from integrations.alerts.models import Signal
from integrations.alerts.reactions.cancellation import cancel_reaction
from releases.actions.reevaluate import reevaluate
from releases.actions.release_version import release_version
from releases.actions.renew_automatic_request import renew_automatic_request
from releases.actions.submit import submit
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.errors import Quarantined
from releases.models import ChangeRequest
from tests import factories
from tests.guarantees.inputs.responsibility import shows_responsibility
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


@pytest.fixture
def overtaken(scenario, release, deploy):
    """An automatic request that Tom caused, and that was blocked by the deployment of an image."""
    cause = RequestCause([factories.person("tom").pk])
    with transaction.atomic():
        request = open_automatic_request(release, scenario.staging, cause, ticket="PAY-1")
    helm = Target.objects.filter(environment=scenario.staging)
    settings = helm.values("executor", "cluster", "options").get()
    helm.update(executor="manual", cluster=None, options={})
    deploy(*request.release.artifact_versions.filter(version="c"), scenario.version(version="j"))
    helm.update(**settings)
    return reevaluate(request.number, by=get_system_user())


@shows_responsibility("renew_automatic_request")
def test_overtaken_automatic_request_is_submitted_again(overtaken):
    renewed = renew_automatic_request(overtaken.number)
    assert (contents(renewed), renewed.ticket) == ({"c", "j", "2"}, "PAY-1")
    assert renewed.contributors.filter(person__username="tom", may_approve=False).exists()
    assert [renew_automatic_request(row.number) for row in (overtaken, renewed)] == [None, None]
    assert list(ChangeRequest.objects.open()) == [renewed]


def test_renewed_request_ends_with_the_alert_that_caused_it(overtaken):
    renewed = renew_automatic_request(overtaken.number)
    with transaction.atomic():
        cancel_reaction(Signal(change_request=overtaken), reason="The alert has ended.")
    renewed.refresh_from_db()
    assert renewed.state == "withdrawn"


def test_request_with_an_image_supersedes_the_composed_automatic_one(scenario, release):
    with transaction.atomic():
        alone = open_automatic_request(release, scenario.staging, RequestCause())
    scenario.submit(release.artifact_versions.get(), scenario.version(version="j"))
    alone.refresh_from_db()
    assert alone.state == "superseded"
