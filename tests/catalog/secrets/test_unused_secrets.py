"""A pasted secret ends with its last use."""

import pytest

from catalog.actions.decide_config_change import approve_config_change, reject_config_change
from catalog.models import ConfigChange
from catalog.secrets.actions import set_secret
from catalog.secrets.models import StoredSecret
from catalog.secrets.tasks import delete_unused
from deployments.actions.retire_environment import retire_environment
from tests.releases.team import Team


@pytest.fixture
def team(db):
    return Team(2, protected=False, roles=[("max", "project-admin")])


def paste(team):
    form = {
        "executor": "webhook",
        "webhook_url": "https://deploy.example.com/",
        "webhook_secret_value": "plugh-0123456789" * 3,
    }
    response = team.browser(team.max).post("/projects/orders/environments/production/target/", form)
    assert response.status_code == 302
    return StoredSecret.objects.latest("pk").name


def get_remaining():
    delete_unused()
    return set(StoredSecret.objects.active().values_list("name", flat=True))


def test_replaced_secret_is_deleted_but_a_named_one_stays(team):
    set_secret(team.project, name="spare", value="plugh", by=team.max)
    _, new = paste(team), paste(team)
    assert get_remaining() == {new, "spare"}


@pytest.mark.parametrize("is_approved", [True, False])
def test_both_secrets_stay_until_the_review(team, is_approved):
    old = paste(team)
    team.protect()
    new = paste(team)
    assert get_remaining() == {old, new}
    decide = approve_config_change if is_approved else reject_config_change
    decide(ConfigChange.objects.pending().get(), by=team.admin)
    assert get_remaining() == {new if is_approved else old}


def test_retired_environment_keeps_its_secret(team):
    name = paste(team)
    retire_environment(team.production, reason="Moved.", by=team.max)
    assert get_remaining() == {name}
