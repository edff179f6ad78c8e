"""Approving, rejecting and withdrawing on the change request page, and the errors it shows."""

from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from releases.models import Approval, ChangeRequest
from tests.portal.pages.sample_project import FAILED
from tests.support.cached_fixtures import cached_fixture


@cached_fixture
def waiting(world):
    change_request = world.request()
    assert change_request.state == "awaiting_approval"
    return change_request


def action_url(verb, change_request):
    return reverse(f"portal:{verb}", args=[change_request.number])


def review_data(change_request, comment="", **more):
    return {"statement_digest": change_request.statement.digest, "comment": comment, **more}


def get_state(change_request):
    return ChangeRequest.objects.get(pk=change_request.pk).state


def get_page(client, change_request):
    return client.get(action_url("change-request", change_request)).content.decode()


def test_eligible_approver_approves_in_one_step(waiting, as_):
    client = as_("sofia")
    assert "Your approval counts toward" in get_page(client, waiting)
    response = client.post(
        action_url("approve", waiting), review_data(waiting, "Read it."), follow=True
    )
    assert response.redirect_chain == [(action_url("change-request", waiting), 302)]
    text = response.content.decode()
    assert f"You approved {waiting.label}. More approvals are required." in text
    assert "You approved this request" in text
    approval = Approval.objects.get()
    assert (approval.person.username, approval.comment) == ("sofia", "Read it.")


def test_last_approval_reports_that_all_rules_are_met(world, waiting, as_):
    world.approve(waiting, "tom")
    response = as_("sofia").post(action_url("approve", waiting), review_data(waiting), follow=True)
    assert "All approval rules are met: manual deployment" in response.content.decode()
    assert get_state(waiting) == "queued"


def test_repeated_approval_or_rejection_is_idempotent(waiting, as_):
    client = as_("sofia")
    client.post(action_url("approve", waiting), review_data(waiting))
    again = client.post(action_url("approve", waiting), review_data(waiting))
    assert again.status_code == 302
    assert Approval.objects.count() == 1
    client.post(action_url("reject", waiting), review_data(waiting, "No."))
    twice = client.post(action_url("reject", waiting), review_data(waiting, "No."))
    assert twice.status_code == 302
    assert get_state(waiting) == "rejected"


@pytest.mark.parametrize("verb", ["approve", "reject", "withdraw", "attest"])
@pytest.mark.parametrize("username", ["vera", "audrey", "oskar"])
def test_user_without_an_approver_role_is_denied_with_a_reason(verb, username, waiting, as_):
    fields = review_data(waiting, "No.", result="succeeded")
    response = as_(username).post(action_url(verb, waiting), fields)
    assert response.status_code in {403, 409}
    assert "gh-tone-bad" in response.content.decode()
    assert get_state(waiting) == "awaiting_approval"


@pytest.mark.parametrize("verb", ["approve", "reject", "withdraw", "attest"])
def test_non_member_gets_404(verb, waiting, as_):
    fields = review_data(waiting, "No.", result="succeeded")
    assert as_("olga").post(action_url(verb, waiting), fields).status_code == 404
    assert get_state(waiting) == "awaiting_approval"


@pytest.mark.parametrize("verb", ["approve", "reject", "withdraw", "attest"])
def test_anonymous_user_is_redirected_to_sign_in(verb, waiting, client):
    response = client.post(
        action_url(verb, waiting), review_data(waiting, "No.", result="succeeded")
    )
    assert response.status_code == 302
    assert response["Location"].startswith("/accounts/login/")
    assert get_state(waiting) == "awaiting_approval"


def test_self_approval_is_not_offered_and_is_denied(world, as_):
    own = world.request(by=world.tom)
    client = as_("tom")
    before = get_page(client, own)
    assert "You cannot approve this request" in before
    assert "You cannot approve your own change: you requested this change." in before
    assert action_url("approve", own) not in before
    response = client.post(action_url("approve", own), review_data(own))
    assert response.status_code == 403
    assert "you requested this change" in response.content.decode()


