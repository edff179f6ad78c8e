"""What the SageMaker, Lambda and Seldon executors have in common."""

from datetime import timedelta

import pytest
from django.db.models import Q
from django.urls import reverse
from django.utils import timezone

from catalog.errors import InvalidInput
from catalog.models import ArtifactVersion
from deployments.errors import InvalidTarget
from deployments.executors.registry import get_executor
from deployments.findings.remediation import adopt_live_state, revert_drift
from deployments.inventory.scope import open_inventory
from deployments.live_state.deployed_versions import get_deployed_state
from deployments.live_state.rollback import roll_back
from deployments.models import Target
from deployments.observation.polling import MAX_READING_AGE, STALE_READING_MESSAGE
from tests import factories
from tests.deployments.executors.gitops.scenario import drill, freeze, turn
from tests.deployments.executors.platforms.scenario import EXECUTORS
from tests.deployments.findings.test_leftovers import count_outside_changes
from tests.deployments.stop.support import assert_restored_by_executor, stop

pytestmark = pytest.mark.parametrize("team", EXECUTORS, indirect=True)


def test_deploy_roll_back_restore_and_adopt(team, client):
    scenario, platform, priya = team.scenario, team.platform, factories.person("priya")
    assert team.test_connection().sentence.startswith("Connected to")
    assert platform.moves == 0
    first, second = team.deploy("1"), team.version("2")
    assert (platform.serving, team.poll()) == (first.uri, [])
    third = team.version("3")
    for remedy, other, expected in [
        (revert_drift, second, first),
        (adopt_live_state, third, third),
    ]:
        platform.switch(other.uri)
        [finding] = team.poll()
        assert finding.kind == "changed_by_hand"
        request = scenario.complete_dry_run(remedy(finding, reason="Checked.", by=priya).number)
        assert request.state == "queued", request.blocking
        assert team.finish(request).state == "succeeded"
        assert (platform.serving, team.poll()) == (expected.uri, [])

    rollback = roll_back(scenario.staging, reason="It is slow.", by=priya)  # pins the environment
    assert team.finish(scenario.complete_dry_run(rollback.number)).state == "succeeded"
    assert (platform.serving, team.poll()) == (first.uri, [])

    client.force_login(scenario.oskar)
    page = client.get(reverse("deployments:environment", args=["payments", "staging"])).text
    assert "fraud" in page
    assert "Admission enforcement" not in page


def test_reading_from_before_a_deployment_is_not_judged(team, client):
    def get_page():
        return client.get(reverse("deployments:environment", args=["payments", "staging"])).text

    client.force_login(team.scenario.oskar)
    team.deploy("1")
    team.poll()
    team.deploy("2")
    page = get_page()
    assert "Not approved" not in page
    assert "not been read since the last deployment" in page
    team.poll()
    page = get_page()
    assert "Not approved" not in page and "Live state unknown" not in page


def test_dead_worker_moves_nothing_twice(team):
    version = team.version("1")
    request = team.scenario.request(version)
    team.move_and_die(request)
    assert team.finish(request).state == "succeeded"
    assert (team.platform.serving, team.platform.moves) == (version.uri, 1)


@drill
def test_stopped_deployment_is_moved_back(team):
    first = team.deploy("1")
    request = team.scenario.request(team.version("2"))
    team.move_and_die(request)
    freeze(team.scenario, under_way="put_back")
    deployment = team.finish(request)
    assert (deployment.state, deployment.steps.last().state) == ("failed", "done")
    assert (team.platform.serving, team.platform.moves, team.poll()) == (first.uri, 3, [])


def test_inventory_doubts_only_an_old_or_failed_reading(team):
    def get_doubts():
        with open_inventory(factories.admin()) as scope:
            [item] = scope.load(Q(), slice(None))
        return [doubt.message for doubt in item.doubts]

    team.deploy("1")
    team.poll()
    assert get_doubts() == []
    Target.objects.update(polled_at=timezone.now() - MAX_READING_AGE)
    assert get_doubts() == [f"Live state unknown: {STALE_READING_MESSAGE}"]
    team.platform.fail(503)
    team.poll()
    assert len(get_doubts()) == 1


def test_outage_is_unknown_and_a_freeze_during_it_stops_the_deployment(team):
    request = team.scenario.request(team.version("1"))
    team.platform.fail(503)
    assert turn(request).tries == 1
    team.poll()
    assert not team.scenario.staging.snapshots.first().is_known
    del team.platform.server.rules[0]
    freeze(team.scenario)
    assert "no longer allowed" in team.finish(request).reason
    assert team.platform.moves == 0


@drill
def test_denied_access_fails_the_connection_test_and_the_dry_run(team):
    version = team.version("1")
    team.platform.fail(403)
    assert team.test_connection().result == "refused"
    assert team.scenario.submit(version).state == "blocked"


def test_target_is_validated(team):
    field = get_executor(team.target).pointer_field
    [entry] = field.of(team.target).values()
    for value, message in [
        ({}, "at least one artifact"),
        ({"fraud-model": 7}, "For fraud-model, enter"),
        ({"fraud-model": "../other"}, "For fraud-model, enter"),
        ({"not a name": entry}, "not a valid artifact name"),
        ({"one": entry, "two": entry}, "the same destination"),
    ]:
        with pytest.raises(InvalidInput, match=message):
            team.set_target(**{field.name: value})
    with pytest.raises(InvalidTarget, match="Another environment already deploys"):
        team.set_target(team.scenario.production)
    request = team.scenario.submit(team.scenario.version())
    assert "cannot deploy payments-api" in request.blocking[0]


def test_leftover_of_errored_deployment_is_no_outside_change(team):
    team.deploy("1")
    [good] = get_deployed_state(team.scenario.staging.pk).runs
    request = team.scenario.request(team.version("2"))
    team.move_and_die(request)
    team.platform.settle()
    team.platform.fail(503)
    request.deployments.update(give_up_at=timezone.now() - timedelta(days=1))
    assert team.finish(request).state == "errored"
    del team.platform.server.rules[0]
    [finding] = team.poll()
    assert count_outside_changes() == 0
    assert f"{request.label} did not complete" in finding.sentence
    team.platform.switch(team.version("3").uri)
    team.poll()
    assert count_outside_changes() == 1
    assert get_deployed_state(request.environment_id).doubts
    team.platform.switch(ArtifactVersion.objects.get(digest=good.digest).uri)
    team.poll()
    assert not get_deployed_state(request.environment_id).doubts


def test_stop_restores_the_previous_version(team):
    first = team.deploy("1")
    request = team.scenario.request(team.version("2"))
    team.move_and_die(request)
    stop(request)
    team.finish(request)
    assert_restored_by_executor(request)
    assert (team.platform.serving, team.poll()) == (first.uri, [])
