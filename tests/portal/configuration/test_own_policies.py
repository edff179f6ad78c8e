"""A project's own policies are exported inside the project, and stay its own."""

import yaml

from releases.models import Policy
from tests.portal.configuration.helpers import Caller, summarize

FILE = """projects:
- slug: credit
  name: Credit
  risk_tier: high
  policies:
  - name: credit-models
    title: Models
    versions:
    - version: 1
      document: {schema: gatehouse.policy/v1, gates: [], approvals: []}
  environments:
  - {name: staging, tier: staging, policy: {name: credit-models, version: 1}}
"""


def test_own_policy_survives_export_and_apply(admin):
    admin.apply(FILE)
    assert Policy.objects.get().project.slug == "credit"
    for exported in (admin.export(), admin.export(project="credit")):
        document = yaml.safe_load(exported)
        assert "policies" not in document
        assert (
            document["projects"][0]["policies"] == yaml.safe_load(FILE)["projects"][0]["policies"]
        )
        assert summarize(admin.apply(exported, prune=True)) == []


def test_earlier_export_with_the_policy_at_the_top_level_changes_nothing(admin):
    admin.apply(FILE)
    document = yaml.safe_load(admin.export())
    document["policies"] = document["projects"][0].pop("policies")
    assert summarize(admin.apply(yaml.safe_dump(document))) == []


def test_other_project_cannot_claim_the_policy(admin):
    admin.apply(FILE)
    problems = admin.problems(FILE.replace("slug: credit", "slug: other"))
    assert "does not belong to other" in problems[0]["message"]


def test_own_policy_is_hidden_from_other_projects(admin, oskar):
    admin.apply(FILE)
    assert "credit" not in oskar.export()


def test_creating_an_own_policy_needs_permission(admin, oskar):
    text = "projects:\n- slug: shop\n  policies: [{name: mine}]\n"
    assert Caller("priya").problems(text, status=403)
