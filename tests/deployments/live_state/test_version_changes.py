"""People sign a step: from what runs there, to what would. Meanwhile it may only get smaller."""

from datetime import timedelta

import pytest
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.actions.time_out_deployment import time_out_deployment
from deployments.models import Deployment
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.actions.withdraw import withdraw
from releases.approvals.statement import compute_statement_digest
from releases.errors import StaleStatement
from releases.models import Statement
from tests import factories
from tests.deployments.scenario import run

SECURITY = {"name": "security", "title": "Security", "roles": ["security"], "required": 1}


@pytest.fixture
def by_hand(ground):
    """Staging by hand, and Sofia signs for everything that goes there."""
    factories.member("omar", ground.project, "operator")
    ground.reached_by("manual")
    ground.policy("security-signs", approvals=[SECURITY])
    return ground


def sign(request):
    request.refresh_from_db()
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("sofia"))
    request.refresh_from_db()
    return request


def carry_out(request, result="succeeded"):
    deployment = run(request)
    submit_manual_result(
        deployment.pk, result=result, comment="as planned", by=factories.person("omar")
    )
    request.refresh_from_db()
    return request


def arrives(ground, *versions, **more):
    """Asked for, signed and carried out."""
    return carry_out(sign(ground.asked(*versions, **more)))


def tonight():
    return timezone.now() + timedelta(hours=8)


def for_tonight(ground, *versions, **more):
    """Asked for and signed, so that it lets others go first."""
    request = sign(ground.asked(*versions, not_before=tonight(), **more))
    assert request.state == "scheduled"
    return request


def again(request):
    return reevaluate(request.number, by=request.requested_by)


def standing(request):
    return request.approvals.filter(voided_at=None).count()


def test_a_hotfix_is_not_silently_replaced_at_night_by_the_release_signed_before_it(
    by_hand, monkeypatch
):
    arrives(by_hand, by_hand.version(version="1.1"))
    release = for_tonight(by_hand, by_hand.version(version="1.2"))

    arrives(by_hand, by_hand.version(version="1.3"))
    at_night = release.not_before + timedelta(minutes=1)
    monkeypatch.setattr(timezone, "now", lambda: at_night)
    assert again(release).state == "awaiting_approval"
    assert run(release) is None
    voided = release.approvals.get()
    assert "what runs there (now payments-api 1.3) changed" in voided.void_reason

    assert sign(release).state == "queued"
    assert carry_out(release).state == "deployed"


def test_a_worker_does_not_begin_with_what_would_undo_something_newer(by_hand):
    """Whoever was next in the queue looks again, although no sweep has been there."""
    older, newer = by_hand.version(version="1.2"), by_hand.version(version="1.3")
    first, second = sign(by_hand.asked(newer)), sign(by_hand.asked(older))
    assert second.state == "queued"
    carry_out(first)
    assert run(second) is None
    assert second.state == "awaiting_approval"


def test_signatures_stand_when_what_arrived_only_made_the_step_smaller(by_hand):
    arrives(by_hand, by_hand.version(version="1.0"))
    between, last = by_hand.version(version="1.1"), by_hand.version(version="1.2")
    first, second = sign(by_hand.asked(between)), sign(by_hand.asked(last))
    carry_out(first)
    assert again(second).state == "queued"
    assert standing(second) == 1
    assert carry_out(second).state == "deployed"


def test_a_first_deployment_is_not_asked_for_again_when_something_older_came_first(by_hand):
    older, newer = by_hand.version(), by_hand.version()
    second = for_tonight(by_hand, newer)
    assert second.statement.document["running"] == []
    arrives(by_hand, older)
    assert again(second).state == "scheduled"


def test_people_are_asked_again_when_what_runs_there_went_further_back(by_hand):
    first = arrives(by_hand, by_hand.version(version="1.0"))
    arrives(by_hand, by_hand.version(version="1.1"))
    waiting = for_tonight(by_hand, by_hand.version(version="1.2"))
    arrives(by_hand, release=first.release, kind="rollback")
    assert again(waiting).state == "awaiting_approval"
    assert standing(waiting) == 0


def test_an_artifact_that_was_shown_as_unchanged_is_not_taken_back(by_hand):
    web, api = by_hand.version("payments-web"), by_hand.version("payments-api")
    arrives(by_hand, web, api)
    bundle = for_tonight(by_hand, web, by_hand.version("payments-api"))
    arrives(by_hand, by_hand.version("payments-web"))
    assert again(bundle).state == "awaiting_approval"


