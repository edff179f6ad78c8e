"""``gatehouse change-report``."""

import json

from integrations.cli import gatehouse
from tests import factories
from tests.releases.team import Team


def test_csv_file_json_and_invalid_filter(server, tmp_path, capsys):
    team = Team(roles=[("aud", "auditor")])
    request = team.ship(team.request(team.build("ben")))
    (tmp_path / "token").write_text(factories.token(team.aud))
    command = ["change-report", "--url", server.url, "--token-file", str(tmp_path / "token")]

    assert gatehouse.main([*command, "--tier", "production", "--output", "json"]) == 0
    result = json.loads(capsys.readouterr().out.splitlines()[-1])
    assert [row["change_request"] for row in result["results"]] == [request.number]
    assert [row["environment"] for row in result["unwatched"]] == ["production"]

    assert gatehouse.main([*command, "--project", "orders", str(tmp_path / "report.csv")]) == 0
    assert f"{request.label},orders,production,api," in (tmp_path / "report.csv").read_text()

    assert gatehouse.main([*command, "--since", "June"]) == gatehouse.EXIT_USAGE
    assert "valid date" in capsys.readouterr().err

    assert gatehouse.main([*command, "--since", "01/04/2026"]) == gatehouse.EXIT_USAGE
    assert "2026-04-01 for 1 Apr 2026" in capsys.readouterr().err

    assert gatehouse.main([*command, "--since", "2025/10/01", "--until", "31.12.2025"]) == 0
    printed = capsys.readouterr()
    assert "from 2025-10-01T00:00:00Z until 2026-01-01T00:00:00Z (excluded)" in printed.err
    assert "Period" not in printed.out
