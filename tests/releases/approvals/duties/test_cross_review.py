"""Cross review and the second approver, with the Small team preset."""

import pytest
from django.utils import timezone

from catalog.errors import InvalidState, NotPermitted
from releases.actions.confirm_waiver import confirm_waiver
from releases.actions.decline_waiver_request import decline_waiver_request
from releases.errors import AlreadyDecided, NotAnApprover, SelfApproval
from releases.policy.baselines.effective import EffectivePolicy
from releases.policy.document import Policy
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.catalog.protection.helpers import tightens
from tests.portal.pages.sample_project import FAILED, PASSED
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.team import Team, author
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

WAITING = "awaiting_approval"
SMALL_TEAM = get_policy_presets()["small-team"]["document"]


@cached_fixture
def team():
    return Team(roles=[("ben", "security")])


@pytest.mark.parametrize("size", [2, 3, 7])
@pytest.mark.parametrize("requester", ["ci", "ben"])
def test_a_team_in_which_everyone_commits_can_ship_revert_and_roll_back(db, size, requester):
    team = Team(size)
    by, names = getattr(team, requester), [user.username for user in team.members]
    team.ship(team.request(team.build(*names, "contractor", " ".join(names)), by=by))
    revert = team.ship(team.request(team.build("ann", by=by), by=by))
    team.ship(team.request(team.build(*names), by=by, kind="emergency", reason="An outage."))
    rollback = team.ship(team.roll_back(revert, by=team.ben))
    assert rollback.approvals.count() == 1


def test_each_author_needs_another_person(team):
    request = team.request(team.build("ann", "ben", "cai"))
    assert "Someone else must also review" in team.read(request, team.ann)
    assert team.approve(request, team.ann) == WAITING
    page = team.read(request, team.ben)
    assert f"{team.ann.display_name} cannot be the only approver" in page
    assert "1 of 2" in page
    assert "Yours is the last required review" in page
    assert team.approve(request, team.ben) == "queued"


def test_one_approval_is_enough_from_someone_who_wrote_nothing(team):
    request = team.request(team.build("ann"))
    assert team.ann.pk not in request.waiting_for
    assert team.approve(request, team.cai) == "queued"


def test_without_a_commit_list_no_author_approves_alone(team):
    request = team.request(team.build(authors=[author("ann"), author("ben")]))
    assert team.approve(request, team.ann) == WAITING
    assert team.approve(request, team.ben) == "queued"


def test_an_author_does_not_cover_their_own_role(db):
    rules = [*SMALL_TEAM["approvals"], {"name": "security", "roles": ["security"], "required": 1}]
    team = Team(roles=[("ben", "security")], approvals=rules)
    request = team.request(team.build("ben"))
    assert team.approve(request, team.ben, team.ann) == WAITING
    assert team.approve(request, team.cai) == "queued"


def test_an_unknown_author_needs_two_people(team):
    request = team.request(team.build("4711+ben@users.noreply.github.com"))
    assert team.approve(request, team.ben) == WAITING
    assert team.approve(request, team.cai) == "queued"


@pytest.mark.reasons("second_person")
def test_an_unknown_author_needs_two_people_without_approval_rules_too(db):
    team = Team(approvals=[])
    request = team.request(team.build("stranger"))
    assert team.approve(request, team.ben) == WAITING
    assert team.approve(request, team.cai) == "queued"


def test_a_confirmation_is_no_approval(team):
    request = team.request(team.build("cai", by=team.ann), by=team.ben)
    for user in (team.ann, team.ben):
        with pytest.raises(SelfApproval, match="You can endorse"):
            team.approve(request, user)
        assert team.endorse(request, user) == WAITING
    assert "You endorsed. Waiting for" in team.browser(team.ben).get("/", follow=True).text
    with pytest.raises(AlreadyDecided, match="already endorsed"):
        team.endorse(request, team.ann)
    with pytest.raises(NotAnApprover):
        team.endorse(request, team.cai)
    assert team.approve(request, team.cai) == "queued"


def test_a_requester_confirms_in_the_browser_and_the_api_until_the_statement_changes(team):
    version = team.build("ann", "ben")
    request = team.request(version, by=team.ann)
    body = {"statement_digest": request.statement.digest}
    assert f"/change-requests/{request.label}/confirm/" in team.read(request, team.ann)
    page = team.browser(team.ann).post(
        f"/change-requests/{request.label}/confirm/", body, follow=True
    )
    assert "You endorsed this request" in page.text

    team.upload(version, PASSED + b" ")
    assert team.approve(team.refresh(request), team.ben) == WAITING
    assert team.ann.pk in request.waiting_for
    url, body = (
        f"/api/v1/change-requests/{request.number}/confirm/",
        {"statement_digest": request.statement.digest},
    )
    viewer = factories.member("vera", team.project, "viewer")
    assert create_api_client(viewer).post(url, body, format="json").status_code == 403
    result = create_api_client(team.ann).post(url, body, format="json").json()
    assert result["state"] == "queued"
    assert [row["person"]["username"] for row in result["approvals"]] == ["ben"]
    assert [row["username"] for row in result["rules"][0]["confirmed_by"]] == ["ann"]


