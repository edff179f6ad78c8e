"""Wider exclusions need a second person, in every kind of change (G3, R12)."""

from contextlib import suppress

import pytest

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.live_state.rollback import roll_back
from deployments.sources.folders import list_expected_folders
from releases.actions.activate_policy import activate_policy
from releases.actions.auto_promote import auto_promote
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.errors import SelfApproval
from releases.models import AutoPromotion
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.deployments.sources.team import SnapshotTeam

pytestmark = [pytest.mark.django_db, pytest.mark.reasons("wider_exclusions")]

DIGEST = factories.digest("site")


def build(team, *exclude, digest=DIGEST):
    return team.build("ben", artifact="site", kind="file", uri="", digest=digest, exclude=exclude)


def list_risks(request) -> list[str]:
    return [row["code"] for row in request.reasons if row.get("findings")]


def list_exclusions(team) -> list[list[str]]:
    return [row.exclude for row in list_expected_folders(team.production, with_files=False)]


def assert_needs_second_person(team, request) -> None:
    assert (request.state, "wider_exclusions" in list_risks(request)) == ("awaiting_approval", True)
    with suppress(SelfApproval):
        assert team.approve(request, team.ben) == "awaiting_approval"


@pytest.mark.parametrize("digest", [DIGEST, factories.digest("next")])
def test_wider_exclusions_end_a_standard_change(digest):
    team = SnapshotTeam(standard={"largest_jump": "patch"})
    team.ship(team.request(build(team, "/log")))
    unchanged = team.request(build(team, "/log", digest=digest))
    assert unchanged.state == "queued", unchanged.reasons
    team.ship(unchanged)

    request = team.request(build(team, "/log", "*.php", digest=digest))

    assert_needs_second_person(team, request)
    assert "these paths in site: *.php." in team.read(request, team.ann)
    assert list_exclusions(team)[0] == ["/log"]
    team.ship(request)
    assert list_exclusions(team)[0] == ["*.php", "/log"]


def test_narrower_label_replaces_the_exclusions_of_its_digest():
    team = SnapshotTeam()
    team.ship(team.request(build(team, "/log", "*.php")))
    team.ship(team.request(build(team, "/log")))
    assert list_exclusions(team) == [["/log"]]


def test_emergency_change_needs_an_approver():
    team = SnapshotTeam(emergency={"approvals": []})
    team.ship(team.request(build(team)))
    fields = {"kind": "emergency", "incident": "INC-1", "reason": "Outage."}
    assert_needs_second_person(team, team.request(build(team, "*.php"), **fields))


def test_rollback_to_exclusions_that_ran_here_needs_no_approver():
    team = SnapshotTeam(rollback={"approvals": []})
    team.ship(team.request(build(team, "*.php")))
    team.ship(team.request(build(team, digest=factories.digest("next"))))

    request = roll_back(team.production, reason="Errors.", by=team.ben)

    assert (request.state, "wider_exclusions" in list_risks(request)) == ("queued", False)
    team.ship(request)


def test_exclusions_of_a_failed_deployment_did_not_run():
    team = SnapshotTeam(rollback={"approvals": []})
    team.ship(team.request(build(team)))
    team.fail(label := build(team, "*.php"))
    team.ship(team.request(build(team, digest=factories.digest("next"))))
    assert_needs_second_person(team, team.request(label, kind="rollback", reason="Errors."))


@pytest.mark.parametrize("is_by_ci", [True, False])
def test_rollback_to_a_new_label_needs_an_approver(is_by_ci):
    team = SnapshotTeam(rollback={"approvals": []})
    team.ship(team.request(first := build(team)))
    team.ship(team.request(build(team, digest=factories.digest("next"))))
    fields = {"kind": "file", "uri": "", "digest": DIGEST, "commit": first.commit}
    if is_by_ci:
        label = build(team, "*.php")
    else:
        label = team.build(artifact="site", exclude=["*.php"], by=team.ben, **fields)

    request = team.request(label, kind="rollback", reason="Errors.")

    assert_needs_second_person(team, request)


def test_automatic_promotion_needs_an_approver():
    team = SnapshotTeam(standard={"largest_jump": "patch"}, protected=False)
    update_environment(team.production, auto_promote=True, by=team.admin)
    staging = team.project.environments.get(name="staging")
    set_target(staging, TargetSpec(executor="manual"), by=team.admin)
    activate_policy(
        staging,
        factories.policy("open", get_policy_presets()["small-team"]["document"]),
        by=team.admin,
    )
    team.protect()
    team.ship(team.request(build(team)))
    wider = build(team, "*.php", digest=factories.digest("next"))
    release = create_release(team.project, version="2", artifact_versions=[wider.pk], by=team.ci)
    team.ship(submit(release, staging, by=team.ci))

    request = auto_promote(AutoPromotion.objects.pending().get().pk)

    assert_needs_second_person(team, request)


@pytest.mark.parametrize(
    ("before", "after", "is_wider"),
    [
        ("log", "log/", False),
        ("log", "/log", False),
        ("/log", "./log/**", False),
        ("/log", "log/*.txt", False),
        ("*.log", "/app.log", False),
        ("/log", "log", True),
        ("/log", "/log*", True),
        ("/log", "**/log", True),
        ("/log/*.txt", "/log", True),
        ("/?", "/*", True),
    ],
)
def test_only_provably_narrower_patterns_are_no_risk(before, after, is_wider):
    team = SnapshotTeam()
    first = team.request(build(team, before))
    assert "wider_exclusions" in list_risks(first)
    team.ship(first)
    assert ("wider_exclusions" in list_risks(team.request(build(team, after)))) == is_wider
