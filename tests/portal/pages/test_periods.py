"""Pages, API routes and commands read a period alike, and state the one that they used."""

import pytest
from django.core.management import CommandError, call_command

from tests import factories
from tests.assurance.change_report.report import api_client

pytestmark = pytest.mark.django_db
QUARTER = {"since": "1 Oct 2025", "until": "31.12.2025"}
AMBIGUOUS = "The date 01/04/2026 is ambiguous"


@pytest.mark.parametrize(
    "url", ["/audit/", "/audit/change-report/", "/audit/compliance/", "/change-requests/"]
)
def test_page_states_its_period(client, url):
    client.force_login(factories.admin())
    page = client.get(url, QUARTER).text
    assert "Period: from 1 Oct 2025 through 31 Dec 2025 (UTC)" in page
    assert 'value="2025-12-31"' in page
    assert AMBIGUOUS in client.get(url, {"since": "01/04/2026"}).text


@pytest.mark.parametrize("url", ["/delivery/?from=", "/calendar/?on="])
def test_page_reports_an_ambiguous_date(client, url):
    client.force_login(factories.admin())
    assert AMBIGUOUS in client.get(f"{url}01/04/2026").text


@pytest.mark.parametrize(
    ("route", "end"),
    [
        ("audit/change-report", "2026-01-01"),
        ("audit/change-report/csv", "2026-01-01"),
        ("audit/events", "2026-01-01"),
        ("change-requests", "2026-01-01"),
        ("deployments", "2026-01-01"),
        ("audit/controls", "2025-12-31"),
        ("audit/controls/soc2/CC8.1", "2025-12-31"),
    ],
)
def test_api_states_its_period(route, end):
    api, url = api_client(factories.admin()), f"/api/v1/{route}/"
    assert api.get(url, QUARTER)["Gatehouse-Period"] == f"2025-10-01T00:00:00Z/{end}T00:00:00Z"
    assert AMBIGUOUS in api.get(url, {"since": "01/04/2026"}).json()["errors"]["since"][0]


@pytest.mark.parametrize(
    ("until", "warnings"),
    [
        (
            "31.12.2025",
            ["The period excludes 2025-12-31. To include that day, set until to 2026-01-01."],
        ),
        ("2025-12-31T00:00:00Z", []),
    ],
)
def test_pack_warns_of_an_excluded_day(until, warnings):
    api = api_client(factories.admin())
    pack = api.post("/api/v1/audit/packs/", {"until": until}, "application/json").json()
    assert pack["scope"]["until"].startswith("2025-12-31T00:00:00")
    assert pack["warnings"] == warnings


@pytest.mark.parametrize("command", ["build_pack", "export_log"])
def test_command_rejects_an_ambiguous_date(command, tmp_path):
    with pytest.raises(CommandError, match=f"--since: {AMBIGUOUS}"):
        call_command(command, "--output", str(tmp_path / "out"), "--since", "01/04/2026")
