"""A policy that requires approvers to re-authenticate, on every path that approves."""

import pytest
from allauth.account.authentication import AUTHENTICATION_METHODS_SESSION_KEY

from audit.models import Event
from catalog.actions.update_environment import update_environment
from catalog.protection.errors import ApprovalRequired
from deployments.trains.actions.create_train import StageSpec, create_train
from releases.actions.activate_baseline import activate_baseline
from releases.actions.approve import approve
from releases.actions.reevaluate import reevaluate
from releases.clearance import check_clearance
from releases.errors import InvalidPolicy, ReauthenticationRequired
from releases.models import Approval, ChangeRequest
from tests.catalog.protection.helpers import tightens
from tests.factories import PASSWORD
from tests.portal.accounts.steps import confirm_password, sign_in
from tests.releases.scenario import ENGINEERING, junit, policy_document
from tests.support.api_clients import create_api_client, create_api_token

COMMENT = 'Checked "twice".\r\n<b>Fine</b>'


def submit(scene, requirement="any", **options):
    scene.use_policy(approvals=[ENGINEERING], reauthentication=requirement)
    return scene.request(**options)


def build_decision(request):
    return {"statement_digest": request.statement.digest, "comment": COMMENT}


def resume(client, challenge_url):
    """Enter the password, and post the suspended form as the browser does."""
    page = client.post(challenge_url, {"password": PASSWORD}, follow=True)
    assert "data-resume" in page.text
    suspended, data = page.context["suspended"], {}
    for name, value in suspended["fields"]:
        data.setdefault(name, []).append(value)
    return client.post(suspended["url"], data)


@pytest.mark.parametrize("path", ["approve/", "board/approve/?agenda={}"])
def test_approval_resumes_after_reauthentication_and_records_the_method(scene, events, path):
    request, client = submit(scene), sign_in()
    page = f"/change-requests/{request.label}/"
    assert "requires you to re-authenticate when you approve" in client.get(page).text
    challenge = client.post(page + path.format(request.pk), build_decision(request)).url
    assert f"to approve {request.label}" in client.get(challenge).text
    assert client.post(challenge, {"password": "wrong-horse-battery"}).status_code == 200
    assert not Approval.objects.exists()

    assert ("board" in resume(client, challenge).url) == ("board" in path)

    approval = Approval.objects.get()
    assert (approval.comment, approval.reauthentication) == (COMMENT, "password")
    assert (
        Event.objects.get(type="releases.approved").facts["data"]["reauthentication"] == "password"
    )
    assert any("after re-authenticating with a password." in text for text in events())
    assert "re-authenticated with a password" in client.get(page).text
    document = client.get(f"/api/v1/change-requests/{request.pk}/").json()
    assert document["approvals"][0]["reauthentication"] == "password"


def test_change_during_reauthentication_is_not_approved_and_keeps_the_comment(scene):
    request, client = submit(scene), sign_in()
    challenge = client.post(
        f"/change-requests/{request.label}/approve/", build_decision(request)
    ).url
    scene.evidence(request.release.artifact_versions.get(), junit(passed=5))
    response = resume(client, challenge)
    assert (response.status_code, Approval.objects.count()) == (409, 0)
    assert "Since your review" in response.text
    assert "&lt;b&gt;Fine" in response.text


def test_abandoned_approval_is_not_submitted_by_a_later_reauthentication(scene):
    request, client = submit(scene), sign_in()
    client.post(f"/change-requests/{request.label}/approve/", build_decision(request))
    page = client.post("/accounts/reauthenticate/", {"password": PASSWORD}, follow=True)
    assert "data-resume" not in page.text
    assert not Approval.objects.exists()


def test_reauthentication_expires(scene, settings):
    request, client = submit(scene), sign_in()
    confirm_password(client)
    session = client.session
    session[AUTHENTICATION_METHODS_SESSION_KEY][-1]["at"] -= (
        settings.ACCOUNT_REAUTHENTICATION_TIMEOUT
    )
    session.save()
    response = client.post(f"/change-requests/{request.label}/approve/", build_decision(request))
    assert response.url.startswith("/accounts/reauthenticate/")


