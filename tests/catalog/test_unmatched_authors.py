"""The list of unmatched authors, and claims to be one of them."""

import pytest

from catalog.actions.identity_claims import (
    claim_identity,
    confirm_identity_claim,
    reject_identity_claim,
)
from catalog.errors import InvalidInput, NotPermitted
from releases.errors import SelfApproval
from tests import factories
from tests.releases.team import Team, author
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

NOREPLY = "4711+ben@users.noreply.github.com"
DEPENDABOT = "49699333+dependabot[bot]@users.noreply.github.com"
IDENTITY = {"kind": "email", "value": NOREPLY}
PAGE = "/projects/orders/unmatched-authors/"


@cached_fixture
def team():
    return Team()


@pytest.mark.parametrize(
    ("commits", "is_unknown"),
    [
        (["ann noreply@github.com"], False),
        ([f"{DEPENDABOT} noreply@github.com"], False),
        (["ann copilot@github.com"], False),
        (["copilot@github.com"], True),
        (["noreply@github.com"], True),
        (["ann", "noreply@github.com"], True),
        (["noreply@anthropic.com noreply@github.com"], True),
    ],
)
def test_providers_need_no_account_but_hide_no_author(team, commits, is_unknown):
    assert bool(team.request(team.build(*commits)).unknown_authors) == is_unknown


@pytest.mark.parametrize(
    "email",
    [NOREPLY, "7-ben@users.noreply.gitlab.com", "ben@noreply.codeberg.org", "Ben+git@home.example"],
)
def test_the_warning_links_to_a_list_with_suggestions(team, email):
    request = team.request(team.build("ann noreply@github.com", DEPENDABOT, email))
    assert PAGE in team.read(request, team.ann)
    assert "Suggested account: ben" in team.browser(team.ann).get(PAGE).text
    [row] = create_api_client(team.ann).get(f"/api/v1{PAGE}").json()["results"]
    assert (row["value"], row["suggestions"]) == (email.lower(), ["ben"])


def test_a_claim_excludes_at_once_and_a_confirmation_keeps_the_approvals(db):
    team = Team(separation_of_duties={"second_approver": True})
    request = team.request(team.build(NOREPLY))
    team.browser(team.ben).post(f"{PAGE}claims/", IDENTITY)
    with pytest.raises(SelfApproval):
        team.approve(request, team.ben)
    assert team.approve(request, team.ann) == "awaiting_approval"
    team.browser(team.cai).post(f"{PAGE}claims/{team.ben.identity_claims.get().pk}/confirm/")
    assert team.refresh(request).state == "queued"
    assert "No unmatched authors" in team.browser(team.ann).get(PAGE).text


@pytest.mark.parametrize("decide", [confirm_identity_claim, reject_identity_claim])
def test_only_someone_else_with_a_say_in_every_project_decides(team, decide):
    team.build(NOREPLY)
    other = factories.project("lending")
    factories.version(other, authors=[author(NOREPLY)])
    factories.member("ben", other, "developer")
    claim = claim_identity(team.project, **IDENTITY, by=team.ben)
    for user in (team.ben, team.ci, team.cai, factories.member("vera", team.project, "viewer")):
        with pytest.raises(NotPermitted):
            decide(claim, by=user)
    decide(claim, by=factories.member("cai", other, "developer"))
    assert not team.ben.identity_claims.exists()


@pytest.mark.parametrize("decide", [confirm_identity_claim, reject_identity_claim])
def test_a_superuser_cannot_decide_their_own_claim(team, decide):
    team.build(NOREPLY)
    claim = claim_identity(team.project, **IDENTITY, by=factories.admin())
    with pytest.raises(NotPermitted, match="your own match request"):
        decide(claim, by=factories.admin())


@pytest.mark.parametrize(
    "value", ["ann@example.com", "noreply@github.com", "nobody@example.com", "\x00"]
)
def test_only_an_unmatched_author_can_be_claimed(team, value):
    team.build("ann noreply@github.com")
    with pytest.raises(InvalidInput):
        claim_identity(team.project, kind="email", value=value, by=team.ben)


def test_only_a_user_manager_links_an_author_directly(team):
    team.build(NOREPLY)
    for user, status in [(team.ann, 403), (factories.admin(), 302)]:
        assert (
            team.browser(user).post(f"{PAGE}link/", {**IDENTITY, "username": "ben"}).status_code
            == status
        )
        assert team.ben.identities.filter(value=NOREPLY).exists() == (status == 302)


@pytest.mark.parametrize("action", ["confirm", "reject"])
def test_a_viewer_cannot_decide_a_claim_on_the_page(team, action):
    team.build(NOREPLY)
    claim = claim_identity(team.project, **IDENTITY, by=team.ben)
    browser = team.browser(factories.member("vera", team.project, "viewer"))
    assert browser.post(f"{PAGE}claims/{claim.pk}/{action}/").status_code == 403


def test_claims_are_one_inbox_task_and_are_confirmed_together(team):
    addresses = {user: f"{user.username}@home.example" for user in (team.ann, team.ben, team.cai)}
    version = team.build(*addresses.values())
    claims = [
        claim_identity(team.project, kind="email", value=value, by=user).pk
        for user, value in addresses.items()
    ]
    text = team.read(team.request(version), team.ann)
    assert "whose address is not verified yet" in text and "not linked" not in text
    ann, viewer = map(team.browser, (team.ann, factories.member("vera", team.project, "viewer")))
    assert [browser.get("/").text.count(PAGE) for browser in (ann, viewer)] == [1, 0]
    url = f"{PAGE}claims/confirm/"
    assert viewer.post(url, {"claims": claims}).status_code == 403
    assert ann.post(url, {"claims": claims[:1]}).status_code == 403
    ann.post(url, {"claims": claims})
    assert [user.identity_claims.count() for user in addresses] == [1, 0, 0]
    assert PAGE not in ann.get("/").text
