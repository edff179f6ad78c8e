"""An override covers the restrictions its author saw; in a protected environment, never their own change."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment
from releases.actions.override import override_restrictions
from releases.actions.update_period import update_calendar_period
from releases.approvals.duties.involvement import require_independent_verifier
from releases.errors import SelfApproval
from releases.models import Override
from tests.releases.approvals.duties.helpers import delegate, refresh
from tests.releases.calendar.test_restrictions import freeze

pytestmark = pytest.mark.core

REASON = "The fix cannot wait."


@pytest.fixture
def frozen(scene):
    """A request by the release manager that only a freeze blocks."""
    scene.use_policy(approvals=[])
    scene.person("max", "release-manager")
    scene.period = freeze(scene, starts_at=timezone.now() - timedelta(days=1), ends_at=None)
    return scene.request(by=scene.priya)


def protect(request):
    Environment.objects.filter(pk=request.environment_id).update(protected=True)


@pytest.mark.parametrize("who", ["priya", "dana", "vera"], ids=["requester", "author", "delegate"])
def test_involved_user_cannot_override_in_a_protected_environment(scene, frozen, who, client):
    scene.person("dana", "release-manager")
    delegate(scene, scene.priya, "release-manager", to=scene.person("vera", "viewer"))
    protect(frozen)
    with pytest.raises(SelfApproval, match="staging is protected"):
        override_restrictions(frozen.number, reason=REASON, by=scene.people[who])
    client.force_login(scene.people[who])
    assert "staging is protected" in client.get(f"/change-requests/{frozen}/").text
    assert override_restrictions(frozen.number, reason=REASON, by=scene.max).state == "queued"


def test_own_override_stops_counting_when_the_environment_is_protected(scene, frozen):
    assert override_restrictions(frozen.number, reason=REASON, by=scene.priya).state == "queued"
    protect(frozen)
    assert refresh(frozen).state == "scheduled"


def test_override_does_not_cover_a_rescheduled_freeze(scene, frozen):
    override_restrictions(frozen.number, reason=REASON, by=scene.max)
    now = timezone.now()
    Override.objects.update(given_at=now - timedelta(hours=1))
    assert refresh(frozen).state == "queued"
    update_calendar_period(
        scene.period, starts_at=now, ends_at=now + timedelta(days=1), by=scene.max
    )
    assert refresh(frozen).state == "scheduled"


def test_override_does_not_cover_a_freeze_set_after_the_page_was_opened(scene, frozen, client):
    client.force_login(scene.max)
    shown = client.get(f"/change-requests/{frozen}/").context["override_form"]["reviewed"].value()
    freeze(scene, name="Incident")
    refresh(frozen)
    url = reverse("portal:override", args=[frozen.number])
    response = client.post(url, {"reason": REASON, "reviewed": shown})
    assert (response.status_code, Override.objects.count()) == (409, 0)
    assert REASON in response.text
    current = response.context["override_form"]["reviewed"].value()
    assert client.post(url, {"reason": REASON, "reviewed": current}).status_code == 302
    assert refresh(frozen).state == "queued"


def test_requester_may_verify_their_own_rollback(scene, frozen):
    protect(frozen)
    frozen.environment.refresh_from_db()
    with pytest.raises(SelfApproval):
        require_independent_verifier(frozen, scene.priya)
    frozen.kind = "rollback"
    require_independent_verifier(frozen, scene.priya)