@pytest.mark.reasons("requester")
def test_requester_can_reject_their_own_change(world, as_):
    own = world.request(by=world.tom)
    client = as_("tom")
    assert "Reject request" in get_page(client, own)
    empty = client.post(action_url("reject", own), review_data(own, alone="1"))
    assert empty.status_code == 422
    client.post(action_url("reject", own), review_data(own, "I found a fault.", alone="1"))
    assert get_state(own) == "rejected"


def test_rejection_without_a_reason_shows_a_field_error(waiting, as_):
    response = as_("sofia").post(action_url("reject", waiting), review_data(waiting))
    text = response.content.decode()
    assert response.status_code == 422
    assert 'id="id_comment_error"' in text
    assert get_state(waiting) == "awaiting_approval"


def test_rejected_request_can_be_copied_to_a_new_request(waiting, as_):
    as_("sofia").post(action_url("reject", waiting), review_data(waiting, "Not before the audit."))
    text = get_page(as_("priya"), waiting)
    assert "Not before the audit." in text
    assert "Copy to new request" in text
    again = reverse("releases:new-change-request", args=[waiting.project.slug])
    form = as_("priya").get(f"{again}?again={waiting.number}").content.decode()
    assert waiting.reason in form


def test_stale_approval_reports_the_change_and_the_new_state(world, waiting, as_):
    stale_data = review_data(waiting, "Fine.")
    world.evidence(waiting.release.items.get().artifact_version, FAILED)
    response = as_("sofia").post(action_url("approve", waiting), stale_data)
    text = response.content.decode()
    assert response.status_code == 409
    assert "Since your review, the gate tests" in text
    assert "Blocked" in text
    assert get_state(waiting) == "blocked"
    assert not Approval.objects.exists()


def test_stale_approval_form_gets_the_new_statement_and_keeps_the_comment(world, waiting, as_):
    stale_data = review_data(waiting, "Fine by me.")
    world.evidence(
        waiting.release.items.get().artifact_version,
        b'<testsuite name="unit" tests="1"><testcase classname="t" name="other"/></testsuite>',
    )
    response = as_("sofia").post(action_url("approve", waiting), stale_data)
    fresh = ChangeRequest.objects.get(pk=waiting.pk).statement.digest
    text = response.content.decode()
    assert fresh != stale_data["statement_digest"]
    assert f'value="{fresh}"' in text
    assert stale_data["statement_digest"] not in text
    assert "Fine by me." in text
    as_("sofia").post(action_url("approve", waiting), {**stale_data, "statement_digest": fresh})
    assert Approval.objects.get().statement.digest == fresh


@pytest.mark.parametrize(
    "fields",
    [
        {},
        {"statement_digest": "", "comment": "x"},
        {"statement_digest": "sha256:abc", "comment": "x"},
        {"statement_digest": "x" * 72, "comment": "x"},
        {"statement_digest": "\x00", "comment": "x"},
        {"statement_digest": "sha256:abc", "comment": "\x00"},
        {"statement_digest": "sha256:abc", "comment": "x" * 4001},
    ],
)
@pytest.mark.parametrize("verb", ["approve", "reject"])
def test_malformed_input_is_rejected_without_a_server_error(verb, fields, waiting, as_):
    response = as_("sofia").post(action_url(verb, waiting), fields)
    assert response.status_code in {409, 422}
    assert get_state(waiting) == "awaiting_approval"


def test_requester_can_withdraw(waiting, as_):
    response = as_("priya").post(
        action_url("withdraw", waiting), {"comment": "Too early."}, follow=True
    )
    assert f"{waiting.label} was withdrawn." in response.content.decode()
    assert get_state(waiting) == "withdrawn"
    again = as_("priya").post(action_url("withdraw", waiting), {"comment": ""})
    assert again.status_code == 409


def test_get_on_an_action_url_redirects_to_the_request(waiting, as_):
    response = as_("sofia").get(action_url("approve", waiting))
    assert response.status_code == 302
    assert response["Location"] == action_url("change-request", waiting)


