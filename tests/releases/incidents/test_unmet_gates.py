"""An expired waiver or a vulnerability does not block the rollback to a recent good state."""

import pytest
from django.utils import timezone

from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.history.rollback_links import get_rollback_url
from releases.models import ChangeRequest, Waiver
from tests.deployments.inventory.reports import LOG4SHELL, sarif, trivy
from tests.deployments.stop.support import stop
from tests.guarantees.one_person.case import tomorrow
from tests.guarantees.rules.changes import build_junit
from tests.releases.incidents.team import SMALL_TEAM, WITH_APPROVER, get_codes
from tests.releases.risks.acceptance.team import gate, read_hidden_fields

SCAN = gate("vulnerabilities", "evidence.critical == 0")


@pytest.fixture
def make_scanned(make_team):
    return lambda **changes: make_team(
        gates=[*SMALL_TEAM["gates"], SCAN], deployed=[trivy()], **changes
    )


def new_vulnerability(team):
    team.ship(team.submit(trivy()))
    team.report(trivy(LOG4SHELL), team.running)


def waived_vulnerability(team):
    ship_waived(team, team.submit(trivy(LOG4SHELL)), "check")


def waived_test(team):
    request = team.submit(trivy())
    team.upload(team.version, build_junit(["flaky"]))
    ship_waived(team, team.refresh(request), "tests")


def expired_waiver(team):
    waived_test(team)
    Waiver.objects.update(expires_at=timezone.now())


def ship_waived(team, request, name):
    waive_gate(request.number, gate=name, reason="Known.", expires_at=tomorrow(), by=team.sam)
    team.ship(team.refresh(request))
    team.running = team.version
    team.ship(team.submit(trivy()))


@pytest.mark.reasons("unmet_gate")
@pytest.mark.parametrize("cause", [new_vulnerability, expired_waiver, waived_vulnerability])
@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({}, "queued"),
        ({"rollback": WITH_APPROVER}, "awaiting_approval"),
        ({"rollback": {"approvals": []}}, "awaiting_approval"),
        ({"rollback": {"approvals": []}, "approvals": []}, "awaiting_approval"),
    ],
)
def test_it_needs_an_approver_unless_the_rollback_is_immediate(make_scanned, cause, changes, state):
    team = make_scanned(**changes)
    cause(team)
    rollback = team.restore()
    assert rollback.state == state
    assert team.ben.pk not in rollback.waiting_for
    assert team.get_risk(team.ship(rollback), "unmet_gate")["reviewers"]


@pytest.mark.parametrize(
    ("findings", "changes", "state"),
    [
        ([LOG4SHELL], {}, "queued"),
        ([f"{LOG4SHELL}-log4j-core"], {"rollback": WITH_APPROVER}, "awaiting_approval"),
        ([LOG4SHELL, "sql-injection"], {}, "blocked"),
    ],
)
def test_gate_on_sarif_exempts_only_vulnerabilities(make_team, findings, changes, state):
    gates = [*SMALL_TEAM["gates"], gate("sarif", "evidence.critical == 0")]
    team = make_team(gates=gates, deployed=[sarif()], **changes)
    team.ship(team.submit(sarif()))
    team.report(sarif(*findings), team.running)
    assert team.restore().state == state


@pytest.mark.parametrize("cause", [new_vulnerability, expired_waiver])
def test_older_state_stays_blocked(make_scanned, cause):
    team = make_scanned()
    cause(team)
    team.let_pass(73)
    assert team.restore().state == "blocked"


@pytest.mark.parametrize("cause", [waived_test, waived_vulnerability])
def test_revoked_waiver_blocks(make_scanned, cause):
    team = make_scanned()
    cause(team)
    revoke_waiver(Waiver.objects.get(), reason="It is real.", by=team.sam)
    assert "was revoked" in team.restore().blocking[0]


def test_expired_waiver_covers_no_other_failure(make_scanned):
    team = make_scanned()
    expired_waiver(team)
    team.upload(team.running, build_junit(["flaky", "new"]))
    assert team.restore().state == "blocked"


def test_gate_of_a_baseline_needs_an_approver(team):
    new_vulnerability(team)
    team.add_baseline(gates=[SCAN])
    rollback = team.restore()
    assert rollback.state == "awaiting_approval"
    assert {"unmet_gate", "not_immediate"} <= get_codes(rollback)


@pytest.mark.parametrize("surface", ["page", "outdated page", "api"])
def test_stop_submits_a_rollback_with_a_serious_risk(make_scanned, surface):
    team = make_scanned()
    failing = team.submit(trivy())
    team.upload(team.version, build_junit(["flaky"]))
    team.waive(team.refresh(failing), by=team.sam)
    team.ship(team.refresh(failing))
    hung, browser = team.submit(trivy()), team.browser(team.ben)
    team.approve(hung, team.ann)
    assert team.starts(hung)
    url, form = f"/change-requests/{hung.label}/stop/", {"reason": "Hung."}
    Waiver.objects.update(expires_at=timezone.now())
    if surface == "outdated page":
        page = browser.post(url, form | {"risks": "none"}, follow=True).text
        assert "No rollback was submitted" in page
        assert get_rollback_url(team.production) in page
    if surface == "api":
        assert not stop(hung, by=team.ben)["rollback_error"]
    else:
        page = browser.get(url).text
        assert "By rolling back, you accept this risk" in page
        browser.post(url, read_hidden_fields(page) | form)
    rollback = ChangeRequest.objects.get(kind="rollback")
    assert (rollback.state, bool(rollback.shown_findings)) == ("queued", surface != "api")
