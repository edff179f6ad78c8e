"""A request that the previous release approved stays approved, although a new one would need two people."""

from datetime import timedelta

import pytest
from django.utils import timezone

from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.models import ChangeRequest
from tests.e2e.api_client import ApiClient
from tests.support.api_scenario import POLICY
from tests.upgrades import rolling_scenario as rolling
from tests.upgrades.previous_release import run_previous_release
from tests.upgrades.released import PREVIOUS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

ONE_APPROVER = POLICY | {
    "approvals": [{"name": "review", "roles": ["release-manager", "security"], "required": 1}],
    "separation_of_duties": {"unknown_authors": "block"},
}


def protect(admin):
    admin.post("policies/rolling/versions/", ONE_APPROVER)
    admin.post("policies/rolling/versions/2/publish/", status=200)
    admin.put(f"{rolling.ENVIRONMENT}policy/", {"policy": "rolling", "version": 2})
    admin.http.patch(rolling.ENVIRONMENT, json={"protected": True}).raise_for_status()


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_approved_request_that_skips_commits_stays_approved(opened, tmp_path):
    with run_previous_release(opened, tmp_path) as previous:
        admin, priya = (
            ApiClient(previous.url, rolling.issue_token(name)) for name in ("admin", "priya")
        )
        with admin.http, priya.http:
            rolling.create_project(admin)
            protect(admin)
            source = {"commit": "a" * 40, "authors_since": "b" * 40}
            body = rolling.prepare_change(admin, "1", **source)
            body["not_before"] = (timezone.now() + timedelta(days=1)).isoformat()
            request = admin.post(f"{rolling.PROJECT}change-requests/", body)
            path, digest = f"change-requests/{request['number']}/", request["statement_digest"]
            priya.post(f"{path}approve/", {"statement_digest": digest}, status=200)
            assert admin.get(path)["state"] == "scheduled"

    approved = ChangeRequest.objects.get(pk=request["number"])
    evaluation = evaluate(ChangeContext(approved))
    assert (evaluation.is_approved, evaluation.digest) == (True, digest)

    engineer, approver = rolling.connect_to_current("admin"), rolling.connect_to_current("priya")
    engineer.post(f"/api/v1/{path}withdraw/")
    again = engineer.post(f"/api/v1/{rolling.PROJECT}change-requests/", body).json()
    decision = {"statement_digest": again["statement_digest"]}
    result = approver.post(f"/api/v1/change-requests/{again['number']}/approve/", decision)
    assert result.json()["state"] == "awaiting_approval"
