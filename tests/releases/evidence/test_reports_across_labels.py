"""A digest keeps its reports under a new version label."""

import pytest

from catalog.models import ArtifactVersion, get_system_user
from releases.actions.reevaluate import reevaluate
from releases.models import Evidence
from tests.releases.evidence.test_combined_reports import suite


@pytest.fixture
def labels(scene):
    scene.use_policy()
    first, second = scene.version(), scene.version()
    ArtifactVersion.objects.filter(pk=second.pk).update(digest=first.digest)
    second.refresh_from_db()
    return first, second


def request_for(scene, version):
    return scene.request(scene.release(version, tested=False))


def outcome(request):
    return request.gate_results.order_by("position").first().outcome


def test_failing_report_applies_under_new_label(scene, labels):
    scene.evidence(labels[0], suite("RefundTest", failed=["twice"]))
    scene.evidence(labels[1], suite("ZebraTest", passed=["runs"]))
    assert outcome(request_for(scene, labels[1])) == "fail"


def test_rerun_under_one_label_updates_requests_for_the_other(scene, labels):
    scene.evidence(labels[0], suite("RefundTest", failed=["twice"]))
    request = request_for(scene, labels[0])
    scene.evidence(labels[1], suite("RefundTest", passed=["twice"]))
    request.refresh_from_db()
    assert request.check_again_at is not None
    reevaluate(request.number, by=get_system_user())
    assert outcome(request) == "pass"


def test_other_digest_has_no_reports(scene, labels):
    scene.evidence(labels[0], suite("ZebraTest", passed=["runs"]))
    assert outcome(request_for(scene, scene.version())) == "inconclusive"


def test_reports_stored_separately_for_each_label_stay_separate(scene, labels):
    scene.evidence(labels[0], suite("RefundTest", failed=["twice"]))
    scene.evidence(labels[1], suite("ZebraTest", passed=["runs"]))
    Evidence.objects.update(spans_labels=False)
    assert [outcome(request_for(scene, version)) for version in labels] == ["fail", "pass"]
