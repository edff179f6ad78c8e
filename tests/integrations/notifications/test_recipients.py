"""By default, email goes to the users who need to know, and only to them."""

from django.core import mail

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from integrations.notifications.actions.set_preferences import set_notification_preferences
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery, Frequency, Subscription
from releases.actions.auto_promote import auto_promote
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.models import AutoPromotion
from tests import factories
from tests.integrations.notifications.helpers import (
    advance_time,
    get_email_subjects,
    queue_all,
    queue_and_send,
    send_due,
)
from tests.portal.pages.sample_project import FAILED


def test_pending_approvers_are_notified(world):
    world.request()
    subjects = queue_and_send()
    assert subjects == {
        "tom": ["[payments] CR-N needs approval for staging"],
        "sofia": ["[payments] CR-N needs approval for staging"],
    }


def test_email_links_to_request_and_summarizes_it(world, settings):
    settings.PUBLIC_URL = "https://gatehouse.example.com"
    request = world.request(reason="Instant transfers.")
    queue_and_send()
    text = mail.outbox[0].body
    assert f"https://gatehouse.example.com/change-requests/{request.label}/" in text
    assert "Instant transfers." in text and "Priya Raman" in text
    assert "approve/" not in text  # no link that approves when a mail scanner opens it


def test_approver_who_already_approved_is_not_notified(world):
    request = world.request()
    queue_all()
    world.approve(request, "tom")
    send_due()
    assert get_email_subjects() == {"sofia": ["[payments] CR-N needs approval for staging"]}


def test_approver_is_notified_once_and_reminded_once(world):
    request = world.request()
    queue_and_send()
    world.evidence(request.release.items.get().artifact_version)
    assert queue_and_send() == {}
    advance_time(hours=25)
    assert set(queue_and_send()) == {"tom", "sofia"}
    advance_time(days=2)
    assert "tom" not in queue_and_send()


def test_author_gets_one_message_for_automatically_promoted_release(world):
    update_environment(world.production, auto_promote=True, by=world.oskar)
    dana, ci = (
        factories.member("dana", world.project, "auditor"),
        factories.service_account(world.project),
    )
    release = world.release(world.version(authors=[{"email": dana.email}]))
    world.deployed(world.request(release, by=ci.user))
    world.deployed(auto_promote(AutoPromotion.objects.get().pk))
    assert queue_and_send()["dana"] == ["[payments] CR-N deployed 2026.2 to production"]
    assert mail.outbox[0].body.startswith(
        "Release 2026.2 was deployed to production, approved by Tom"
    )


def test_both_deployment_types_give_one_message(world):
    events = ["deployed", "deployed_to_production"]
    set_notification_preferences(events=events, pace=Frequency.IMMEDIATE, by=world.priya)
    world.deployed(world.request(environment=world.production))
    assert len(queue_and_send()["priya"]) == 1


def test_rollback_is_not_presented_as_a_downgrade(world):
    first, _ = world.deployed(), world.deployed()
    world.request(first.release, kind="rollback")
    assert queue_and_send()["tom"] == ["[payments] Rollback CR-N needs approval for staging"]
    assert "This rolls staging back to 2026.2." in mail.outbox[0].body
    assert "downgrade" not in mail.outbox[0].body


def test_approver_is_not_asked_to_approve_ended_request_again(world):
    request = world.approve(world.request(), "tom")
    world.deployed()
    reevaluate(request.number, by=world.priya)
    assert request.approvals.get().voided_at
    withdraw(request.number, by=world.priya)
    assert queue_and_send()["tom"] == ["[payments] CR-N is withdrawn"]


def test_approval_for_pipeline_target_names_who_starts_the_job(world):
    set_notification_preferences(events=["approved"], pace=Frequency.IMMEDIATE, by=world.priya)
    set_target(world.staging, TargetSpec(executor="pipeline"), by=world.oskar)
    world.approve(world.request())
    queue_and_send()
    assert any("start its deployment job" in message.body for message in mail.outbox)


def test_stored_preferences_cover_every_environment(world):
    events = ["approved", "deployed"]
    set_notification_preferences(events=events, pace=Frequency.IMMEDIATE, by=world.priya)
    world.deployed()
    subjects = queue_and_send()["priya"]
    assert subjects == [
        "[payments] CR-N is approved for staging",
        "[payments] CR-N deployed 2026.2 to staging",
    ]


def test_requester_is_notified_of_failure(world):
    world.deployed(result="failed")
    subjects = queue_and_send()["priya"]
    assert subjects[0] == "[payments] CR-N on staging: failed"
    assert mail.outbox[0].body.startswith(
        "The deployment failed. A user reported a failure. The release may be partly deployed, so "
        "check what is running. Next step for the requester: Fix the cause"
    )


