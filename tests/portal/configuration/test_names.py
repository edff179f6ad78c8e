"""Configuration files rename teams, and get the warnings about a policy's names."""

from catalog.actions.retire_team import retire_team
from catalog.models import Team
from tests import factories

POLICY = """\
schema: gatehouse.config/v1
policies:
  - name: data
    versions:
      - version: 1
        document:
          schema: gatehouse.policy/v1
          gates: [{name: licenses, licenses: {deny: [AGPL-3.0, APGL]}}]
          approvals:
            - name: data
              required: 1
              users: [zed]
"""
TEAM = "schema: gatehouse.config/v1\nteams: [{{slug: dba, name: {}}}]\n"


def test_mistakes_are_applied_with_a_warning_at_their_line(admin):
    for result in (admin.apply(POLICY), admin.apply(POLICY)):
        license_name, person = result["warnings"]
        assert (person["line"], license_name["line"]) == (12, 8)
        assert "APGL is not an SPDX license" in license_name["message"]


def test_team_is_renamed_but_not_brought_back(admin):
    admin.apply(TEAM.format("DBAs"))
    admin.apply(TEAM.format("Data"))
    team = Team.objects.get(slug="dba", name="Data")
    retire_team(team, by=factories.admin())
    assert "dba" not in admin.export()
    assert "is retired" in admin.problems(TEAM.format("Data"))[0]["message"]
