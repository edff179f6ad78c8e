"""A rollback restores everything that a change replaced, also if it came in separate releases."""

import io
import re
from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.utils import timezone

from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.models import get_system_user
from deployments.live_state.rollback import plan_redeployment, roll_back
from releases.actions.add_evidence import add_evidence
from releases.actions.add_quarantine import add_quarantine
from releases.actions.reevaluate import reevaluate
from releases.actions.waive import waive_gate
from releases.context.change import ChangeContext
from releases.errors import Quarantined, SelfApproval
from releases.evaluation.evaluator import evaluate
from releases.models import Release
from releases.policy.baselines.effective import get_effective_policy
from releases.quarantine.lookup import is_quarantined_expression
from releases.simulation.policy_replay import replay_effective_policy
from tests import factories
from tests.integrations.alerts.test_alerts import Monitor
from tests.releases.history.test_automatic_reactions import fire
from tests.releases.history.test_rollbacks import rollback
from tests.releases.scenario import TESTS_PASS, junit
from tests.releases.team import Team

PAGE = "/projects/payments/environments/staging/"


def contents(request):
    return {version.version for version in request.release.artifact_versions.all()}


def refresh(request):
    return reevaluate(request.number, by=get_system_user())


def upload(release, **results):
    add_evidence(release, kind="junit", stream=io.BytesIO(junit(**results)), by=factories.admin())


def quarantine(subject):
    add_quarantine(subject, reason="It is broken.", by=factories.admin())


def replay(environment):
    environment.refresh_from_db()
    return replay_effective_policy(get_effective_policy(environment), environment)


def list_quarantined():
    return set(Release.objects.filter(is_quarantined_expression()))


@pytest.fixture
def past(scenario, deploy):
    return SimpleNamespace(
        pair=deploy(scenario.model(version="6"), scenario.version(version="1.0.0")),
        image=deploy(scenario.version(version="1.1.0")),
        bad=deploy(scenario.model(version="7"), scenario.version(version="1.3.0")),
    )


def test_rollback_restores_the_versions_that_last_ran_together(scenario, deploy, past):
    request = rollback(scenario)
    assert contents(request) == {"6", "1.1.0"}
    with pytest.raises(AlreadyExists):
        rollback(scenario)
    deploy(request=request)
    past.bad.refresh_from_db()
    assert past.bad.state == "rolled_back"
    assert rollback(scenario).release == past.pair.release


def test_dialog_lists_each_item_and_creates_no_release(scenario, deploy, past, client):
    deploy(scenario.version(version="1.4.0"))
    deploy(
        scenario.model(version="8"),
        scenario.version(version="1.5.0"),
        scenario.version("worker", "9"),
    )
    client.force_login(factories.person("priya"))
    page = client.get(PAGE).text
    for text in ("8 → 7", "1.5.0 → 1.4.0", "stays at 9 (no earlier version"):
        assert text in page
    with pytest.raises(NotPermitted):
        roll_back(scenario.staging, reason="It fails.", by=factories.person("vera"))
    assert not Release.objects.exclude(composed_for=None).exists()
    assert client.post(f"{PAGE}rollback/", {"reason": "It fails."}).status_code == 302
    request = scenario.staging.change_requests.latest("number")
    assert "worker stays at 9" in str(request.risks)
    assert contents(request) == {"7", "1.4.0"}


def test_dialog_submits_only_what_it_showed(scenario, past, client):
    def submit(page):
        shown = re.search(r'name="shown" value="([^"]+)"', page.text)[1]
        return client.post(f"{PAGE}rollback/", {"reason": "It fails.", "shown": shown})

    client.force_login(factories.person("priya"))
    page = client.get(PAGE)
    quarantine(past.image.release)
    refused = submit(page)
    assert (refused.status_code, "versions to restore have changed" in refused.text) == (409, True)
    assert submit(refused).status_code == 302
    assert scenario.staging.change_requests.get(kind="rollback").release == past.pair.release


def test_copy_of_a_composed_release_is_never_a_rollback(scenario, deploy, past):
    request = rollback(scenario)
    copy = scenario.create_release(*request.release.artifact_versions.all())
    with pytest.raises(InvalidInput, match="never was"):
        scenario.submit(release=copy, kind="rollback")
    deploy(request=request)
    deploy(kind="emergency", incident="INC-1")
    with pytest.raises(InvalidInput, match="never was"):
        scenario.submit(release=copy, kind="rollback")
    assert rollback(scenario).release == request.release


@pytest.mark.reasons("composed_release")
def test_composed_release_only_restores_its_own_environment(scenario, deploy, past):
    release = deploy(request=rollback(scenario), result="failed").release
    assert "Submit it as a rollback" in scenario.submit(release=release).blocking[0]
    elsewhere = {"release": release, "environment": scenario.production}
    with pytest.raises(InvalidInput, match="never was"):
        scenario.submit(**elsewhere, kind="rollback")
    assert "another environment" in scenario.submit(**elsewhere).blocking[0]


