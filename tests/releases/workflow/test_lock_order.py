"""Actions that affect several change requests, or record on one, do not deadlock."""

from functools import partial

import pytest

from releases.actions.comment import add_comment
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from tests.releases.scenario import in_an_hour, junit
from tests.support.lock_queue import run_behind_lock

pytestmark = pytest.mark.django_db(transaction=True)


@pytest.fixture
def version(shared_scene):
    shared_scene.use_policy()
    version = shared_scene.version()
    shared_scene.evidence(version, junit(failed=1))
    return version


def waive(scene, request, version):
    return waive_gate(
        request.number,
        gate="tests",
        artifact_version=version.pk,
        reason="The page is not in use.",
        expires_at=in_an_hour(),
        by=scene.rashid,
    )


def test_waiver_and_report_affect_the_same_requests(shared_scene, version):
    scene = shared_scene
    first, second = (scene.request(scene.release(version, tested=False)) for _ in range(2))
    _, waiver = run_behind_lock(
        first,
        partial(scene.evidence, version, junit(failed=2)),
        partial(waive, scene, second, version),
    )
    assert waiver.is_standing


def test_waiver_is_revoked_during_a_comment(shared_scene, version):
    scene = shared_scene
    request = scene.request(scene.release(version, tested=False))
    _, waiver = run_behind_lock(
        request,
        partial(add_comment, request.number, text="Checked.", by=scene.tom),
        partial(revoke_waiver, waive(scene, request, version), reason="In use.", by=scene.rashid),
    )
    assert not waiver.is_standing
