"""Revoking a token or deactivating an account stops its pending work, unless the caller opts out."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.erasure import erase
from catalog.models import ApiToken, get_system_user
from catalog.tasks import sweep_revoked_tokens
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.models import RetrainingRequest
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.models import ChangeRequest, Release
from tests import factories
from tests.models_registry.scenario import create_model
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture

NO_APPROVALS = {"approvals": []}


def tonight():
    return (timezone.now() + timedelta(hours=8)).isoformat()


def get_state(request):
    return ChangeRequest.objects.get(pk=request["number"]).state


def get_latest_token(account):
    return ApiToken.objects.filter(user=account).latest("pk")


def get_descriptions(kind):
    return [
        event.sentence
        for event in attach_descriptions(Event.objects.filter(type=kind).order_by("pk"))
    ]


def submit_with_token(world, release, *, token):
    """Submit as the service account, like a call that was authenticated before the revocation."""
    with use_request_origin(RequestOrigin("api", token=token)):
        return submit(
            Release.objects.get(pk=release["id"]),
            world.project.environments.get(name="staging"),
            reason="the spring release",
            not_before=timezone.now() + timedelta(hours=8),
            by=world.service_account.user,
        )


@cached_fixture
def scheduled(world):
    """A change request from CI that needs no approval and is scheduled for tonight."""
    world.policy(**NO_APPROVALS)
    request = world.request(not_before=tonight())
    assert request["state"] == "scheduled"
    return request


@cached_fixture
def ci_token(scheduled, world):
    return f"/api/v1/tokens/{get_latest_token(world.service_account.user).pk}/"


def test_revoking_token_withdraws_its_scheduled_request(world, scheduled, ci_token):
    response = world.as_("oskar").post(f"{ci_token}revoke/")
    assert response.status_code == 200
    assert get_state(scheduled) == "withdrawn"
    number = get_latest_token(world.service_account.user).pk
    [description] = get_descriptions("releases.withdrawn")
    assert description == (
        f"Oskar Lind withdrew CR-{scheduled['number']}. Stopped because the API token "
        f"{number} used to request it was revoked."
    )
    assert get_descriptions("catalog.under_way_stopped") == [
        f"Oskar Lind stopped pending work started by the API token {number}: CR-{scheduled['number']}."
    ]


def test_pending_work_can_continue_and_be_stopped_later(world, scheduled, ci_token):
    oskar = world.as_("oskar")
    assert oskar.post(f"{ci_token}revoke/", {"under_way": "go_on"}).status_code == 200
    sweep_revoked_tokens()
    assert get_state(scheduled) == "scheduled"
    revoked = Event.objects.get(type="catalog.token_revoked")
    assert revoked.facts["data"]["under_way"] == "goes on"
    oskar.post(f"{ci_token}revoke/", {"under_way": "stop"})
    assert get_state(scheduled) == "withdrawn"
    assert Event.objects.filter(type="catalog.token_revoked").count() == 1


@pytest.mark.parametrize(
    "body", [{"under_way": "stopp"}, {"underway": "go_on"}, {"under_way": None}]
)
def test_invalid_pending_work_option_changes_nothing(world, scheduled, ci_token, body):
    assert world.as_("oskar").post(f"{ci_token}revoke/", body).status_code == 400
    assert get_latest_token(world.service_account.user).revoked_at is None
    assert get_state(scheduled) == "scheduled"


def test_unauthorized_revocation_stops_nothing(world, scheduled, ci_token):
    assert world.as_("priya").post(f"{ci_token}revoke/").status_code == 403
    assert get_state(scheduled) == "scheduled"


def test_revoking_token_does_not_affect_work_of_other_tokens(world, scheduled, ci_token):
    create_api_client(world.service_account.user)
    other = get_latest_token(world.service_account.user)
    world.as_("oskar").post(f"/api/v1/tokens/{other.pk}/revoke/")
    assert get_state(scheduled) == "scheduled"


def test_token_lists_its_pending_work(world, scheduled, ci_token):
    details = world.as_("oskar").get(ci_token).json()
    [item] = details["under_way"]
    assert item["name"] == f"CR-{scheduled['number']}"
    assert item["what"].startswith("Release 2026.")
    assert " to staging: scheduled for " in item["what"]
    assert item["has_begun"] is False
    assert world.as_("olga").get(ci_token).status_code == 404


def test_pages_list_pending_work_and_offer_to_stop_it(world, scheduled, client):
    client.force_login(factories.person("oskar"))
    username, token = (
        world.service_account.user.username,
        get_latest_token(world.service_account.user),
    )
    for name, args in [("token", [username, token.pk]), ("deactivate-service-account", [username])]:
        page = client.get(reverse(f"catalog:{name}", args=args)).content.decode()
        assert f"CR-{scheduled['number']}" in page
        assert "Stop it. It can be requested again." in page
    url = reverse("catalog:revoke-token", args=[username, token.pk])
    client.post(url, {"under_way": "go_on"})
    assert get_state(scheduled) == "scheduled"
    client.post(url, {})
    assert get_state(scheduled) == "withdrawn"


def test_sweep_withdraws_request_submitted_during_revocation(world, scheduled, ci_token):
    release = world.release()
    world.as_("oskar").post(f"{ci_token}revoke/")
    late = submit_with_token(world, release, token=get_latest_token(world.service_account.user).pk)
    sweep_revoked_tokens()
    late.refresh_from_db()
    assert late.state == "withdrawn"


def test_revoking_token_does_not_stop_running_deployment(world, ci_token):
    started = world.request()
    assert started["state"] == "queued"
    ChangeRequest.objects.filter(pk=started["number"]).update(state="deploying")
    details = world.as_("oskar").get(ci_token).json()["under_way"]
    assert (f"CR-{started['number']}", True) in [
        (item["name"], item["has_begun"]) for item in details
    ]
    world.as_("oskar").post(f"{ci_token}revoke/")
    assert get_state(started) == "deploying"


def test_request_without_recorded_token_stops_with_any_token_of_the_account(world, ci_token):
    old = submit_with_token(world, world.release(), token=None)
    world.as_("oskar").post(f"{ci_token}revoke/")
    old.refresh_from_db()
    assert old.state == "withdrawn"


def test_revoking_token_invalidates_its_approvals(world):
    world.policy()
    request = world.request()
    priya = create_api_client(factories.person("priya"))
    digest = priya.get(f"/api/v1/change-requests/{request['number']}/").json()["statement_digest"]
    response = priya.post(
        f"/api/v1/change-requests/{request['number']}/approve/", {"statement_digest": digest}
    )
    assert response.status_code == 200, response.content
    token = get_latest_token(factories.person("priya"))
    world.as_("priya").post(f"/api/v1/tokens/{token.pk}/revoke/")
    reevaluate(request["number"], by=get_system_user())
    approval = ChangeRequest.objects.get(pk=request["number"]).approvals.get()
    assert approval.voided_at is not None
    assert approval.void_reason == f"the API token {token.pk} used to request it was revoked"


def test_revoking_token_revokes_tokens_it_issued(world):
    tom = factories.person("tom")
    leaked = create_api_client(tom)
    first = get_latest_token(tom)
    expires_at = (timezone.now() + timedelta(days=30)).isoformat()
    payload = {"name": "spare", "scopes": ["read"], "expires_at": expires_at}
    spare = leaked.post("/api/v1/me/tokens/", payload).json()
    world.as_("tom").post(f"/api/v1/tokens/{first.pk}/revoke/")
    assert ApiToken.objects.get(pk=spare["id"]).revoked_at is not None


@pytest.mark.parametrize(
    ("body", "state"), [({}, "withdrawn"), ({"under_way": "go_on"}, "scheduled")]
)
def test_deactivating_service_account_stops_pending_work_by_default(world, scheduled, body, state):
    url = f"/api/v1/service-accounts/{world.service_account.user.username}/deactivate/"
    assert world.as_("oskar").post(url, body).status_code == 200
    assert get_state(scheduled) == state


@pytest.mark.parametrize(
    ("body", "state"), [({}, "withdrawn"), ({"under_way": "go_on"}, "scheduled")]
)
def test_deactivating_user_stops_pending_work_by_default(world, body, state):
    world.policy(**NO_APPROVALS)
    payload = {
        "release": world.release()["id"],
        "environment": "staging",
        "reason": "my last one",
        "not_before": tonight(),
    }
    request = world.as_("priya").post(world.at("change-requests/"), payload).json()
    url = "/api/v1/people/priya/deactivate/"
    assert world.as_("admin").post(url, body).status_code == 200
    assert get_state(request) == state


def test_expired_token_does_not_stop_pending_work(world, scheduled, ci_token):
    ApiToken.objects.filter(user=world.service_account.user).update(expires_at=timezone.now())
    sweep_revoked_tokens()
    assert get_state(scheduled) == "scheduled"
    world.as_("oskar").post(f"{ci_token}revoke/")
    assert get_state(scheduled) == "withdrawn"


def test_pending_work_query_count_is_constant(world, ci_token):
    counts = []
    for _ in range(2):
        world.request(not_before=tonight())
        world.as_("oskar").get(ci_token)  # updates last_used_at of the caller's token
        with CaptureQueriesContext(connection) as queries:
            world.as_("oskar").get(ci_token)
        counts.append(len(queries))
    assert counts[0] == counts[1]


def test_revoking_token_withdraws_its_retraining_request(world):
    model = create_model(world.project)
    spec = TriggerSpec(kind="webhook", address="https://train.example.com/", secret="payments")
    create_trigger(world.project, model, spec, by=factories.admin())
    tom = factories.person("tom")
    response = create_api_client(tom).post(
        f"/api/v1/models/{model.pk}/retraining-requests/", {"reason": "drift"}
    )
    assert response.status_code == 201, response.content
    token = get_latest_token(tom)
    world.as_("tom").post(f"/api/v1/tokens/{token.pk}/revoke/")
    assert RetrainingRequest.objects.get().state == "withdrawn"


def test_erasing_active_user_withdraws_their_requests(world):
    world.policy(**NO_APPROVALS)
    payload = {
        "release": world.release()["id"],
        "environment": "staging",
        "reason": "my last one",
        "not_before": tonight(),
    }
    request = world.as_("priya").post(world.at("change-requests/"), payload).json()
    erase(factories.person("priya"))
    assert get_state(request) == "withdrawn"
