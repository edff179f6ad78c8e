"""Who may accept a vulnerability that runs in a protected environment."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import NotPermitted
from catalog.protection.reviewers import find_reviewers
from deployments.actions.accept_finding import accept_finding
from releases.errors import SelfApproval
from tests.catalog.protection.helpers import proposed
from tests.deployments.inventory.feeds import advisory, publish, run_workers
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, LOG4SHELL_GHSA, sbom, upload
from tests.releases.approvals.duties.helpers import delegate
from tests.releases.team import Team
from tests.support.api_clients import create_api_client

pytestmark = pytest.mark.django_db

SECURITY = [("sam", "security")]


def deploy(team, mirror, *authors, by=None):
    version = team.build(*authors)
    upload(version, sbom(LOG4J))
    team.first = team.ship(team.request(version, by=by))
    [finding] = publish(mirror, advisory())
    return finding


def accept(finding, user):
    return accept_finding(finding, reason="Not reachable.", by=user).state


def read(team, finding, user):
    return team.browser(user).get(f"/findings/{finding.pk}/").text


def test_error_for_the_requester_names_who_can_accept(mirror):
    team = Team(roles=SECURITY)
    finding = deploy(team, mirror, "ben", by=team.ann)

    with pytest.raises(SelfApproval, match="Sam"):
        accept(finding, team.ann)
    with pytest.raises(NotPermitted):
        accept(finding, team.cai)
    page = read(team, finding, team.ann)
    assert "Accept the risk?" not in page
    assert "Sam can accept the risk." in page
    assert accept(finding, team.sam) == "accepted"


@pytest.mark.parametrize(
    ("authors", "is_requester"), [(["ann"], False), (["ann", "ben"], False), (["ann"], True)]
)
def test_team_of_two_accepts_together(mirror, authors, is_requester):
    team = Team(2, roles=[("vic", "viewer")])
    finding = deploy(team, mirror, *authors, by=team.ann if is_requester else None)

    change = proposed(lambda: accept(finding, team.ann))

    assert run_workers()[0].state == "open"
    assert set(find_reviewers(change)) == {team.ben, team.admin}
    assert change.get_absolute_url() in team.browser(team.ben).get("/").text
    assert change.get_absolute_url() in read(team, finding, team.ben)
    for user in (team.ann, team.vic):
        assert change.get_absolute_url() not in team.browser(user).get("/").text
        with pytest.raises(NotPermitted):
            approve_config_change(change, by=user)
    assert approve_config_change(change, by=team.ben).state == "applied"
    assert run_workers()[0].state == "accepted"


def test_api_returns_the_proposal(mirror):
    team = Team(2)
    url = f"/api/v1/findings/{deploy(team, mirror, 'ann').pk}/accept/"
    response = create_api_client(team.ann).post(url, {"reason": "Not reachable."})
    assert (response.status_code, "config_change" in response.json()) == (202, True)


def test_author_is_refused_without_cross_review(mirror):
    team = Team(separation_of_duties={"unknown_authors": "block"})
    with pytest.raises(SelfApproval, match="Ask a project administrator"):
        accept(deploy(team, mirror, "ann"), team.ann)


def test_delegate_of_the_requester_is_refused(mirror):
    team = Team(roles=SECURITY)
    finding = deploy(team, mirror, "ben", by=team.ann)
    team.project.environments.update(protected=False)
    delegate(team, team.ann, "release-manager", team.cai)
    team.protect()
    with pytest.raises(SelfApproval, match="delegate"):
        accept(finding, team.cai)


def test_rollback_does_not_make_the_author_independent(mirror):
    team = Team()
    finding = deploy(team, mirror, "ann")
    team.ship(team.request(team.build("ben")))
    team.ship(team.roll_back(team.first, by=team.ben))
    run_workers()
    assert proposed(lambda: accept(finding, team.ann))


def test_author_accepts_alone_without_protection(mirror):
    team = Team(protected=False)
    assert accept(deploy(team, mirror, "ann"), team.ann) == "accepted"


@pytest.mark.parametrize("cause", ["exploited", "withdrawn", "accepted"])
def test_proposal_ends_when_the_finding_changes(mirror, cause):
    team = Team(roles=SECURITY)
    finding = deploy(team, mirror, "ann")
    change = proposed(lambda: accept(finding, team.ann))

    {
        "exploited": lambda: mirror.set_exploited(LOG4SHELL),
        "withdrawn": lambda: mirror.withdraw(LOG4SHELL_GHSA),
        "accepted": lambda: accept(finding, team.sam),
    }[cause]()
    publish(mirror)

    change.refresh_from_db()
    assert change.state == "outdated"
