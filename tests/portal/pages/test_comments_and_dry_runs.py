"""A question reaches whom it is for, and a change can be tried before it is asked for."""

from datetime import timedelta

from django.urls import reverse
from django.utils import timezone

from releases.models import ChangeRequest
from tests.portal.pages.test_quarantine import said


def test_a_question_stands_in_the_inbox_of_whom_it_is_for_until_it_is_answered(world, as_):
    request = world.request()
    page = reverse("portal:change-request", args=[request.number])
    address = reverse("portal:comment", args=[request.number])
    asked = {"text": "Is the <cache> warm?", "kind": "question", "whom": "person:tom"}
    assert as_("sofia").post(address, asked).status_code == 302
    assert "Is the <cache> warm?" in said(as_("tom").get("/"))
    assert "Is the <cache> warm?" in said(as_("vera").get(page))
    assert "Asked of you" not in said(as_("vera").get("/"))
    answer = {"text": "It is.", "kind": "comment", "answers": request.comments.get().pk}
    assert as_("tom").post(address, answer).status_code == 302
    assert "Asked of you" not in said(as_("tom").get("/"))
    wanted = {"text": "Name an owner.", "kind": "changes_asked"}
    as_("sofia").post(address, wanted)
    assert "Name an owner." in said(as_("priya").get("/"))
    assert as_("vera").post(address, wanted).status_code == 403
    assert as_("vera").post(address, {"text": "", "kind": "comment"}).status_code == 422
    assert as_("olga").post(address, wanted).status_code == 404


def test_the_form_of_a_new_request_says_what_would_come_of_it(world, as_):
    release, form = world.release(), reverse("releases:new-change-request", args=["payments"])
    check = reverse("portal:check", args=["payments"])
    client = as_("priya")
    assert check in said(client.get(f"{form}?release={release.pk}"))
    typed = {"release": release.pk, "environment": world.staging.pk, "kind": "promotion"}
    shown = said(client.post(check, typed))
    assert "Yes, when these people have signed" in shown
    assert "Tom Becker" in shown
    untested = world.release(world.version(), tested=False)
    assert "No: this stands in the way" in said(
        client.get(check, {**typed, "release": untested.pk})
    )
    assert client.post(check, {}).status_code == 422
    assert as_("olga").get(check, typed).status_code == 404
    assert not ChangeRequest.objects.exists()


def test_what_was_typed_goes_along_from_the_check_to_the_request(world, as_):
    check, later = reverse("portal:check", args=["payments"]), timezone.now() + timedelta(days=2)
    typed = {
        "release": world.release().pk, "environment": world.staging.pk, "kind": "promotion",
        "reason": "Tuesday's release.", "not_before": f"{later:%Y-%m-%dT%H:%M}",
    }  # fmt: skip
    client = as_("priya")
    shown = client.post(check, typed)
    assert f"It could begin on {later.day} {later:%b %Y, %H:%M}" in said(shown)
    client.post(shown.context["ask_url"], dict(shown.context["typed"]))
    asked = ChangeRequest.objects.get()
    assert (asked.reason, f"{asked.not_before:%Y-%m-%dT%H:%M}") == (
        "Tuesday's release.",
        typed["not_before"],
    )


def test_a_time_that_no_clock_shows_is_said_at_the_form_with_all_that_was_typed(world, as_):
    release, check = world.release(), reverse("portal:check", args=["payments"])
    typed = {
        "release": release.pk, "environment": world.production.pk, "kind": "promotion",
        "reason": "Tuesday's release.", "not_before": "2027-03-28T02:30", "not_before_zone": "Europe/Berlin",
    }  # fmt: skip
    shown = as_("priya").post(check, typed)
    assert shown.status_code == 422
    assert "There is no 02:30 on 28 Mar 2027 in Europe/Berlin" in said(shown)
    for value in ("Tuesday&#x27;s release.", 'value="2027-03-28T02:30"'):
        assert value in shown.content.decode()
    assert f'<option value="{world.production.pk}" selected>' in shown.content.decode()
    form = reverse("releases:new-change-request", args=["payments"])
    assert f'action="{form}"' in shown.content.decode()
    assert as_("vera").post(check, typed).status_code == 403
    assert not ChangeRequest.objects.exists()