def test_an_author_who_uploads_a_report_can_only_confirm(team):
    version = team.build("ann", "ben", report=None)
    team.upload(version, by=team.ann)
    with pytest.raises(SelfApproval, match="uploaded"):
        team.approve(team.request(version), team.ann)


def test_a_stored_policy_accepts_neither_authors_nor_confirmations(db):
    team = Team(separation_of_duties={"unknown_authors": "allow"})
    version = team.build("ann")
    request = team.request(version, by=team.ben)
    with pytest.raises(SelfApproval, match="authored a commit"):
        team.approve(request, team.ann)
    with pytest.raises(NotAnApprover, match="accepts no endorsements"):
        team.endorse(request, team.ben)


def test_an_author_and_their_delegate_count_once(db):
    team = Team(protected=False, roles=[("ben", "security")])
    delegate(team, team.ben, "security", team.cai)
    request = team.request(team.build("ann", "ben"))
    assert team.approve(request, team.cai) == WAITING
    with pytest.raises(AlreadyDecided):
        team.approve(request, team.ben)
    assert team.approve(request, team.ann) == "queued"


def test_the_waiver_of_an_author_needs_a_second_person(team):
    request = team.request(team.build("ann", "ben", report=FAILED), by=team.ann)
    waiver = team.waive(request, by=team.ben)
    assert team.refresh(request).state == "blocked"
    assert f"/waivers/{waiver.pk}/" in team.read(request, team.ann)
    with pytest.raises(SelfApproval):
        confirm_waiver(waiver, by=team.ben)
    with pytest.raises(NotPermitted):
        confirm_waiver(waiver, by=factories.member("vera", team.project, "viewer"))
    browser = team.browser(team.ann)
    assert "requested a waiver of the gate tests" in browser.get("/").text
    assert "Confirm waiver" in browser.get(f"/waivers/{waiver.pk}/").text
    browser.post(f"/waivers/{waiver.pk}/confirm/")
    team.ship(team.refresh(request))


def test_a_declined_waiver_cannot_be_confirmed(team):
    request = team.request(team.build("ben", report=FAILED))
    waiver = team.waive(request, by=team.ben)
    decline_waiver_request(request.waiver_requests.get(), reason="Fix it.", by=team.ben)
    with pytest.raises(InvalidState):
        confirm_waiver(waiver, by=team.ann)


def test_an_author_reviews_an_emergency_if_everyone_is_one(team):
    request = team.ship(
        team.request(team.build("ann", "ben", "cai"), kind="emergency", reason="An outage.")
    )
    assert request.review.owner == team.cai


@pytest.mark.parametrize(
    ("strict", "lenient"),
    [
        ({}, {"second_approver": True}),
        ({"second_approver": True}, {"unknown_authors": "allow"}),
        ({"authors": "exclude"}, {"authors": "cross_review"}),
    ],
)
def test_the_stricter_setting_tightens_and_wins_in_a_baseline(strict, lenient):
    strict, lenient = (SMALL_TEAM | {"separation_of_duties": each} for each in (strict, lenient))
    assert tightens(strict, lenient)
    assert not tightens(lenient, strict)
    baseline = Policy.from_document(strict)
    combined = EffectivePolicy(Policy.from_document(lenient), {"company": baseline}).policy
    assert (combined.unknown_authors, combined.cross_review) == (baseline.unknown_authors, False)


def test_two_people_who_split_the_steps_are_told_how_to_go_on(db):
    team = Team(2)
    [blocker] = team.request(team.build("ann", by=team.ann), by=team.ben).blocking
    assert "let one person or CI register, release and request it" in blocker


def test_sole_author_is_not_listed_as_eligible(team):
    request = team.request(team.build("ben"))
    [rule] = team.browser(team.ben).get(f"/change-requests/{request.label}/").context["rules"]
    assert "Cai" in str(rule.eligible) and "Ben" not in str(rule.eligible)
    url = f"/api/v1/change-requests/{request.number}/"
    [rule] = create_api_client(team.ben).get(url).json()["rules"]
    assert [row["username"] for row in rule["eligible"]] == ["ann", "cai"]
    [excluded] = rule["excluded"]
    assert excluded["username"] == "ben" and "authored a commit" in excluded["why"]


def test_point_in_time_view_names_the_second_person(team):
    url = "/projects/orders/environments/production/at/"
    request = team.request(team.build("ben"), by=team.ann)
    team.approve(request, team.ben)
    team.endorse(request, team.ann)
    team.ship(request)
    page = team.browser(team.admin).get(url)
    assert "endorsed the work of others" in page.text
    [event] = page.context["moment"].decision.endorsements
    assert event.actor == team.ann.pseudonym

    request = team.request(team.build("ann", "ben"))
    team.approve(request, team.ann, team.ben)
    team.ship(request)
    response = create_api_client(team.admin).get(
        f"/api/v1{url}", {"time": timezone.now().isoformat()}
    )
    decision = response.json()["decision"]
    assert sorted(row["name"] for row in decision["signatures"]) == ["Ann", "Ben"]
    assert decision["endorsements"] == []
