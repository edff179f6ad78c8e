"""During an incident, messages and pages name the blocker of a rollback, and who can act."""

from datetime import timedelta

import pytest
from django.core import mail
from django.db.models import F

from audit.models import Event
from deployments.actions.stop_deployment import stop_deployment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.manual_fixes.actions.record_manual_fix import record_manual_fix
from deployments.manual_fixes.actions.review_manual_fix import review_manual_fix
from deployments.manual_fixes.models import ManualFix
from integrations.notifications.event_contexts import load_event_contexts
from integrations.notifications.kinds import (
    emergency,
    failed,
    immediate_rollback,
    manual_deployment,
    rejected,
)
from releases.actions.lock_environment import lock_environment
from releases.models import Review
from releases.reasons import Risk
from releases.reasons.stored import set_reasons
from tests.integrations.notifications.helpers import advance_time, queue_and_send, send_due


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
    assert ("Next step for Ann or" in message.text) == is_locked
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


def test_stopped_deployment_is_not_called_failed(team):
    request = team.submit()
    team.approve(request, team.ann)
    assert team.starts(request)
    stop_deployment(request, reason="Wrong build.", by=team.ben)
    submit_manual_result(request.deployments.get().pk, result="failed", comment="Ok.", by=team.ann)
    message = failed.KIND.compose(get_last_context(failed.KIND), "1")
    assert message.title.endswith("on production: stopped")
    assert "Ben gave this reason: “Wrong build.”" in message.text
    assert "The deployment failed" not in message.text


def test_rolled_back_message_says_who_did_it_and_why(team):
    team.ship(team.submit())
    rollback = team.ship(team.restore())
    text = failed.KIND.compose(get_last_context(failed.KIND), "1").text
    version = team.first.release.version
    assert f"Ben rolled production back to {version} in {rollback.label}: “Errors.”" in text


def test_superseded_message_names_what_replaced_the_request(team):
    older = team.submit()
    team.promote(older, team.production, kind="emergency", incident="INC-1", by=team.ben)
    text = rejected.KIND.compose(get_last_context(rejected.KIND), "1").text
    assert (
        f"an emergency change for its release, so it will not deploy {older.release.version}"
        in text
    )


def test_emergency_message_names_every_serious_risk(team):
    team.request(team.build("ben"), kind="emergency", incident="INC-1", by=team.ben)
    context = get_last_context(emergency.KIND)
    risks = [Risk.SIDE_EFFECT("Deletes {name}.", name=f"db-{n}").serious() for n in range(6)]
    set_reasons(context.request, risks)
    message = emergency.KIND.compose(context, "1")
    assert all(risk.message in f"{message.text} {message.facts}" for risk in risks)


def send_after(period):
    """Return the subjects of the mail that becomes due in that time."""
    Review.objects.update(due_at=F("due_at") - period)
    ManualFix.objects.update(review_due_at=F("review_due_at") - period)
    advance_time(seconds=period.total_seconds())
    mail.outbox.clear()
    send_due()
    return [message.subject for message in mail.outbox]


def test_reviewer_is_reminded_once_when_the_review_becomes_overdue(team):
    team.ship(team.submit())
    rollback = team.ship(team.restore())
    queue_and_send()
    assert f"[orders] Rollback {rollback.label} needs your review" in send_after(
        timedelta(hours=25)
    )
    assert send_after(timedelta(days=3)) == [
        f"[orders] Rollback {rollback.label} has an overdue review"
    ]
    assert mail.outbox[0].to == [Review.objects.get().owner.email]
    assert send_after(timedelta(days=3)) == []


@pytest.mark.parametrize("is_reviewed", [False, True])
def test_overdue_review_of_a_manual_fix_has_a_reminder(team, is_reviewed):
    fix = record_manual_fix(team.production, reason="Edited a file.", by=team.ben)
    queue_and_send()
    if is_reviewed:
        review_manual_fix(fix, outcome="accepted", notes="It was needed.", by=team.ann)
    reminder = "[orders/production] Manual fix of api: review overdue"
    assert (reminder in send_after(timedelta(days=4))) != is_reviewed


def test_rollback_message_names_crossed_migrations(team):
    team.ship(team.request(team.build("ben", changed_paths=["orders/migrations/0002_drop.py"])))
    team.restore()
    facts = immediate_rollback.KIND.compose(get_last_context(immediate_rollback.KIND), "1").facts
    assert "It crosses migrations: orders/migrations/0002_drop.py." in dict(facts)["Migrations"]