def test_requester_is_notified_if_still_blocked_after_a_minute(world):
    version = world.version()
    world.evidence(version, FAILED)
    world.request(world.release(version, tested=False))
    assert queue_and_send() == {}
    advance_time(minutes=2)
    assert queue_and_send() == {"priya": ["[payments] CR-N is blocked for staging"]}
    assert "test" in mail.outbox[0].body.lower()


def test_approver_is_notified_of_rejection(world):
    request = world.request()
    world.approve(request, "tom")
    world.reject(request)
    subjects = queue_and_send()
    assert subjects == {
        "priya": ["[payments] CR-N is rejected"],
        "tom": ["[payments] CR-N is rejected"],
    }
    assert "Not before the audit." in mail.outbox[0].body


def test_user_is_not_notified_of_own_action(world):
    request = world.request()
    withdraw(request.number, comment="Wrong release.", by=world.priya)
    assert queue_and_send() == {}


def test_preferences_filter_notifications(world):
    set_notification_preferences(events=["rejected"], pace="at_once", by=world.tom)
    request = world.request()
    assert set(queue_and_send()) == {"sofia"}
    world.approve(request, "tom")
    world.reject(request)
    assert set(queue_and_send()) == {"tom", "priya"}


def test_requester_is_notified_a_day_before_expiry(world):
    request = world.request()
    queue_and_send()
    lifetime = request.expires_at - request.requested_at
    advance_time(seconds=lifetime.total_seconds() - 23 * 3600)
    subjects = queue_and_send()
    assert any("expires on" in title for title in subjects["priya"])


def test_delivery_fails_for_account_without_email(world):
    world.tom.__class__.objects.filter(username="tom").update(email="")
    world.request()
    assert set(queue_and_send()) == {"sofia"}
    delivery = Delivery.objects.get(subscription__owner__username="tom", state="given_up")
    assert delivery.answer == "The account has no email address."


def test_user_who_lost_project_access_is_not_notified(world):
    subscribe(channel="email", events=["deployed"], project=world.project, by=world.vera)
    world.deployed()
    queue_all()
    world.project.memberships.filter(user=world.vera).delete()
    from catalog.grants import sync_grants  # noqa: PLC0415 -- only here

    sync_grants(world.project)
    send_due()
    assert "vera" not in get_email_subjects()


def test_overlapping_subscriptions_send_one_email(world):
    subscribe(channel="email", events=["deployed"], project=world.project, by=world.priya)
    world.deployed()
    subjects = queue_and_send()["priya"]
    assert len([title for title in subjects if "deployed" in title]) == 1


def test_event_read_twice_is_sent_once(world):
    world.request()
    assert queue_and_send()
    assert queue_and_send() == {}
    assert Subscription.objects.filter(owner=world.tom).count() == 1


def test_emergency_notifies_operators_regardless_of_preferences(world):
    omar = world.omar
    set_notification_preferences(events=[], pace="daily", by=omar)
    world.request(kind="emergency", reason="Payments are down.")
    subjects = queue_and_send()
    assert subjects["omar"] == ["[payments] CR-N EMERGENCY change to staging"]
    assert "priya" not in subjects  # the requester already knows


def test_hourly_preference_batches_messages(world):
    set_notification_preferences(events=["signature_missing"], pace="hourly", by=world.tom)
    world.request()
    world.request()
    assert set(queue_and_send()) == {"sofia"}
    advance_time(hours=1)
    assert queue_and_send()["tom"] == ["[payments] 2 requests need your approval"]


def test_deliveries_are_pruned_after_retention_period(world):
    from assurance.privacy.pruning import prune_retention_class  # noqa: PLC0415 -- needs Django
    from audit.privacy.retention import get_retention_classes  # noqa: PLC0415 -- needs Django

    world.request()
    queue_and_send()
    retention_class = next(item for item in get_retention_classes() if item.name == "messages")
    assert prune_retention_class(retention_class) == 0
    advance_time(days=200)
    assert prune_retention_class(retention_class) == 2


def test_operators_are_notified_of_findings(world):
    from audit.recording.event_types import EventName  # noqa: PLC0415 -- only here
    from audit.recording.record import record  # noqa: PLC0415 -- needs Django
    from catalog.models import get_system_user  # noqa: PLC0415 -- needs Django

    class Watching(EventName):
        FOUND = "deployments.found", "In {object}: {what}"

    description = "api runs sha256:0…, which nobody approved."
    record(Watching.FOUND, subject=world.staging, by=get_system_user(), what=description, finding=7)
    subjects = queue_and_send()
    assert "omar" in subjects and "vera" not in subjects
    assert description in mail.outbox[0].body and "/findings/7/" in mail.outbox[0].body