def test_user_without_a_passkey_is_told_to_add_one(scene):
    request, client = submit(scene, "passkey"), sign_in()
    confirm_password(client)
    response = client.post(f"/change-requests/{request.label}/approve/", build_decision(request))
    assert (response.status_code, Approval.objects.count()) == (403, 0)
    assert "Add a passkey under Account security" in response.text
    assert "&lt;b&gt;Fine" in response.text


def test_api_token_cannot_approve_even_with_a_reauthenticated_cookie(scene):
    request, client = submit(scene), sign_in()
    confirm_password(client)
    url, body = f"/api/v1/change-requests/{request.pk}/approve/", build_decision(request)
    headers = {"Authorization": f"Bearer {create_api_token(scene.tom)}"}
    response = client.post(url, body, "application/json", headers=headers)
    assert (response.status_code, response.json()["code"]) == (403, "reauthentication_required")
    assert "which an API token cannot do" in response.json()["detail"]
    assert client.post(url, body, "application/json").status_code == 200


def test_train_review_reauthenticates_once_for_the_members_that_need_it(scene):
    scene.use_policy(scene.production, name="plain", approvals=[ENGINEERING])
    requests = [submit(scene), scene.request(environment=scene.production)]
    stages = [StageSpec(change_requests=[request.pk]) for request in requests]
    train = create_train(name="Spring", stages=stages, by=scene.admin)
    entry = {"change_request": requests[0].pk, "statement_digest": requests[0].statement.digest}
    response = create_api_client(scene.tom).post(
        f"/api/v1/release-trains/{train.pk}/approve/", {"approvals": [entry]}
    )
    assert response.json()["results"][0]["code"] == "reauthentication_required"

    client = sign_in()
    digests = [f"{request.pk} {request.statement.digest}" for request in requests]
    fields = {"statement_digests": digests, "comment": "Fine."}
    challenge = client.post(f"/release-trains/{train.pk}/review/", fields).url
    assert resume(client, challenge).url == train.get_absolute_url()
    rows = Approval.objects.order_by("change_request_id").values_list("reauthentication", "comment")
    assert list(rows) == [("password", "Fine."), ("", "Fine.")]


@pytest.mark.parametrize("options", [{}, {"kind": "emergency", "incident": "INC-1"}])
def test_baseline_requirement_applies_over_a_weaker_policy(scene, options):
    activate_baseline(
        scene.publish_policy("company", approvals=[], reauthentication="passkey"), by=scene.admin
    )
    request = submit(scene, "any", **options)
    for method in ("", "password", "totp"):
        with pytest.raises(ReauthenticationRequired, match="with a passkey"):
            approve(request.pk, **build_decision(request), reauthentication=method, by=scene.tom)
    approved = approve(
        request.pk, **build_decision(request), reauthentication="passkey", by=scene.tom
    )
    assert approved.state == "queued"


def test_approval_stored_without_a_method_does_not_count(scene):
    request = submit(scene)
    approve(request.pk, **build_decision(request), reauthentication="totp", by=scene.tom)
    Approval.objects.update(reauthentication="")  # As the previous release stores it.
    assert check_clearance(ChangeRequest.objects.get(pk=request.pk)).reasons
    reevaluate(request.pk, by=scene.admin)
    request.refresh_from_db()
    assert (request.state, bool(Approval.objects.get().voided_at)) == ("awaiting_approval", True)


@pytest.mark.parametrize("new", range(3))
@pytest.mark.parametrize("old", range(3))
def test_lowering_the_requirement_is_weakening(new, old):
    levels = [{}, {"reauthentication": "any"}, {"reauthentication": "passkey"}]
    is_strict = tightens(policy_document(**levels[new]), policy_document(**levels[old]))
    assert is_strict == (new >= old)


def test_removing_the_requirement_from_a_protected_environment_needs_review(scene):
    scene.person("paula", "project-admin")
    scene.use_policy(reauthentication="any")
    update_environment(scene.staging, protected=True, by=scene.admin)
    scene.staging.refresh_from_db()
    with pytest.raises(ApprovalRequired):
        scene.use_policy()


def test_unknown_requirement_is_rejected(scene):
    with pytest.raises(InvalidPolicy):
        scene.publish_policy(reauthentication="sms")
