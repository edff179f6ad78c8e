"""The serious risks that only recovery can have. An approval-free rollback is its standard change."""

import pytest

from deployments.live_state.rollback import roll_back
from tests.releases.incidents.team import WITH_APPROVER

RULES = [
    {"name": "engineering", "roles": ["developer"], "required": 1},
    {"name": "schema", "roles": ["developer"], "required": 1, "when": {"paths": ["migrations/**"]}},
]


def ship(team, *artifacts, path="app.py"):
    source = {"changed_paths": [path], "other_commits": []}
    return team.ship(
        team.request(*(team.build("ben", artifact=name, **source) for name in artifacts))
    )


def guarded_paths(team):
    ship(team, "api", path="migrations/2.sql")
    return team.roll_back(team.first, by=team.ann)


def partial_rollback(team):
    _, good, _ = ship(team, "worker"), ship(team, "api"), ship(team, "api", "worker")
    return team.roll_back(good, by=team.ann)


def rolled_back_state(team):
    faulty = ship(team, "api")
    team.ship(team.roll_back(team.first, by=team.ann))
    return team.roll_back(faulty, by=team.ann)


def undoes_later_change(team):
    ship(team, "api", "worker"), ship(team, "api", "worker")
    fix = team.request(team.build("ben", artifact="worker"), kind="emergency", incident="INC-1")
    request = roll_back(team.production, reason="Errors.", by=team.ann)
    team.ship(fix)
    return team.refresh(request)


NEEDS_APPROVER = {
    guarded_paths: False,
    partial_rollback: False,
    rolled_back_state: True,
    undoes_later_change: True,
}
CODES = [cause.__name__ for cause in NEEDS_APPROVER]


@pytest.mark.parametrize("is_free", [True, False])
@pytest.mark.parametrize("cause", NEEDS_APPROVER)
def test_requester_or_an_approver_accepts_the_risk(make_team, cause, is_free):
    team = make_team(4, approvals=RULES, rollback={"approvals": []} if is_free else WITH_APPROVER)
    request, reviewer = cause(team), {"username": "ann", "coverage": "covered"}
    if NEEDS_APPROVER[cause] or not is_free:
        assert not team.starts(request)
        team.review(request, team.cai)
        reviewer = {"username": "cai", "coverage": "seen"}
    team.ship(request)
    assert reviewer in team.get_risk(request, cause.__name__)["reviewers"]
