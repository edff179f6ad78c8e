"""An unmodified pack verifies after any legitimate sequence of user actions."""

import csv
from datetime import timedelta

import pytest
from django.utils import timezone

from assurance.packs.scope import PackMode
from audit.verify import gatehouse_verify as verifier
from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.end_absence import end_absence
from catalog.models import get_system_user
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_environment import retire_environment
from deployments.live_state.rollback import roll_back
from releases.actions.create_period import create_calendar_period
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.review_emergency import review_emergency
from releases.actions.waive import waive_gate
from releases.actions.withdraw import withdraw
from tests import factories
from tests.assurance.packs.pack_builder import extract_pack, read_pack_zip, run_verifier
from tests.deployments.scenario import DeploymentScenario
from tests.portal.pages.sample_project import FAILED


def assert_verified(pack_builder, folder, **scope):
    pack = pack_builder.pack(factories.admin(), purpose="the yearly audit", **scope)
    status, output = run_verifier(
        extract_pack(read_pack_zip(pack), folder / "pack"), "--log-key", pack_builder.vkey
    )
    assert status == verifier.VERIFIED, [
        line for line in output.splitlines() if line.lower().startswith("wrong")
    ]


def tomorrow():
    return timezone.now() + timedelta(days=1)


def test_pack_verifies_with_change_blocked_after_approval(world, pack_builder, tmp_path):
    version = world.version()
    request = world.approve(world.request(world.release(version)), "tom")
    world.evidence(version, FAILED)
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "blocked"
    assert_verified(pack_builder, tmp_path)


def test_pack_verifies_with_change_waiting_for_new_target(world, pack_builder, tmp_path):
    request = world.request()
    scenario = DeploymentScenario.load()
    scenario.on_cluster("http://127.0.0.1:9")
    scenario.bind()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "checking"
    assert_verified(pack_builder, tmp_path)


def test_pack_verifies_with_approval_by_delegate(world, pack_builder, tmp_path):
    absence = create_absence(
        world.sofia, starts_at=timezone.now(), ends_at=tomorrow(), by=world.sofia
    )
    assign_delegate(absence, world.sofia.memberships.get(), person=world.vera, by=world.oskar)
    world.approve(world.request(), "tom", "vera")
    end_absence(absence, by=world.sofia)
    assert_verified(pack_builder, tmp_path)


@pytest.mark.slow
def test_pack_verifies_with_waiver_freeze_emergency_and_rollback(world, pack_builder, tmp_path):
    waived = world.request(world.release(tested=False))
    waive_gate(
        waived.number, gate="tests", reason="None yet.", expires_at=tomorrow(), by=world.rashid
    )
    world.deployed(waived)
    emergency = world.deployed(world.request(kind="emergency", incident="INC-7"))
    review_emergency(emergency.number, outcome="accepted", notes="It was one.", by=world.rashid)
    world.deployed()
    world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    create_calendar_period(
        "freeze", name="Weekend", reason="Rest.", starts_at=timezone.now(), by=factories.admin()
    )
    overridden = world.approve(world.request(environment=world.production))
    override_restrictions(overridden.number, reason="It must.", by=factories.admin())
    withdraw(overridden.number, comment="It need not.", by=world.priya)
    retire_environment(world.production, reason="Moved.", by=world.oskar)
    assert_verified(pack_builder, tmp_path)


@pytest.mark.parametrize("name", [None, "staging", "rehearsal"])
def test_pack_verifies_after_environment_rename(world, pack_builder, tmp_path, name):
    world.deployed()
    world.staging = rename_environment(world.staging, name="rehearsal", by=world.oskar)
    world.deployed()
    assert_verified(
        pack_builder, tmp_path, project="payments", environment=name, mode=PackMode.FULL
    )
    [listed] = tmp_path.rglob("population/change_requests.csv")
    rows = csv.DictReader(listed.read_text().splitlines())
    assert [row["environment"] for row in rows] == ["staging", "rehearsal"]
