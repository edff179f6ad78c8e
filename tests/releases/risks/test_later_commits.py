"""Objections, rejections and quarantines follow a commit into the commits that contain it."""

import pytest

from releases.actions.add_quarantine import add_quarantine
from releases.actions.comment import add_comment
from releases.actions.reject import reject
from releases.actions.withdraw import withdraw
from releases.reasons import Effect
from releases.reasons.stored import get_reasons
from tests.releases.reruns import request_build, request_rebuild
from tests.releases.team import Team
from tests.support.broker import capture_tasks


@pytest.fixture
def team(db):
    team = Team(2)
    team.first = team.ship(team.request(team.build("ben")))
    return team


def object_to(team, request):
    return add_comment(request.number, text="Add a limit.", kind="changes_asked", by=team.ann)


def refuse(team, request):
    reject(request.number, statement_digest=request.statement.digest, comment="No.", by=team.ann)


def quarantine_release(team, request):
    add_quarantine(request.release, reason="It corrupts data.", by=team.ann)


def quarantine_version(team, request):
    add_quarantine(request.release.artifact_versions.get(), reason="It leaks.", by=team.ann)


def build_again(team, version):
    return team.build(commit=version.commit, authors=version.authors)


def get_risks(team, request, code="open_objection"):
    return [row for row in get_reasons(team.refresh(request), Effect.RISK) if row.code == code]


@pytest.mark.parametrize("state", ["awaiting_approval", "withdrawn", "superseded", "rejected"])
def test_objection_follows_commit_until_its_author_resolves_it(team, state):
    version = team.build("ben")
    first = request_build(team, version)
    comment = object_to(team, first)
    if state == "withdrawn":
        withdraw(first.number, by=team.ci)
    elif state == "rejected":
        refuse(team, first)
    elif state == "superseded":
        request_rebuild(team, first)
    assert team.refresh(first).state == state
    later = team.request(team.build("ben"))
    add_comment(first.number, text="Done.", answers=comment.pk, by=team.ben)
    [risk] = get_risks(team, later)
    assert risk.is_serious and list(risk.user_ids) == [team.ann.pk]
    assert (risk.params["change_request"], risk.params["comment"]) == (first.number, comment.pk)
    assert f"requested changes to commit {version.commit[:8]}" in team.read(later, team.ann)
    assert bool(get_risks(team, later, "refused_commit")) == (state == "rejected")
    page = team.browser(team.ann).get(f"/change-requests/{first.label}/")
    assert 'name="answers"' in page.text
    with capture_tasks() as tasks:
        add_comment(first.number, text="Thanks.", answers=comment.pk, by=team.ann)
    assert ("releases.reevaluate", later.number) in tasks
    assert not get_risks(team, later)


@pytest.mark.parametrize("act", [object_to, refuse, quarantine_release, quarantine_version])
def test_fact_reaches_open_requests_with_the_commit(team, act):
    version = team.build("ben")
    first, rebuilt = team.request(version), team.request(build_again(team, version))
    later, other = team.request(team.build("ben")), team.request(team.build("ben", artifact="web"))
    with capture_tasks() as tasks:
        act(team, first)
    for request, count in ((rebuilt, 1), (later, 1), (other, 0)):
        assert (("releases.reevaluate", request.number) in tasks) == bool(count)
        assert [row["severity"] for row in team.refresh(request).risks].count("serious") == count


def test_objection_ends_when_commit_is_deployed_with_approval(team):
    object_to(team, team.request(team.build("ben")))
    version = team.build("ben")
    later = team.request(version)
    object_to(team, later)
    team.ship(team.refresh(later))
    assert not get_risks(team, team.request(build_again(team, version)))
    assert not get_risks(team, team.request(team.build("ben")))
    assert not get_risks(team, team.roll_back(team.first, by=team.ann))


def test_deployment_without_approval_does_not_end_objection(db):
    team = Team(2, protected=False, approvals=[])
    version = team.build("ben")
    request = team.request(version)
    object_to(team, request)
    team.ship(request)
    assert get_risks(team, team.request(build_again(team, version)))


def test_objection_does_not_reach_older_request_or_unchanged_item(team):
    running = team.first.release.artifact_versions.get()
    older = team.request(team.build("ben", artifact="web"))
    object_to(team, team.request(running, team.build("ben", artifact="web")))
    assert not get_risks(team, older)
    assert not get_risks(team, team.request(build_again(team, running)))


def test_objection_survives_amending_the_last_commit(team):
    base = team.build("ben")
    object_to(team, team.request(team.build("ben")))
    assert get_risks(team, team.request(team.build("ben", authors_since=base.commit)))
