"""During an incident, messages and pages name the blocker of a rollback, and who can act."""

import pytest

from audit.models import Event
from deployments.actions.stop_deployment import stop_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.kinds import failed, immediate_rollback, manual_deployment
from releases.actions.lock_environment import lock_environment


def get_last_context(kind):
    [context] = load_event_contexts([Event.objects.filter(type__in=kind.events).latest("pk")])
    return context


@pytest.mark.parametrize("is_locked", [False, True])
def test_immediate_rollback_message_names_its_blocker(team, is_locked):
    team.ship(team.submit())
    if is_locked:
        lock_environment(team.production, reason="Restoring a backup.", by=team.ann)
    rollback, kind = team.restore(), immediate_rollback.KIND
    message = kind.compose(get_last_context(kind), "1")
    assert ("cannot start yet" if is_locked else "goes ahead") in message.title
    assert ("Restoring a backup." in message.text) == is_locked
    assert ("Ask Ann to unlock production." in team.read(rollback, team.ben)) == is_locked


def test_manual_rollback_names_and_notifies_the_deployers(team):
    promotion, kind = team.submit(), manual_deployment.KIND
    team.approve(promotion, team.ann)
    assert team.starts(promotion)
    assert not kind.applies_to(get_last_context(kind))
    submit_manual_result(promotion.deployments.get().pk, result="succeeded", by=team.ann)
    rollback = team.restore()
    assert team.starts(rollback)
    context = get_last_context(kind)
    assert kind.applies_to(context)
    assert set(kind.get_recipient_ids(context)) == {team.ann.pk}
    assert "Ask Ann to deploy it and report the result." in team.read(rollback, team.ben)
    assert kind.is_still_relevant(context, team.ann.pk)
    stop_deployment(rollback, reason="Wrong state.", by=team.ben)
    assert not kind.is_still_relevant(get_last_context(kind), team.ann.pk)


def test_failed_rollback_asks_for_another(team):
    team.ship(team.submit())
    rollback = team.restore()
    assert team.starts(rollback)
    submit_manual_result(rollback.deployments.get().pk, result="failed", comment="No.", by=team.ann)
    text = failed.KIND.compose(get_last_context(failed.KIND), "1").text
    assert f"To reach {team.first.release.version}, roll back again." in text


def test_manual_deployer_is_not_offered_the_review(team):
    team.ship(team.submit())
    rollback = team.ship(team.restore())
    assert "Submit review" not in team.read(rollback, team.ann)
    assert "Submit review" in team.read(rollback, team.cai)