@pytest.mark.reasons("skipped_versions")
def test_quarantine_of_a_source_blocks_the_rollback_and_the_next_one_skips_it(
    scenario, past, client
):
    request = rollback(scenario)
    quarantine(past.image.release)
    assert f"Release {past.image.release} is quarantined" in refresh(request).blocking[0]
    assert list_quarantined() == {past.image.release, request.release}
    client.force_login(factories.person("priya"))
    assert "payments-api 1.1.0, because of a quarantine" in client.get(PAGE).text
    further = rollback(scenario)
    assert further.release == past.pair.release
    assert "goes back past payments-api 1.1.0." in str(further.risks)
    assert "goes back past" not in str(request.risks)


def test_quarantine_of_a_version_that_is_left_out_does_not_count(scenario, past):
    quarantine(past.pair.release.artifact_versions.get(version="1.0.0"))
    request = rollback(scenario)
    assert (request.state, contents(request)) == ("queued", {"6", "1.1.0"})


@pytest.mark.parametrize("scope", [{}, {"per_release": True}])
def test_reports_of_a_source_cover_only_its_items(scenario, past, scope):
    scenario.policy(
        "tested", gates=[{**TESTS_PASS, "applies_to": {"kinds": ["image", "model"]}, **scope}]
    )
    upload(past.image.release)
    request = rollback(scenario)
    assert len(request.blocking) == 1
    upload(past.pair.release)
    assert refresh(request).state == "queued"
    upload(scenario.create_release(*past.image.release.artifact_versions.all()), failed=1)
    assert refresh(request).state == "blocked"


@pytest.mark.parametrize("scope", [{}, {"per_release": True}])
def test_waiver_of_a_source_covers_only_its_items(scenario, deploy, scope):
    worker = deploy(scenario.version("worker"))
    scenario.policy("tested", gates=[TESTS_PASS | scope])
    waived, tomorrow = scenario.submit(), timezone.now() + timedelta(days=1)
    waive_gate(
        waived.number,
        gate="tests",
        reason="None yet.",
        expires_at=tomorrow,
        by=factories.person("sofia"),
    )
    deploy(request=waived)
    bad = scenario.create_release(scenario.version(), scenario.version("worker"))
    upload(bad)
    deploy(release=bad)
    request = rollback(scenario)
    assert len(request.blocking) == 1
    upload(worker.release)
    assert refresh(request).state == "queued"


def test_each_source_must_have_met_the_prerequisites(scenario, deploy):
    def promote(*versions):
        return deploy(release=deploy(*versions).release, environment=scenario.production)

    scenario.set_executor("manual", scenario.production)
    unstaged = deploy(scenario.model(), environment=scenario.production)
    scenario.policy("staged", only=scenario.production, requires={"verified_in": ["staging"]})
    promote(scenario.version())
    promote(scenario.version(), scenario.model())
    request = roll_back(scenario.production, reason="It fails.", by=factories.person("priya"))
    assert f"Release {unstaged.release} has not been deployed to staging" in request.blocking[0]
    deploy(release=unstaged.release)
    assert refresh(request).state == "queued"
    assert [row.number for row in replay(scenario.production).open] == [request.number]


def test_approved_state_is_composed_after_a_failed_deployment(scenario, deploy, past):
    deploy(scenario.version(version="1.4.0"))
    deploy(scenario.model(), result="failed")
    plan = plan_redeployment(scenario.staging, {"fraud-model"})
    assert contents(deploy(release=plan, kind="rollback")) == {"7", "1.4.0"}
    deploy(scenario.model(), result="failed")
    quarantine(past.bad.release)
    with pytest.raises(Quarantined):
        scenario.submit(release=plan, kind="rollback")


def test_team_of_two_rolls_back_releases_that_each_of_them_created(db):
    team = Team(size=2)
    team.ship(team.request(team.build("ann"), by=team.ann))
    team.ship(team.request(team.build("ben", artifact="worker"), by=team.ben))
    team.ship(team.request(team.build("ann"), team.build("ann", artifact="worker")))
    request = roll_back(team.production, reason="Errors.", by=team.ann)
    assert len(request.release.sources) == 2
    assert "created release" in evaluate(ChangeContext(request)).involvement.direct[team.ben.pk]
    with pytest.raises(SelfApproval):
        team.approve(request, team.ann)
    team.ship(request)


def test_named_release_is_restored_alone_with_a_risk(scenario, past):
    partial, whole = rollback(scenario, release=past.image.release), rollback(scenario)
    assert contents(partial) == {"1.1.0"}
    assert "keeps fraud-model 7" in str(partial.risks)
    assert "partial_rollback" not in str(whole.risks)


def test_alert_about_the_model_restores_the_pair_once(scenario, past):
    monitor = Monitor(scenario, reaction="rollback")
    first, second = (fire(monitor, key, gatehouse_artifact="fraud-model") for key in "ab")
    assert first.change_request == second.change_request
    assert contents(first.change_request) == {"6", "1.1.0"}


@pytest.mark.reasons("never_approved")
def test_report_only_source_needs_an_approver(scenario, past):
    scenario.staging.change_requests.filter(pk=past.image.pk).update(report_only=True)
    assert rollback(scenario).state == "awaiting_approval"