def test_what_is_not_in_the_release_may_change_meanwhile(by_hand):
    arrives(by_hand, by_hand.version("payments-web"))
    waiting = for_tonight(by_hand, by_hand.version("payments-api"))
    arrives(by_hand, by_hand.version("payments-web"))
    assert again(waiting).state == "scheduled"


def test_a_rollback_is_asked_for_again_when_something_newer_arrived(by_hand):
    first = arrives(by_hand, by_hand.version())
    arrives(by_hand, by_hand.version())
    back = for_tonight(by_hand, release=first.release, kind="rollback")
    arrives(by_hand, by_hand.version())
    assert again(back).state == "awaiting_approval"


def test_a_page_opened_before_the_hotfix_cannot_sign_after_it(by_hand):
    arrives(by_hand, by_hand.version())
    release = by_hand.asked(by_hand.version())
    seen = release.statement.digest
    arrives(by_hand, by_hand.version("payments-api", version="hotfix"))
    with pytest.raises(StaleStatement, match=r"now payments-api hotfix"):
        approve(release.number, statement_digest=seen, by=factories.person("sofia"))


def test_where_nobody_signs_an_older_release_is_held_up_until_it_is_asked_for_anew(ground):
    factories.member("omar", ground.project, "operator")
    ground.reached_by("manual")
    older = ground.version(version="1.2")
    late = ground.asked(older, not_before=tonight())
    assert late.state == "scheduled"
    carry_out(ground.request(ground.version(version="1.3")))
    late = again(late)
    assert late.state == "blocked"
    assert "payments-api 1.3 was put on staging after this was asked for" in late.blocking[0]

    withdraw(late.number, by=late.requested_by)
    assert ground.asked(release=late.release).state == "queued"


def test_a_statement_of_old_stands_until_something_newer_arrives(by_hand):
    """Statements did not always say what they replace; nobody is asked again because of that."""
    arrives(by_hand, by_hand.version())
    request = by_hand.asked(by_hand.version(), not_before=tonight())
    document = {k: v for k, v in request.statement.document.items() if k != "running"}
    Statement.objects.filter(pk=request.statement_id).update(
        document=document, digest=compute_statement_digest(document)
    )
    assert sign(request).state == "scheduled"
    assert again(request).state == "scheduled"
    arrives(by_hand, by_hand.version(version="hotfix"))
    assert again(request).state == "awaiting_approval"
    assert "now payments-api hotfix" in request.approvals.get().void_reason


def test_a_promotion_backwards_is_called_what_it_is(by_hand):
    older = by_hand.version(version="1.2")
    arrives(by_hand, by_hand.version(version="1.3"))
    request = by_hand.asked(older)
    assert request.kind == "promotion"
    assert request.goes_back
    assert request.notices == ["This goes back to what is older: payments-api 1.3 → 1.2."]
    found = Event.objects.get(type="releases.found_older")
    [told] = attach_descriptions([found])
    assert told.sentence == (
        f"{request.label} goes back: {request.release.version} would take the place of what is newer on "
        "staging, payments-api 1.3."
    )
    again(request)
    assert Event.objects.filter(type="releases.found_older").count() == 1


def test_a_newer_release_that_nobody_could_tell_the_end_of_is_not_replaced_unseen(by_hand):
    waiting = for_tonight(by_hand, by_hand.version(version="1.2"))
    hotfix = sign(by_hand.asked(by_hand.version(version="1.3")))
    deployment = run(hotfix)
    Deployment.objects.filter(pk=deployment.pk).update(give_up_at=timezone.now())
    time_out_deployment(deployment.pk)
    assert again(waiting).state == "awaiting_approval"
    assert "payments-api 1.3 (it is not certain that it runs) → 1.2" in again(waiting).notices[0]


def test_a_hotfix_of_an_older_line_is_not_lost_to_a_release_built_before_it(by_hand):
    arrives(by_hand, by_hand.version(version="1.1"))
    release = for_tonight(by_hand, by_hand.version(version="1.2"))
    arrives(by_hand, by_hand.version(version="1.1.1"))
    release = again(release)
    assert release.state == "awaiting_approval"
    assert not release.goes_back
    [notice] = release.notices
    assert notice.startswith("What runs there was built later")
    assert notice.endswith("payments-api 1.1.1 → 1.2.")


def test_an_older_line_goes_back_although_it_was_built_later(by_hand):
    arrives(by_hand, by_hand.version(version="1.10"))
    assert by_hand.asked(by_hand.version(version="1.9.4")).goes_back
    assert not by_hand.asked(by_hand.version(version="1.11")).goes_back
