"""The previous release never approves a change without a rule that has `when`."""

import pytest

from tests.e2e.api_client import ApiClient
from tests.upgrades import rolling_scenario as rolling
from tests.upgrades.previous_release import run_previous_release
from tests.upgrades.released import PREVIOUS

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


@pytest.mark.parametrize("stored", [PREVIOUS], indirect=True)
def test_previous_release_cannot_exempt_a_standard_change(opened, tmp_path):
    with run_previous_release(opened, tmp_path) as previous:
        admin, sofia = (
            ApiClient(previous.url, rolling.issue_token(name)) for name in ("admin", "sofia")
        )
        with admin.http, sofia.http:
            current, requests = (
                rolling.connect_to_current("admin"),
                f"{rolling.PROJECT}change-requests/",
            )
            rolling.create_project(admin)
            rolling.activate_conditions(old=admin, new=current)
            path = rolling.submit_change(admin)
            sofia.post(
                f"{path}approve/",
                {"statement_digest": sofia.get(path)["statement_digest"]},
                status=200,
            )
            rolling.wait_for_state(admin, path, "deploying")
            [deployment] = admin.get("deployments/", project="rolling")["results"]
            admin.post(
                f"deployments/{deployment['id']}/attest/", {"result": "succeeded"}, status=200
            )
            rolling.wait_for_state(admin, path, "deployed")

            body = rolling.prepare_change(admin, "2")
            request = admin.post(requests, body)
            assert request["state"] == "awaiting_approval"
            assert [rule["name"] for rule in request["rules"]] == ["images"]
            body = rolling.prepare_change(admin, "3")
            assert current.post(f"/api/v1/{requests}", body).json()["state"] == "awaiting_approval"
