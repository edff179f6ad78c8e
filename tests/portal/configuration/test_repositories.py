"""Git repositories in a configuration file."""

from catalog.models import Environment
from tests.integrations.ci_gates.conftest import fake_api
from tests.portal.configuration.helpers import summarize

__all__ = ["fake_api"]

FILE = """\
projects:
  - slug: shop
    name: Shop
    risk_tier: high
    environments: [{name: production, tier: production}]
    repositories: [%s]
"""


def test_repository_is_added_changed_exported_and_removed(admin, fake_api):
    def apply(branches):
        entry = f"{{address: '{fake_api.url}/acme/shop.git', forge: gitea, release_branches: [{branches}]}}"
        changes = summarize(admin.apply(FILE % entry))
        return [(action, status) for action, kind, _, status in changes if kind == "repository"]

    assert apply("stable, main") == [("create", "immediate")]
    assert apply("stable, main") == admin.apply(admin.export())["changes"] == []
    assert "- stable" in admin.export()
    Environment.objects.update(protected=True)
    assert apply("main") == [("update", "immediate")]
    assert apply("main, stable") == [("update", "needs_approval")]
    admin.apply(FILE % "", prune=True)
    assert "repositories" not in admin.export()
