"""Whatever people may do, a pack that nobody touched is VERIFIED."""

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
from releases.actions.create_period import create_period
from releases.actions.override import override_restrictions
from releases.actions.reevaluate import reevaluate
from releases.actions.review_emergency import review_emergency
from releases.actions.waive import waive_gate
from releases.actions.withdraw import withdraw
from tests import factories
from tests.assurance.packs.pack_builder import looked_at, unpacked, zip_of
from tests.deployments.scenario import Ground
from tests.portal.pages.sample_project import FAILED


def assert_verified(ledger, folder, **scope):
    pack = ledger.pack(factories.admin(), purpose="the yearly audit", **scope)
    status, said = looked_at(unpacked(zip_of(pack), folder / "pack"), "--log-key", ledger.vkey)
    assert status == verifier.VERIFIED, [
        line for line in said.splitlines() if line.lower().startswith("wrong")
    ]


def tomorrow():
    return timezone.now() + timedelta(days=1)


def test_a_change_that_was_blocked_after_people_were_asked(world, ledger, tmp_path):
    version = world.version()
    request = world.signed(world.request(world.release(version)), "tom")
    world.evidence(version, FAILED)
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "blocked"
    assert_verified(ledger, tmp_path)


def test_a_change_whose_new_target_has_not_answered_yet(world, ledger, tmp_path):
    request = world.request()
    ground = Ground.there()
    ground.on_cluster("http://127.0.0.1:9")
    ground.bind()
    reevaluate(request.number, by=get_system_user())
    request.refresh_from_db()
    assert request.state == "checking"
    assert_verified(ledger, tmp_path)


def test_a_deputy_who_signed(world, ledger, tmp_path):
    away = create_absence(world.sofia, starts_at=timezone.now(), ends_at=tomorrow(), by=world.sofia)
    assign_delegate(away, world.sofia.memberships.get(), person=world.vera, by=world.oskar)
    world.signed(world.request(), "tom", "vera")
    end_absence(away, by=world.sofia)
    assert_verified(ledger, tmp_path)


@pytest.mark.slow
def test_a_week_with_a_waiver_a_freeze_an_emergency_and_a_rollback(world, ledger, tmp_path):
    waived = world.request(world.release(tested=False))
    waive_gate(
        waived.number, gate="tests", reason="None yet.", expires_at=tomorrow(), by=world.rashid
    )
    world.deployed(waived)
    urgent = world.deployed(world.request(kind="emergency", incident="INC-7"))
    review_emergency(urgent.number, outcome="accepted", notes="It was one.", by=world.rashid)
    world.deployed()
    world.deployed(roll_back(world.staging, reason="It fails.", by=world.priya))
    create_period(
        "freeze", name="Weekend", reason="Rest.", starts_at=timezone.now(), by=factories.admin()
    )
    through = world.signed(world.request(environment=world.production))
    override_restrictions(through.number, reason="It must.", by=factories.admin())
    withdraw(through.number, comment="It need not.", by=world.priya)
    retire_environment(world.production, reason="Moved.", by=world.oskar)
    assert_verified(ledger, tmp_path)


@pytest.mark.parametrize("name", [None, "staging", "rehearsal"])
def test_an_environment_that_was_renamed_between_two_changes(world, ledger, tmp_path, name):
    world.deployed()
    world.staging = rename_environment(world.staging, name="rehearsal", by=world.oskar)
    world.deployed()
    assert_verified(ledger, tmp_path, project="payments", environment=name, mode=PackMode.FULL)
    [listed] = tmp_path.rglob("population/change_requests.csv")
    rows = csv.DictReader(listed.read_text().splitlines())
    assert [row["environment"] for row in rows] == ["staging", "rehearsal"]
