"""Only a return to an earlier good state is a rollback."""

import io
from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.errors import AlreadyExists, InvalidInput, InvalidState
from catalog.models import get_system_user
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.live_state.rollback import roll_back
from releases.actions.add_evidence import add_evidence
from releases.actions.reevaluate import reevaluate
from releases.simulation.dry_run import simulate_change_request
from tests import factories
from tests.deployments.scenario import run
from tests.releases.scenario import TESTS_PASS, junit


def rollback(scenario, **fields):
    return roll_back(scenario.staging, reason="It fails.", by=factories.person("priya"), **fields)


def get_risks(request):
    return {risk["code"]: risk["severity"] for risk in request.risks}


@pytest.mark.reasons("rolled_back_state")
@pytest.mark.parametrize("undone_by", ["rollback", "promotion", "emergency"])
def test_returning_to_an_undone_release_is_a_serious_risk(scenario, deploy, undone_by):
    good, bad = deploy(), deploy()
    undo = deploy(release=good.release, kind=undone_by, incident="INC-1")
    check = simulate_change_request(
        bad.release, scenario.staging, kind="rollback", by=factories.person("priya")
    )
    assert "rolled_back_state" in [risk.code for risk in check.find_risks()]
    request = scenario.submit(release=bad.release, kind="rollback")
    assert get_risks(request)["rolled_back_state"] == "serious"
    assert f"rolled back by {undo.label}" in str(request.risks)


@pytest.mark.reasons("invalid_rollback")
def test_rolled_back_release_is_never_the_default(scenario, deploy):
    good, _ = deploy(), deploy()
    deploy(request=rollback(scenario))
    with pytest.raises(InvalidState):
        rollback(scenario)
    with pytest.raises(AlreadyExists, match="already restored"):
        rollback(scenario, to=good.label)
    with pytest.raises(InvalidInput, match="already deployed"):
        rollback(scenario, release=good.release)


def test_new_label_and_release_do_not_hide_rolled_back_content(scenario, deploy):
    good, broken = deploy(), scenario.version()
    deploy(broken)
    deploy(release=good.release, kind="rollback")
    relabelled = scenario.version(version="0.0.1", digest=broken.digest)
    assert "rolled_back_state" in get_risks(scenario.submit(relabelled, kind="rollback"))


def test_rollback_skips_bad_content_that_was_deployed_in_two_releases(scenario, deploy):
    good, broken = deploy(), scenario.version()
    deploy(broken, scenario.version("worker"))
    twice = [deploy(broken), deploy(broken)]
    deploy(request=rollback(scenario, artifact="payments-api"))
    for request in twice:
        request.refresh_from_db()
        assert request.state == "rolled_back"
    deploy(kind="emergency", incident="INC-1")
    assert rollback(scenario).release == good.release
    with pytest.raises(InvalidState, match="no such artifact"):
        rollback(scenario, artifact="unknown")


def test_queued_rollback_is_superseded_when_history_moves_past_its_target(scenario, deploy):
    oldest, middle, _ = deploy(), deploy(), deploy()
    first = scenario.request(release=oldest.release, kind="rollback")
    second = scenario.request(release=middle.release, kind="rollback")
    deploy(request=first)
    assert run(second) is None
    assert second.state == "superseded"


def test_current_release_is_a_rollback_target_only_after_a_failed_deployment(scenario, deploy):
    current = deploy()
    with pytest.raises(InvalidInput, match="already deployed"):
        scenario.submit(release=current.release, kind="rollback")
    failed = run(scenario.request())
    submit_manual_result(
        failed.pk, result="failed", comment="It crashed.", by=factories.person("priya")
    )
    assert scenario.submit(release=current.release, kind="rollback").state == "queued"


def test_content_deployed_again_by_a_regular_change_is_a_good_state_again(scenario, deploy):
    good, suspect = deploy(), deploy()
    deploy(release=good.release, kind="rollback")
    deploy(release=suspect.release, kind="emergency", incident="INC-1")
    deploy(kind="emergency", incident="INC-1")
    assert rollback(scenario).release == suspect.release


def test_release_that_reverted_one_artifact_can_be_rolled_back_as_a_whole(scenario, deploy):
    values = scenario.version("values", kind="file")
    deploy(scenario.version(), values)
    good = deploy(scenario.version(), scenario.version("values", kind="file"))
    bad = deploy(scenario.version(), values)
    assert deploy(request=rollback(scenario)).release == good.release
    assert "rolled_back_state" in get_risks(scenario.submit(release=bad.release, kind="rollback"))


def test_environment_page_tells_good_states_from_rolled_back_ones(scenario, deploy, client):
    oldest, good, bad = deploy(), deploy(), deploy()
    deploy(request=rollback(scenario))
    client.force_login(factories.person("priya"))
    page = client.get("/projects/payments/environments/staging/").content.decode()
    offered = [f">Roll back to {request.release}</a>" in page for request in (oldest, good, bad)]
    assert offered == [True, False, False]
    assert f">Return to {bad.release}</a>" in page


def test_failed_rollback_can_be_retried(scenario, deploy):
    good, _ = deploy(), deploy()
    deploy(request=rollback(scenario), result="failed")
    assert deploy(request=rollback(scenario)).release == good.release


@pytest.fixture
def later(monkeypatch):
    """Move the clock four days ahead."""
    now = timezone.now
    return lambda: monkeypatch.setattr(timezone, "now", lambda: now() + timedelta(days=4))


def upload(version, report, **fields):
    stream = io.BytesIO(report)
    add_evidence(version, kind="junit", stream=stream, by=factories.person("priya"), **fields)


@pytest.mark.parametrize("limit", ["max_age_hours", "valid_until"])
def test_expired_evidence_warns_on_a_rollback_and_blocks_a_promotion(
    scenario, deploy, later, limit
):
    version, by_age = scenario.version(), limit == "max_age_hours"
    upload(version, junit(), valid_until=None if by_age else timezone.now() + timedelta(days=1))
    good, _ = deploy(version), deploy()
    scenario.policy("fresh", gates=[TESTS_PASS | ({"max_age_hours": 72} if by_age else {})])
    later()
    assert scenario.submit(version).state == "blocked"
    rollback_request = scenario.submit(release=good.release, kind="rollback")
    result = rollback_request.gate_results.get(name="tests")
    assert (rollback_request.state, result.outcome) == ("queued", "warn")
    assert "Expired evidence does not block a rollback" in result.detail


def test_missing_or_failing_evidence_still_blocks_a_rollback(scenario, deploy, later):
    version = scenario.version()
    good, _ = deploy(version), deploy()
    scenario.policy("fresh", gates=[TESTS_PASS | {"max_age_hours": 72}])
    rollback_request = scenario.submit(release=good.release, kind="rollback")
    assert rollback_request.state == "blocked"
    upload(version, junit(failed=1))
    later()
    assert reevaluate(rollback_request.number, by=get_system_user()).state == "blocked"
