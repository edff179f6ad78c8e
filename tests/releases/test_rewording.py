"""Messages stored in the wording of an older release do not affect approvals, waivers or notifications."""

from audit.models import Event
from releases.approvals.statement import describe_statement_changes
from releases.models import ChangeRequest, Waiver
from tests.releases.approvals.duties.helpers import refresh, waive_as
from tests.releases.model_review.test_comparison import mark_deployed, model, request_with_gates
from tests.releases.scenario import junit


def blocked_request(scene):
    scene.use_policy()
    version = scene.version()
    scene.evidence(version, junit(failed=1))
    return scene.request(scene.release(version, tested=False))


def count_blocked_events(request):
    return Event.objects.filter(stream=request.audit_stream, type="releases.blocked").count()


def test_reworded_blocker_is_updated_without_an_event(scene):
    request = blocked_request(scene)
    messages, since = request.blocking, request.state_since
    ChangeRequest.objects.update(blocking=["Old wording."] * len(messages), blocking_wording=0)
    assert (refresh(request).blocking, request.state_since) == (messages, since)
    assert count_blocked_events(request) == 1


def test_different_blocker_is_recorded_once_the_wording_is_current(scene):
    request = blocked_request(scene)
    ChangeRequest.objects.update(blocking_wording=0)
    refresh(request)
    ChangeRequest.objects.update(blocking=["Another blocker."] * len(request.blocking))
    assert count_blocked_events(refresh(request)) == 2


def test_old_comparison_waiver_covers_a_rerun_only_with_the_same_result(scene):
    mark_deployed(scene, model(scene, 0.8))
    challenger = model(scene, 0.805)
    request = request_with_gates(scene, challenger)
    scene.use_policy(scene.staging, gates=request.policy_version.document["gates"])
    waive_as(request, scene.rashid, "champion")
    old_message = (
        f"{challenger}: auc is 0.805, credit 1.1.0 has 0.8; wanted: better by at least 0.01."
    )
    Waiver.objects.update(scope=None, found=old_message)
    scene.evidence(challenger, {"auc": 0.805, "recall": 0.5})
    assert refresh(request).gate_results.get(name="champion").outcome == "waived"
    scene.evidence(challenger, {"auc": 0.7, "recall": 0.5})
    assert refresh(request).gate_results.get(name="champion").outcome == "fail"


def test_reworded_standard_change_reason_is_not_reported_as_a_change():
    before = {"kind": "promotion", "standard": {"result": False, "against": ["It touches api."]}}
    after = {"kind": "emergency", "standard": {"result": False, "against": ["It changes api."]}}
    assert describe_statement_changes(before, after) == ["the kind of change"]
