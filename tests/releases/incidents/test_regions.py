"""Content that was rolled back in one production environment does not spread to the others."""

import re

import pytest

from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.unpin import unpin_environment
from releases.actions.withdraw import withdraw
from tests.releases.incidents.team import WITH_APPROVER, get_codes
from tests.support.api_clients import create_api_client

CODE = "rolled_back_elsewhere"


def add_region(team, name, *requests, **changes):
    region = team.add_environment(name, **changes)
    for request in (team.first, *requests):
        team.ship(team.promote(request, region))
    return region


@pytest.mark.reasons("rolled_back_elsewhere")
@pytest.mark.parametrize("route", ["approved", "emergency", "standard", "rebuild"])
def test_unstarted_request_needs_an_approver_who_saw_it(team, route):
    changes = {"standard": {"largest_jump": "patch"}} if route == "standard" else {}
    region, bad = add_region(team, "us", **changes), team.ship(team.submit())
    source = bad
    if route == "rebuild":
        source = team.request(team.rebuild(team.version))
    request = team.promote(
        source, region, kind="emergency" if route == "emergency" else "promotion"
    )
    if route != "standard":
        team.review(request, team.ann)
    assert request.state == "queued"
    rollback = team.restore()
    assert not team.starts(request)
    assert (
        "is being rolled back in production"
        in team.get_risk(team.refresh(request), CODE)["message"]
    )
    assert team.review(request, team.ann) == "queued"
    team.ship(rollback)
    assert team.starts(team.refresh(request)), "The same risk is accepted once"


@pytest.mark.parametrize("is_finished", [False, True])
def test_later_build_with_the_same_commit_needs_an_approver(team, is_finished):
    region = add_region(team, "us", standard={"largest_jump": "patch"})
    team.ship(team.submit())
    bad, later = team.version, team.promote(team.submit(), region)
    assert later.state == "queued"
    rollback = team.restore()
    if is_finished:
        team.ship(rollback)
    assert not team.starts(later)
    assert f"It includes {bad}, which " in team.get_risk(team.refresh(later), CODE)["message"]
    assert team.review(later, team.ann) == "queued"


def test_fix_that_runs_where_the_rollback_happened_carries_no_risk(team):
    region = add_region(team, "us")
    team.ship(team.submit())
    team.ship(team.restore())
    unpin_environment(team.production, reason="Fixed.", by=team.ben)
    fix = team.ship(team.submit())
    request = team.promote(fix, region)
    assert CODE not in get_codes(request)
    assert CODE not in get_codes(team.promote(team.submit(), region))
    team.ship(team.restore())
    assert CODE in get_codes(team.refresh(request))


def test_fix_adds_no_risk_where_the_bad_release_already_runs(team):
    region = add_region(team, "us", team.ship(team.submit()))
    team.ship(team.restore())
    assert CODE not in get_codes(team.promote(team.submit(), region))


def test_failed_attempt_is_undone_alone_although_another_region_rolled_back(team):
    region = add_region(team, "us", team.ship(team.submit()))
    team.ship(team.restore(environment=region))
    failed = team.submit()
    team.approve(failed, team.ann)
    assert team.starts(failed)
    submit_manual_result(failed.deployments.get().pk, result="failed", comment="No.", by=team.ann)
    assert team.restore().state == "queued"


def test_skipped_and_failed_releases_count(team):
    region, skipped, failed = add_region(team, "us"), team.ship(team.submit()), team.submit()
    team.approve(failed, team.ann)
    team.starts(failed)
    submit_manual_result(failed.deployments.get().pk, result="failed", comment="No.", by=team.ann)
    team.ship(team.restore(to=team.first.label))
    for request in (skipped, failed):
        assert CODE in get_codes(team.promote(request, region))


def test_restored_content_staging_and_withdrawn_rollbacks_do_not_count(team):
    second = team.ship(team.submit())
    staging, region = add_region(team, "qa", second, tier="staging"), add_region(team, "us")
    team.ship(team.restore(environment=staging))
    withdraw(team.restore().number, by=team.ben)
    third = team.ship(team.submit())
    team.ship(team.restore())
    assert CODE not in get_codes(team.promote(second, region))
    assert CODE not in get_codes(team.promote(third, staging))


def test_undoing_the_rollback_ends_the_risk(team):
    region, accused = add_region(team, "us"), team.ship(team.submit())
    team.ship(team.restore())
    team.ship(team.restore(to=accused.label))
    assert CODE not in get_codes(team.promote(accused, region))


def test_pages_name_where_it_still_runs(team):
    bad = team.ship(team.submit())
    region, rollback = add_region(team, "us", bad), team.ship(team.restore())
    path, warning = "/projects/orders/environments/us/", "was rolled back in production"
    assert "is still deployed in us" in team.read(rollback, team.ben)
    assert warning in team.browser(team.ben).get(path).text
    assert warning in create_api_client(team.ben).get(f"/api/v1{path}").json()["warnings"][0]
    team.ship(team.restore(environment=region))
    assert "is still deployed" not in team.read(rollback, team.ben)
    assert warning not in team.browser(team.ben).get(path).text


@pytest.mark.parametrize("surface", ["dialog", "api"])
def test_rolls_back_everywhere_under_each_policy(team, surface):
    bad = team.ship(team.submit())
    worker = team.request(team.build("ben", artifact="worker"))
    add_region(team, "us", bad, worker)
    add_region(team, "asia", bad, rollback=WITH_APPROVER)
    add_region(team, "africa")
    if surface == "dialog":
        dialog, send = team.open_dialog(team.ben)
        also = re.findall(r'name="also"\s+value="([^"]+)"', dialog)
        assert len(re.findall(r"\schecked\b", send(also=also, reason="").text)) == len(also)
        send(also=also)
    else:
        url = "/api/v1/projects/orders/environments/production/rollback/"
        for _ in range(2):
            body = {"reason": "Errors.", "everywhere": True}
            response = create_api_client(team.ben).post(url, body, format="json")
            assert [row["error"] for row in response.json()["elsewhere"]] == ["", ""]
    rollbacks = team.project.change_requests.filter(kind="rollback", release=team.first.release)
    assert sorted(rollbacks.values_list("environment__name", "state")) == [
        ("asia", "awaiting_approval"),
        ("production", "queued"),
        ("us", "queued"),
    ]


def test_everywhere_completes_a_rollback_instead_of_going_further_back(team):
    good, bad = team.ship(team.submit()), team.ship(team.submit())
    region, first = add_region(team, "us", good, bad), team.ship(team.restore())
    url = "/api/v1/projects/orders/environments/production/rollback/"
    body = {"reason": "Errors.", "everywhere": True}
    for _ in range(2):
        response = create_api_client(team.ben).post(url, body, format="json")
        assert response.json()["number"] == first.number
    assert region.change_requests.get(kind="rollback").release == good.release
    assert create_api_client(team.sam).post(url, body, format="json").status_code == 403


def test_prerequisite_gate_reports_a_rollback(team):
    region = add_region(team, "us", requires={"verified_in": ["production"]})
    request = team.promote(team.ship(team.submit()), region)
    team.ship(team.restore())
    assert "was rolled back in production. Withdraw" in team.refresh(request).blocking[0]
