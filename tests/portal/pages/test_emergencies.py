"""Emergency changes are highlighted on pages, and their review appears in the reviewer's inbox."""

import pytest
from django.urls import reverse
from django.utils import timezone

from releases.models import Review
from tests import factories
from tests.portal.pages.test_quarantine import page_text

pytestmark = pytest.mark.core


def test_emergency_change_is_highlighted_until_reviewed(world, as_):
    data = {
        "release": world.release().pk,
        "environment": world.staging.pk,
        "kind": "emergency",
        "incident": "INC-7",
        "reason": "Cards are charged twice.",
    }
    client = as_("priya")
    response = client.post(reverse("releases:new-change-request", args=["payments"]), data)
    page = response["Location"]
    assert "Emergency change for INC-7" in page_text(client.get(page))
    request = world.project.change_requests.get()
    world.deployed(request)
    review = Review.objects.get()
    owner = review.owner.username
    assert owner not in {"priya", "omar", "tom", "sofia"}  # the requester, deployer and approvers
    assert "Emergency changes and rollbacks to review" in page_text(as_(owner).get("/"))
    assert "Submit review" not in page_text(as_("vera").get(page))
    Review.objects.update(due_at=timezone.now())
    assert "Normal changes in Payments are blocked" in page_text(as_("vera").get(page))
    assert "Emergency change in staging" in page_text(as_("vera").get("/projects/payments/"))
    url = reverse("portal:review", args=[request.number])
    assert as_("omar").post(url, {"outcome": "accepted", "notes": "Mine."}).status_code == 403
    assert as_(owner).post(url, {"outcome": "accepted", "notes": ""}).status_code == 422
    as_(owner).post(url, {"outcome": "follow_up", "notes": "Test refunds too."})
    text = page_text(as_("vera").get(page))
    assert f"Reviewed by {factories.person(owner).full_name}" in text
    assert "Test refunds too." in text
    assert "Emergency changes and rollbacks to review" not in page_text(as_(owner).get("/"))
    assert "Emergency change in staging" not in page_text(as_("vera").get("/projects/payments/"))
