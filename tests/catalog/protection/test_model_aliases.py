"""A new environment cannot take a protected environment's model alias by its name."""

import pytest

from catalog.actions.create_environment import create_environment
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.sync.aliases import get_environment_alias


@pytest.mark.parametrize("tier", ["development", "production"])
def test_environment_named_champion_gets_no_alias(site, tier):
    site.protect()
    new = create_environment(site.project, name="champion", tier=tier, by=site.otto)
    assert get_environment_alias(new) == ""


def test_environment_named_like_a_chosen_alias_gets_no_alias(site):
    set_environment_alias(site.production, "live", by=site.admin)
    site.protect()
    new = create_environment(site.project, name="live", tier="development", by=site.otto)
    assert (get_environment_alias(new), get_environment_alias(site.production)) == ("", "live")