def test_deployer_reports_the_result_of_a_manual_deployment(world, waiting, as_):
    world.start_deployment(waiting)
    assert "Deploy the release to this environment manually" not in get_page(as_("tom"), waiting)
    client = as_("omar")
    assert "Deploy the release to this environment manually" in get_page(client, waiting)
    invalid = client.post(action_url("attest", waiting), {"result": "failed", "comment": ""})
    assert invalid.status_code == 422
    client.post(action_url("attest", waiting), {"result": "succeeded", "comment": "Done."})
    assert get_state(waiting) == "deployed"


def test_release_deployed_to_staging_is_offered_for_promotion(world, as_):
    done = world.deployed()
    text = get_page(as_("priya"), done)
    assert "Promote to production" in text
    assert "Promote to production" not in get_page(as_("vera"), done)
    query = f"release={done.release_id}&amp;environment={world.production.pk}"
    assert query in text


def test_promotion_is_not_offered_when_already_requested(world, as_):
    done = world.deployed()
    project = reverse("portal:project", args=["payments"])
    offer = f"Promote {done.release.version} to production"
    assert offer in as_("priya").get(project).content.decode()
    world.request(done.release, world.production)
    assert offer not in as_("priya").get(project).content.decode()


def test_last_approver_sees_the_effect_of_approving(world, waiting, as_):
    client = as_("sofia")
    page = get_page(client, waiting)
    assert "1 more approval is required after yours." in page
    poll_url = page.partition('hx-get="')[2].partition('"')[0].replace("&amp;", "&")
    world.approve(waiting, "tom")
    last = (
        "Yours is the last required approval: manual deployment to staging can start immediately."
    )
    assert last in client.get(poll_url).content.decode()
    assert last in get_page(client, waiting)
    later = world.approve(world.request(not_before=timezone.now() + timedelta(days=3)), "tom")
    assert "manual deployment to staging can start on " in get_page(client, later)


def test_manual_deployer_gets_a_link_to_the_result_form(world, waiting, as_):
    world.start_deployment(waiting)
    text = get_page(as_("omar"), waiting)
    assert "Ready for manual deployment" in text
    assert 'href="#attest-title"' in text
    assert "Ready for manual deployment" not in get_page(as_("tom"), waiting)


def test_promotion_is_not_offered_when_same_or_newer_release_is_deployed(world, as_):
    old, new = world.deployed(), world.release()
    client, project = as_("priya"), reverse("portal:project", args=["payments"])
    world.deployed(world.request(old.release, world.production))
    for page in (get_page(client, old), client.get(project).content.decode()):
        assert "Promote" not in page
    world.deployed(world.request(new, world.production))
    for page in (get_page(client, old), client.get(project).content.decode()):
        assert "Promote" not in page


def test_deployed_request_links_to_its_pending_promotion(world, as_):
    done = world.deployed()
    promotion = world.request(done.release, world.production)
    text = get_page(as_("priya"), done)
    assert "Promotion to production is already requested." in text
    assert f"View {promotion.label}" in text


def test_poll_returns_204_until_the_request_changes(world, waiting, as_):
    client = as_("sofia")
    page = get_page(client, waiting)
    poll_url = page.partition('hx-get="')[2].partition('"')[0].replace("&amp;", "&")
    assert client.get(poll_url).status_code == 204
    world.approve(waiting, "tom")
    response = client.get(poll_url)
    assert response.status_code == 200
    assert "1 of 2" in response.text
    assert "Tom Becker approved" in client.get(poll_url.replace("=overview", "=activity")).text
    assert 'id="cr-decision"' not in response.content.decode()  # preserves unsaved form input


def test_polling_stops_when_the_request_is_closed(world, waiting, as_):
    client = as_("sofia")
    world.reject(waiting)
    response = client.get(action_url("live", waiting))
    assert response.status_code == 286
    assert "hx-trigger" not in response.content.decode()
    assert 'id="cr-decision"' in response.content.decode()
