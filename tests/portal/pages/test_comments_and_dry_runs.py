"""Questions on change requests, and dry runs of new requests."""

from datetime import timedelta

from django.urls import reverse
from django.utils import timezone

from releases.models import ChangeRequest
from tests.portal.pages.test_quarantine import page_text


def test_question_stays_in_the_recipients_inbox_until_answered(world, as_):
    request = world.request()
    page = reverse("portal:change-request", args=[request.number])
    url = reverse("portal:comment", args=[request.number])
    question = {"text": "Is the <cache> warm?", "kind": "question", "whom": "person:tom"}
    assert as_("sofia").post(url, question).status_code == 302
    assert "Is the <cache> warm?" in page_text(as_("tom").get("/"))
    assert "Is the <cache> warm?" in page_text(as_("vera").get(page))
    assert "Questions and requested changes" not in page_text(as_("vera").get("/"))
    reply = {"text": "It is.", "kind": "comment", "answers": request.comments.get().pk}
    assert as_("tom").post(url, reply).status_code == 302
    assert "Questions and requested changes" not in page_text(as_("tom").get("/"))
    requested_changes = {"text": "Name an owner.", "kind": "changes_asked"}
    as_("sofia").post(url, requested_changes)
    assert "Name an owner." in page_text(as_("priya").get("/"))
    assert as_("vera").post(url, requested_changes).status_code == 403
    assert as_("vera").post(url, {"text": "", "kind": "comment"}).status_code == 422
    assert as_("olga").post(url, requested_changes).status_code == 404


def test_dry_run_shows_the_outcome_without_creating_a_request(world, as_):
    release, form = world.release(), reverse("releases:new-change-request", args=["payments"])
    check = reverse("portal:check", args=["payments"])
    client = as_("priya")
    assert check in page_text(client.get(f"{form}?release={release.pk}"))
    data = {"release": release.pk, "environment": world.staging.pk, "kind": "promotion"}
    text = page_text(client.post(check, data))
    assert "Ready for approval" in text
    assert "Tom Becker" in text
    untested = world.release(world.version(), tested=False)
    assert "This request would be blocked" in page_text(
        client.get(check, {**data, "release": untested.pk})
    )
    assert client.post(check, {}).status_code == 422
    assert as_("olga").get(check, data).status_code == 404
    assert not ChangeRequest.objects.exists()


def test_dry_run_passes_form_input_on_to_the_request(world, as_):
    check, later = reverse("portal:check", args=["payments"]), timezone.now() + timedelta(days=2)
    data = {
        "release": world.release().pk, "environment": world.staging.pk, "kind": "promotion",
        "reason": "Tuesday's release.", "not_before": f"{later:%Y-%m-%dT%H:%M}",
    }  # fmt: skip
    client = as_("priya")
    response = client.post(check, data)
    assert f"Deployment could start on {later.day} {later:%b %Y, %H:%M}" in page_text(response)
    client.post(response.context["ask_url"], dict(response.context["typed"]))
    request = ChangeRequest.objects.get()
    assert (request.reason, f"{request.not_before:%Y-%m-%dT%H:%M}") == (
        "Tuesday's release.",
        data["not_before"],
    )


def test_nonexistent_local_time_is_rejected_and_form_input_is_kept(world, as_):
    release, check = world.release(), reverse("portal:check", args=["payments"])
    data = {
        "release": release.pk, "environment": world.production.pk, "kind": "promotion",
        "reason": "Tuesday's release.", "not_before": "2027-03-28T02:30", "not_before_zone": "Europe/Berlin",
    }  # fmt: skip
    response = as_("priya").post(check, data)
    assert response.status_code == 422
    assert "02:30 on 28 Mar 2027 in Europe/Berlin does not exist" in page_text(response)
    for value in ("Tuesday&#x27;s release.", 'value="2027-03-28T02:30"'):
        assert value in response.content.decode()
    assert f'<option value="{world.production.pk}" selected>' in response.content.decode()
    form = reverse("releases:new-change-request", args=["payments"])
    assert f'action="{form}"' in response.content.decode()
    assert as_("vera").post(check, data).status_code == 403
    assert not ChangeRequest.objects.exists()
