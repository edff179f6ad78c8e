"""Rollbacks, emergency changes and running deployments do not wait for later risks."""

import pytest

from integrations.ci_gates.actions.check_gate import check_gate
from releases.clearance import check_clearance
from tests.deployments.inventory.reports import LOG4SHELL, trivy
from tests.releases.incidents.team import WITH_APPROVER
from tests.releases.risks.acceptance.team import CACHE, DATABASE, PATCHES, plan, read_hidden_fields

ENVIRONMENT = "/projects/orders/environments/production/"
FREE = {"approvals": []}


def request_recovery(team, kind):
    if kind == "emergency":
        return team.submit(kind=kind, incident="INC-1")
    team.ship(team.submit())
    team.version = team.running
    return team.roll_back(team.first, by=team.ben)


@pytest.mark.parametrize("kind", ["rollback", "emergency"])
@pytest.mark.parametrize("is_free", [False, True])
def test_approved_recovery_is_not_stopped(make_team, kind, is_free):
    team = make_team(**{kind: FREE} if is_free else {})
    request = request_recovery(team, kind)
    if not is_free:
        team.review(request, team.ann)
    team.report(plan(DATABASE))
    assert team.starts(team.refresh(request))
    assert team.get_risk(request, "adverse_fact")["reviewers"] == []


@pytest.mark.parametrize("kind", ["rollback", "emergency"])
def test_recovery_waits_for_a_risk_that_arrived_before_its_approval(team, kind):
    request = request_recovery(team, kind)
    submit = team.open_form(request, team.ann)
    team.report(plan(DATABASE))
    assert submit() == "awaiting_approval"
    assert team.review(request, team.ann) == "queued"


def test_known_risk_ends_the_approval_free_path_of_an_emergency(make_team):
    team = make_team(emergency=FREE)
    request = team.submit(plan(DATABASE), kind="emergency", incident="INC-1")
    assert request.state == "awaiting_approval"
    team.ship(request)


@pytest.mark.parametrize("is_composed", [False, True])
def test_requester_accepts_what_the_rollback_dialog_shows(make_team, is_composed):
    team = make_team(rollback=FREE, deployed=[trivy(LOG4SHELL)])
    artifacts = ["api", "worker"][: 1 + is_composed]
    if is_composed:
        team.ship(team.request(team.build("ben", artifact="worker")))
    team.ship(team.request(*(team.build("ben", artifact=name) for name in artifacts)))
    browser = team.browser(team.ann)

    def open_dialog():
        page = browser.get(f"{ENVIRONMENT}?rollback=default").text
        dialog = page.partition('<dialog id="roll-back"')[2].partition("</dialog>")[0]
        assert LOG4SHELL in dialog
        return read_hidden_fields(dialog) | {"reason": "Errors."}

    outdated = open_dialog()
    team.report(plan(CACHE), team.running)
    assert (
        "has a new serious risk"
        in browser.post(f"{ENVIRONMENT}rollback/", outdated, follow=True).text
    )
    assert browser.post(f"{ENVIRONMENT}rollback/", open_dialog()).status_code == 302
    request = team.production.change_requests.get(kind="rollback")
    assert team.starts(request)
    for code in ("vulnerability", "adverse_fact", "downgrade"):
        assert team.get_risk(request, code)["reviewers"] == [
            {"username": "ann", "coverage": "seen"}
        ]


@pytest.mark.parametrize("options", [{}, {"standard": PATCHES}])
def test_running_deployment_is_not_interrupted(make_team, options):
    team = make_team(**options)
    request = team.submit()
    if not options:
        team.approve(request, team.ann)
    job = {"run": "1", "commit": team.version.commit, "change_request": request.label}
    assert check_gate(team.production, **job, by=team.ci).decision == "approved"
    team.report(plan(DATABASE))
    team.report(trivy(LOG4SHELL))
    assert check_clearance(team.refresh(request)).granted


def test_rollback_from_the_api_names_its_requester(make_team):
    team = make_team(rollback=FREE, deployed=[trivy(LOG4SHELL)])
    request = team.ship(request_recovery(team, "rollback"))
    assert team.get_risk(request, "vulnerability")["reviewers"] == [
        {"username": "ben", "coverage": "covered"}
    ]


@pytest.mark.parametrize(
    ("options", "is_submitted"),
    [
        ({"rollback": FREE, "deployed": [trivy(LOG4SHELL)]}, False),
        ({"rollback": FREE}, True),
        ({"deployed": [trivy(LOG4SHELL)]}, False),
        ({"rollback": WITH_APPROVER, "deployed": [trivy(LOG4SHELL)]}, True),
    ],
)
def test_dialog_that_has_not_loaded_its_risks_accepts_none(make_team, options, is_submitted):
    team = make_team(**options)
    team.ship(team.submit())
    browser = team.browser(team.ann)
    form = read_hidden_fields(browser.get(ENVIRONMENT).text) | {"reason": "Errors."}
    response = browser.post(f"{ENVIRONMENT}rollback/", form)
    assert team.production.change_requests.filter(kind="rollback").exists() == is_submitted
    assert is_submitted or (LOG4SHELL in response.text and "Errors." in response.text)
