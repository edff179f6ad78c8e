"""An emergency change is loud on its page, and its review stands in somebody's inbox."""

from django.urls import reverse
from django.utils import timezone

from releases.models import Review
from tests import factories
from tests.portal.pages.test_quarantine import said


def test_an_emergency_is_asked_for_reviewed_and_nobody_misses_it(world, as_):
    asked = {
        "release": world.release().pk,
        "environment": world.staging.pk,
        "kind": "emergency",
        "incident": "INC-7",
        "reason": "Cards are charged twice.",
    }
    client = as_("priya")
    made = client.post(reverse("releases:new-change-request", args=["payments"]), asked)
    page = made["Location"]
    assert "Emergency change for INC-7" in said(client.get(page))
    request = world.project.change_requests.get()
    world.deployed(request)
    review = Review.objects.get()
    owner = review.owner.username
    assert owner not in {"priya", "omar", "tom", "sofia"}  # asked, carried out, signed
    assert "To review after an emergency" in said(as_(owner).get("/"))
    assert "Record the review" not in said(as_("vera").get(page))
    Review.objects.update(due_at=timezone.now())
    assert "no normal change of Payments begins" in said(as_("vera").get(page))
    assert "Emergency change on staging" in said(as_("vera").get("/projects/payments/"))
    address = reverse("portal:review", args=[request.number])
    assert as_("omar").post(address, {"outcome": "accepted", "notes": "Mine."}).status_code == 403
    assert as_(owner).post(address, {"outcome": "accepted", "notes": ""}).status_code == 422
    as_(owner).post(address, {"outcome": "follow_up", "notes": "Test refunds too."})
    shown = said(as_("vera").get(page))
    assert f"Reviewed by {factories.person(owner).full_name}" in shown
    assert "Test refunds too." in shown
    assert "To review after an emergency" not in said(as_(owner).get("/"))
    assert "Emergency change on staging" not in said(as_("vera").get("/projects/payments/"))
