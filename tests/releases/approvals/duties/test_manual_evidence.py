"""Manual evidence names its uploader, excludes them from approving, and can be disallowed by a gate."""

import pytest

from releases.actions.save_policy_version import find_policy_errors
from releases.errors import SelfApproval
from releases.models import Contributor
from tests.releases.approvals.duties.helpers import (
    NO_CRITICALS,
    approve_as,
    delegate,
    refresh,
    trivy,
    upload,
    vex,
    waive_as,
)
from tests.releases.scenario import COVERAGE, TESTS_PASS, junit, policy_document
from tests.support.api_clients import create_api_token

pytestmark = pytest.mark.core


def request_with_typed_coverage(scene, by, **gate):
    scene.use_policy(gates=[{**COVERAGE, **gate}])
    version = scene.version()
    upload(version, {"coverage": 99}, kind="metrics", name="coverage", by=by)
    return scene.request(scene.release(version)), version


@pytest.mark.reasons("uploader")
def test_uploader_cannot_approve(scene):
    request, _ = request_with_typed_coverage(scene, scene.tom)
    with pytest.raises(SelfApproval, match="manually uploaded evidence"):
        approve_as(request, scene.tom)
    assert Contributor.objects.filter(change_request=request, person=scene.tom).exists()
    assert approve_as(request, scene.priya, scene.sofia).state == "queued"


def test_uploader_can_approve_once_ci_has_replaced_the_report(scene):
    request, version = request_with_typed_coverage(scene, scene.tom)
    scene.evidence(version, {"coverage": 85}, name="coverage")
    assert approve_as(request, scene.tom, scene.sofia).state == "queued"


def test_report_that_no_gate_reads_excludes_nobody(scene):
    scene.use_policy()
    version = scene.version()
    upload(version, {"notes": 1}, kind="metrics", by=scene.sofia)
    request = scene.request(scene.release(version))
    assert approve_as(request, scene.tom, scene.sofia).state == "queued"


def test_uploader_cannot_waive_another_gate(scene):
    scene.use_policy(gates=[COVERAGE, TESTS_PASS])
    version = scene.version()
    upload(version, {"coverage": 99}, kind="metrics", by=scene.sofia)
    with pytest.raises(SelfApproval, match="manually uploaded evidence"):
        waive_as(scene.request(scene.release(version, tested=False)), scene.sofia, "tests")


def test_uploader_of_compared_metrics_cannot_approve(scene):
    metric = {"metric": "auc", "greater_is_better": True, "threshold": "0.8"}
    scene.use_policy(gates=[{"name": "quality", "compare": {"metrics": [metric]}}])
    version = scene.version("credit", kind="model")
    upload(version, {"auc": 0.9}, kind="metrics", by=scene.tom)
    with pytest.raises(SelfApproval, match="manually uploaded evidence"):
        approve_as(scene.request(scene.release(version)), scene.tom)


def test_pages_and_api_name_the_uploader(scene, client):
    request, version = request_with_typed_coverage(scene, scene.tom)
    headers = {"Authorization": f"Bearer {create_api_token(scene.sofia, ['read'])}"}
    gates = client.get(f"/api/v1/change-requests/{request.number}/", headers=headers).json()[
        "gates"
    ]
    assert gates[0]["manual_uploaders"] == [{"username": "tom", "name": "Tom"}]
    listed = client.get(f"/api/v1/artifact-versions/{version.pk}/evidence/", headers=headers).json()
    assert {row["added_by"]: row["manual"] for row in listed["results"]} == {
        "tom": True,
        "ci": False,
    }
    client.force_login(scene.sofia)
    assert "uploaded by Tom" in client.get(f"/change-requests/{request}/").text
    assert client.get(f"/artifact-versions/{version.pk}/").text.count("uploaded manually") == 1


def test_gate_can_require_evidence_from_ci(scene):
    request, version = request_with_typed_coverage(scene, scene.tom, require_ci=True)
    assert "requires evidence from CI" in request.blocking[0]
    scene.evidence(version, {"coverage": 85}, name="coverage")
    assert refresh(request).state == "awaiting_approval"


def test_manual_report_cannot_displace_a_failing_one_from_ci(scene):
    scene.use_policy(gates=[{**TESTS_PASS, "require_ci": True}])
    version = scene.version()
    scene.evidence(version, junit(), name="unit")
    scene.evidence(version, junit(failed=1), name="integration")
    upload(version, junit(), kind="junit", name="integration", by=scene.tom)
    assert scene.request(scene.release(version, tested=False)).state == "blocked"


def test_require_ci_needs_a_gate_that_reads_evidence(db):
    gate = {"name": "named", "expression": 'item.version != ""', "require_ci": True}
    assert "require_ci" in find_policy_errors(policy_document(gates=[gate]))[0]


@pytest.fixture
def vulnerable(scene):
    scene.use_policy(gates=[NO_CRITICALS])
    version = scene.version()
    upload(version, trivy("CVE-1"), by=scene.ci)
    return version


def test_uninvolved_vex_author_can_approve(scene, vulnerable):
    upload(vulnerable, vex(vulnerable, "CVE-1"), by=scene.sofia)
    request = scene.request(scene.release(vulnerable))
    assert approve_as(request, scene.tom, scene.sofia).state == "queued"


@pytest.mark.parametrize("who", ["author", "requester", "requester's delegate"])
def test_vex_from_an_involved_user_is_ignored(scene, vulnerable, who, client):
    uploader = scene.person({"author": "dana", "requester": "priya"}.get(who, "sam"), "security")
    if who == "requester's delegate":
        delegate(scene, scene.priya, "release-manager", to=uploader)
    upload(vulnerable, vex(vulnerable, "CVE-1"), by=uploader)
    request = scene.request(scene.release(vulnerable), by=scene.priya)
    assert "someone involved in this change were ignored" in request.blocking[0]
    client.force_login(scene.sofia)
    assert "Suppressed by" not in client.get(f"/change-requests/{request}/?tab=evidence").text


def test_involved_users_affected_statement_still_counts(scene, vulnerable):
    scene.person("dana", "security")
    upload(vulnerable, vex(vulnerable, "CVE-1"), name="a", by=scene.sofia)
    upload(vulnerable, vex(vulnerable, "CVE-1", "affected", "Dana"), name="b", by=scene.dana)
    assert scene.request(scene.release(vulnerable)).state == "blocked"
