"""Each rule says the same wherever it is read: controls, packs, nightly comparison and verifier."""

import pytest
from django.db import transaction
from django.utils import timezone

from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import run_checks
from assurance.controls.scope import ControlScope
from assurance.reconciliation import reconcile
from assurance.rules import approved_first, emergency_reviewed, no_self_approval
from audit.recording.record import record
from audit.verify import gatehouse_verify as verifier
from catalog.models import get_system_user
from deployments.audit_events import DeploymentEvent
from releases.audit_events import ReleaseEvent
from releases.states import FINAL_STATES, OPEN_STATES
from tests.assurance.packs.pack_builder import Ledger, looked_at, unpacked, zip_of
from tests.portal.pages.sample_project import World

NIGHTLY = "Deployments with every approval before them"


def test_the_verifier_has_the_rules_words_and_events():
    assert list(verifier.RULES.values()) == [
        approved_first.TITLE,
        no_self_approval.TITLE,
        emergency_reviewed.TITLE,
    ]
    events = (
        verifier.RULES_MET,
        verifier.RULES_NOT_MET,
        verifier.DEPLOYMENT_STARTED,
        verifier.REVIEWED,
    )
    assert events == (
        approved_first.RULES_MET_EVENT,
        approved_first.RULES_UNMET_EVENT,
        approved_first.DEPLOYMENT_STARTED_EVENT,
        emergency_reviewed.REVIEWED_EVENT,
    )
    assert verifier.EMERGENCY == emergency_reviewed.REVIEWED_KIND
    assert (verifier.OPEN_STATES, verifier.FINAL_STATES) == (OPEN_STATES, FINAL_STATES)


def carried_out_again(change, *before):
    """A deployment that the portal would not have begun, told past its actions."""
    with transaction.atomic():
        for event, more in before:
            record(event, subject=change, by=get_system_user(), **more)
        again = change.deployments.get()
        again.pk, again.started_at = None, timezone.now()
        again.save(force_insert=True)
        record(DeploymentEvent.STARTED, subject=again, by=get_system_user(), worker="celery@two")


@pytest.fixture
def read(transactional_db, settings, tmp_path):
    """What each reader says of deployments that began before their approval."""
    settings.LOG_ROOT, settings.WITNESS_POLICY_FILE = tmp_path / "published", ""
    world, ledger = World.make(), Ledger(settings.LOG_ROOT)

    def say():
        check = approved_first.CHECK.name
        question = ControlScope(projects=("payments",))
        counted = run_checks([get_all_checks()[check]], question, whole=True)[check]
        [nightly] = [each for each in reconcile() if each.name == NIGHTLY]
        pack = unpacked(zip_of(ledger.pack(world.audrey, project="payments")), tmp_path / "pack")
        listed = verifier.read_csv_rows(
            verifier.FolderSource(str(pack)), "population/deployments_without_approval.csv"
        )
        _, said = looked_at(pack)
        blamed = said.count("was deployed before every approval rule was met")
        return counted.exceptions, nightly.rows - nightly.events, len(list(listed)), blamed

    return world, say


@pytest.mark.parametrize("kind", ["promotion", "emergency"])
def test_everybody_finds_what_began_before_its_rules_were_met_an_emergency_too(read, kind):
    world, say = read
    change = world.deployed(world.request(kind=kind))
    carried_out_again(change, (ReleaseEvent.CHECKING, {"why": "a trial"}))
    assert say() == (1, 1, 1, 1)


def test_nobody_blames_a_change_that_lost_a_signature_it_did_not_need(read):
    world, say = read
    lost = {"approvals": [0], "what": "the standing of those who signed", "people": "Tom"}
    carried_out_again(world.deployed(), (ReleaseEvent.APPROVALS_VOIDED, lost))
    assert say() == (0, 0, 0, 0)
