"""An approval of the previous release covers the risks that were known when it was given."""

import json
from datetime import timedelta

import pytest
from django.utils import timezone

from releases.context.change import ChangeContext
from releases.evaluation.evaluator import evaluate
from releases.models import ChangeRequest
from tests.deployments.inventory.reports import LOG4SHELL, trivy
from tests.e2e.api_client import ApiClient
from tests.releases.risks.acceptance.team import DATABASE, plan
from tests.support.worker import wait_for_empty_queues
from tests.upgrades import rolling_scenario as rolling
from tests.upgrades.previous_release import run_previous_release
from tests.upgrades.released import PREVIOUS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_approval_of_previous_release_covers_only_earlier_risks(opened, tmp_path):
    with run_previous_release(opened, tmp_path) as previous:
        admin, priya, sofia = (
            ApiClient(previous.url, rolling.issue_token(name))
            for name in ("admin", "priya", "sofia")
        )
        with admin.http, priya.http, sofia.http:
            rolling.create_project(admin)
            body = rolling.prepare_change(admin, "1")
            evidence = f"releases/{body['release']}/evidence/"
            admin.upload(evidence, "plan", json.dumps(plan(DATABASE)).encode())
            body["not_before"] = (timezone.now() + timedelta(days=1)).isoformat()
            request = admin.post(f"{rolling.PROJECT}change-requests/", body)
            path, digest = f"change-requests/{request['number']}/", request["statement_digest"]
            for approver in (priya, sofia):
                approver.post(f"{path}approve/", {"statement_digest": digest}, status=200)

            def check():
                return evaluate(ChangeContext(ChangeRequest.objects.get(pk=request["number"])))

            assert (check().is_approved, check().digest) == (True, digest)
            admin.upload(evidence, "vulnerabilities", json.dumps(trivy(LOG4SHELL)).encode())
            assert {risk.code for risk in check().unaccepted.risks} == {
                "failed_report",
                "vulnerability",
            }
            assert wait_for_empty_queues(90)  # the old worker's evaluation stores no reviewers
            current = rolling.connect_to_current("sofia")
            accepted = current.post(f"/api/v1/{path}approve/", {"statement_digest": digest}).json()
            assert (accepted["state"], accepted["statement_digest"]) == ("scheduled", digest)
            reviewers = [row["coverage"] for risk in accepted["risks"] for row in risk["reviewers"]]
            assert set(reviewers) == {"covered"}
            assert admin.get(path)["state"] == "scheduled"
