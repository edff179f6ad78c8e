"""Reevaluating an open change request records events only if something changed."""

import pytest

from audit.models import Event
from releases.actions.reevaluate import reevaluate
from tests.releases.scenario import junit

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.mark.parametrize("tested", [True, False], ids=["waiting", "blocked"])
def test_unchanged_request_is_reevaluated_without_event(shared_scene, tested):
    shared_scene.use_policy()
    request = shared_scene.request(shared_scene.release(tested=tested))
    assert request.state == ("awaiting_approval" if tested else "blocked")
    before = Event.objects.count()
    reevaluate(request.number, by=shared_scene.ci)
    reevaluate(request.number, by=shared_scene.ci)
    assert Event.objects.count() == before


def test_new_evidence_updates_statement_of_blocked_request(shared_scene):
    shared_scene.use_policy()
    version = shared_scene.version()
    request = shared_scene.request(shared_scene.release(version, tested=False))
    first = request.statement.digest
    shared_scene.evidence(version, junit(failed=1))
    reevaluate(request.number, by=shared_scene.ci)
    request.refresh_from_db()
    assert request.state == "blocked"
    assert request.statement.digest != first
