"""Without any setting, whoever should know hears of it by mail, and nobody else."""

from django.core import mail

from integrations.notifications.actions.set_preferences import set_notification_preferences
from integrations.notifications.actions.subscribe import subscribe
from integrations.notifications.models import Delivery, Subscription
from releases.actions.withdraw import withdraw
from tests.integrations.notifications.helpers import later, mails, read, read_and_send, send
from tests.portal.pages.sample_project import FAILED


def test_whose_signature_is_missing_is_told(world):
    world.request()
    got = read_and_send()
    assert got == {
        "tom": ["[payments] CR-N needs a signature for staging"],
        "sofia": ["[payments] CR-N needs a signature for staging"],
    }


def test_a_mail_leads_to_the_page_and_says_what_it_is_about(world, settings):
    settings.PUBLIC_URL = "https://gatehouse.example.com"
    request = world.request(reason="Instant transfers.")
    read_and_send()
    text = mail.outbox[0].body
    assert f"https://gatehouse.example.com/change-requests/{request.label}/" in text
    assert "Instant transfers." in text and "Priya Raman" in text
    assert "approve/" not in text  # nothing that would sign when a scanner opens it


def test_who_signed_is_not_told_that_they_are_missing(world):
    request = world.request()
    read()
    world.signed(request, "tom")
    send()
    assert mails() == {"sofia": ["[payments] CR-N needs a signature for staging"]}


def test_a_missing_signature_is_told_once_and_recalled_once_a_day_later(world):
    request = world.request()
    read_and_send()
    world.evidence(request.release.items.get().artifact_version)
    assert read_and_send() == {}
    later(hours=25)
    assert set(read_and_send()) == {"tom", "sofia"}
    later(days=2)
    assert "tom" not in read_and_send()


def test_the_requester_hears_how_it_goes_on(world):
    world.deployed()
    got = read_and_send()["priya"]
    assert got == [
        "[payments] CR-N is approved for staging",
        "[payments] CR-N is deployed: 2026.2 runs on staging",
    ]


def test_the_requester_hears_that_it_failed(world):
    world.deployed(result="failed")
    got = read_and_send()["priya"]
    assert got[0] == "[payments] CR-N on staging: failed"


def test_the_requester_hears_that_it_is_blocked_if_it_still_is_a_minute_later(world):
    version = world.version()
    world.evidence(version, FAILED)
    world.request(world.release(version, tested=False))
    assert read_and_send() == {}
    later(minutes=2)
    assert read_and_send() == {"priya": ["[payments] CR-N is blocked on its way to staging"]}
    assert "test" in mail.outbox[0].body.lower()


def test_who_signed_hears_that_it_was_rejected(world):
    request = world.request()
    world.signed(request, "tom")
    world.rejected(request)
    got = read_and_send()
    assert got == {
        "priya": ["[payments] CR-N is rejected"],
        "tom": ["[payments] CR-N is rejected"],
    }
    assert "Not before the audit." in mail.outbox[0].body


def test_nobody_is_told_of_what_they_did_themselves(world):
    request = world.request()
    withdraw(request.number, comment="Wrong release.", by=world.priya)
    assert read_and_send() == {}


def test_everybody_chooses_what_they_hear(world):
    set_notification_preferences(events=["rejected"], pace="at_once", by=world.tom)
    request = world.request()
    assert set(read_and_send()) == {"sofia"}
    world.signed(request, "tom")
    world.rejected(request)
    assert set(read_and_send()) == {"tom", "priya"}


def test_a_day_before_the_end_both_sides_are_told(world):
    request = world.request()
    read_and_send()
    left = request.expires_at - request.requested_at
    later(seconds=left.total_seconds() - 23 * 3600)
    got = read_and_send()
    assert any("runs out on" in title for title in got["priya"])


def test_an_account_without_an_address_is_not_written_to_and_that_is_said(world):
    world.tom.__class__.objects.filter(username="tom").update(email="")
    world.request()
    assert set(read_and_send()) == {"sofia"}
    lost = Delivery.objects.get(subscription__owner__username="tom", state="given_up")
    assert lost.answer == "The account has no e-mail address."


def test_who_may_not_see_the_project_any_more_hears_nothing_of_it(world):
    subscribe(channel="email", events=["deployed"], project=world.project, by=world.vera)
    world.deployed()
    read()
    world.project.memberships.filter(user=world.vera).delete()
    from catalog.grants import sync_grants  # noqa: PLC0415 -- only here

    sync_grants(world.project)
    send()
    assert "vera" not in mails()


def test_who_hears_of_it_already_gets_no_second_mail(world):
    subscribe(channel="email", events=["deployed"], project=world.project, by=world.priya)
    world.deployed()
    got = read_and_send()["priya"]
    assert len([title for title in got if "deployed" in title]) == 1


def test_what_was_read_twice_is_told_once(world):
    world.request()
    assert read_and_send()
    assert read_and_send() == {}
    assert Subscription.objects.filter(owner=world.tom).count() == 1


def test_an_emergency_is_told_to_those_who_run_the_place_whatever_they_chose(world):
    omar = world.omar
    set_notification_preferences(events=[], pace="daily", by=omar)
    world.request(kind="emergency", reason="Payments are down.")
    got = read_and_send()
    assert got["omar"] == ["[payments] CR-N EMERGENCY change on staging"]
    assert "priya" not in got  # who asked for it knows


def test_what_can_wait_comes_together_when_somebody_wants_it_so(world):
    set_notification_preferences(events=["signature_missing"], pace="hourly", by=world.tom)
    world.request()
    world.request()
    assert set(read_and_send()) == {"sofia"}
    later(hours=1)
    assert read_and_send()["tom"] == ["[payments] 2 messages from Gatehouse"]


def test_what_was_sent_goes_when_its_time_is_over(world):
    from assurance.privacy.pruning import prune_retention_class  # noqa: PLC0415 -- needs Django
    from audit.privacy.retention import get_retention_classes  # noqa: PLC0415 -- needs Django

    world.request()
    read_and_send()
    kept = next(each for each in get_retention_classes() if each.name == "messages")
    assert prune_retention_class(kept) == 0
    later(days=200)
    assert prune_retention_class(kept) == 2


def test_who_runs_an_environment_hears_what_was_found_there(world):
    from audit.recording.event_types import EventName  # noqa: PLC0415 -- only here
    from audit.recording.record import record  # noqa: PLC0415 -- needs Django
    from catalog.models import get_system_user  # noqa: PLC0415 -- needs Django

    class Watching(EventName):
        FOUND = "deployments.found", "In {object}: {what}"

    what = "api runs sha256:0…, which nobody approved."
    record(Watching.FOUND, subject=world.staging, by=get_system_user(), what=what, finding=7)
    got = read_and_send()
    assert "omar" in got and "vera" not in got
    assert what in mail.outbox[0].body and "/findings/7/" in mail.outbox[0].body
