"""What a revoked token or a closed account set in motion stops, unless somebody says that it may go on."""

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from audit.recording.origin import Origin, use_origin
from catalog.erasure import erase
from catalog.models import ApiToken, get_system_user
from catalog.tasks import sweep_revoked_tokens
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from models_registry.models import RetrainingRequest
from releases.actions.reevaluate import reevaluate
from releases.actions.submit import submit
from releases.models import ChangeRequest, Release
from tests import factories
from tests.models_registry.scenario import model_of
from tests.support.api_clients import client_of

NOBODY_SIGNS = {"approvals": []}


def tonight():
    return (timezone.now() + timedelta(hours=8)).isoformat()


def state_of(request):
    return ChangeRequest.objects.get(pk=request["number"]).state


def token_of(account):
    return ApiToken.objects.filter(user=account).latest("pk")


def sentences(kind):
    return [
        event.sentence
        for event in attach_descriptions(Event.objects.filter(type=kind).order_by("pk"))
    ]


def asked_by(world, release, *, token):
    """What the machine asks for in a call that has passed the door already."""
    with use_origin(Origin("api", token=token)):
        return submit(
            Release.objects.get(pk=release["id"]),
            world.project.environments.get(name="staging"),
            reason="the spring release",
            not_before=timezone.now() + timedelta(hours=8),
            by=world.machine.user,
        )


@pytest.fixture
def scheduled(world):
    """A change that CI asked for, that needs no signature, and that waits for the night."""
    world.policy(**NOBODY_SIGNS)
    request = world.request(not_before=tonight())
    assert request["state"] == "scheduled"
    return request


@pytest.fixture
def ci_token(scheduled, world):
    return f"/api/v1/tokens/{token_of(world.machine.user).pk}/"


def test_what_a_revoked_token_asked_for_does_not_begin(world, scheduled, ci_token):
    answer = world.as_("oskar").post(f"{ci_token}revoke/")
    assert answer.status_code == 200
    assert state_of(scheduled) == "withdrawn"
    number = token_of(world.machine.user).pk
    [sentence] = sentences("releases.withdrawn")
    assert sentence == (
        f"Oskar Lind withdrew CR-{scheduled['number']}. It was stopped, since the API token {number}, by "
        "which it came, was revoked."
    )
    assert sentences("catalog.under_way_stopped") == [
        f"Oskar Lind stopped what the API token {number} had set in motion: CR-{scheduled['number']}."
    ]


def test_it_goes_on_where_the_caller_says_so_and_can_be_stopped_later(world, scheduled, ci_token):
    oskar = world.as_("oskar")
    assert oskar.post(f"{ci_token}revoke/", {"under_way": "go_on"}).status_code == 200
    sweep_revoked_tokens()
    assert state_of(scheduled) == "scheduled"
    revoked = Event.objects.get(type="catalog.token_revoked")
    assert revoked.facts["data"]["under_way"] == "goes on"
    oskar.post(f"{ci_token}revoke/", {"under_way": "stop"})
    assert state_of(scheduled) == "withdrawn"
    assert Event.objects.filter(type="catalog.token_revoked").count() == 1


@pytest.mark.parametrize(
    "body", [{"under_way": "stopp"}, {"underway": "go_on"}, {"under_way": None}]
)
def test_a_choice_that_nobody_knows_revokes_and_stops_nothing(world, scheduled, ci_token, body):
    assert world.as_("oskar").post(f"{ci_token}revoke/", body).status_code == 400
    assert token_of(world.machine.user).revoked_at is None
    assert state_of(scheduled) == "scheduled"


def test_who_may_not_revoke_a_token_stops_nothing(world, scheduled, ci_token):
    assert world.as_("priya").post(f"{ci_token}revoke/").status_code == 403
    assert state_of(scheduled) == "scheduled"


def test_the_work_of_another_token_of_the_same_machine_goes_on(world, scheduled, ci_token):
    client_of(world.machine.user)
    other = token_of(world.machine.user)
    world.as_("oskar").post(f"/api/v1/tokens/{other.pk}/revoke/")
    assert state_of(scheduled) == "scheduled"


def test_a_token_shows_what_it_set_in_motion(world, scheduled, ci_token):
    shown = world.as_("oskar").get(ci_token).json()
    [going] = shown["under_way"]
    assert going["name"] == f"CR-{scheduled['number']}"
    assert going["what"].startswith("Release 2026.")
    assert " to staging: scheduled for " in going["what"]
    assert going["has_begun"] is False
    assert world.as_("olga").get(ci_token).status_code == 404


def test_a_page_lists_what_is_under_way_and_asks_what_becomes_of_it(world, scheduled, client):
    client.force_login(factories.person("oskar"))
    username, token = world.machine.user.username, token_of(world.machine.user)
    for name, args in [("token", [username, token.pk]), ("deactivate-service-account", [username])]:
        page = client.get(reverse(f"catalog:{name}", args=args)).content.decode()
        assert f"CR-{scheduled['number']}" in page
        assert "Stop it: somebody can ask for it again" in page
    address = reverse("catalog:revoke-token", args=[username, token.pk])
    client.post(address, {"under_way": "go_on"})
    assert state_of(scheduled) == "scheduled"
    client.post(address, {})
    assert state_of(scheduled) == "withdrawn"


def test_what_was_begun_while_the_token_was_revoked_is_stopped_as_well(world, scheduled, ci_token):
    release = world.release()
    world.as_("oskar").post(f"{ci_token}revoke/")
    late = asked_by(world, release, token=token_of(world.machine.user).pk)
    sweep_revoked_tokens()
    late.refresh_from_db()
    assert late.state == "withdrawn"


def test_what_has_begun_is_left_to_those_who_look_after_it(world, ci_token):
    begun = world.request()
    assert begun["state"] == "queued"
    ChangeRequest.objects.filter(pk=begun["number"]).update(state="deploying")
    shown = world.as_("oskar").get(ci_token).json()["under_way"]
    assert (f"CR-{begun['number']}", True) in [(each["name"], each["has_begun"]) for each in shown]
    world.as_("oskar").post(f"{ci_token}revoke/")
    assert state_of(begun) == "deploying"


def test_what_a_machine_asked_for_before_events_named_tokens_stops_with_each_of_its_tokens(
    world, ci_token
):
    old = asked_by(world, world.release(), token=None)
    world.as_("oskar").post(f"{ci_token}revoke/")
    old.refresh_from_db()
    assert old.state == "withdrawn"


def test_a_signature_by_a_revoked_token_counts_no_more(world):
    world.policy()
    request = world.request()
    priya = client_of(factories.person("priya"))
    digest = priya.get(f"/api/v1/change-requests/{request['number']}/").json()["statement_digest"]
    signed = priya.post(
        f"/api/v1/change-requests/{request['number']}/approve/", {"statement_digest": digest}
    )
    assert signed.status_code == 200, signed.content
    token = token_of(factories.person("priya"))
    world.as_("priya").post(f"/api/v1/tokens/{token.pk}/revoke/")
    reevaluate(request["number"], by=get_system_user())
    approval = ChangeRequest.objects.get(pk=request["number"]).approvals.get()
    assert approval.voided_at is not None
    assert approval.void_reason == f"the API token {token.pk}, by which it came, was revoked"


def test_a_token_that_a_revoked_token_issued_ends_with_it(world):
    tom = factories.person("tom")
    leaked = client_of(tom)
    first = token_of(tom)
    ends = (timezone.now() + timedelta(days=30)).isoformat()
    wanted = {"name": "spare", "scopes": ["read"], "expires_at": ends}
    spare = leaked.post("/api/v1/me/tokens/", wanted).json()
    world.as_("tom").post(f"/api/v1/tokens/{first.pk}/revoke/")
    assert ApiToken.objects.get(pk=spare["id"]).revoked_at is not None


@pytest.mark.parametrize(
    ("body", "state"), [({}, "withdrawn"), ({"under_way": "go_on"}, "scheduled")]
)
def test_what_a_closed_account_asked_for_stops_unless_it_may_go_on(world, scheduled, body, state):
    address = f"/api/v1/service-accounts/{world.machine.user.username}/deactivate/"
    assert world.as_("oskar").post(address, body).status_code == 200
    assert state_of(scheduled) == state


@pytest.mark.parametrize(
    ("body", "state"), [({}, "withdrawn"), ({"under_way": "go_on"}, "scheduled")]
)
def test_what_somebody_asked_for_who_leaves_stops_unless_it_may_go_on(world, body, state):
    world.policy(**NOBODY_SIGNS)
    wanted = {
        "release": world.release()["id"],
        "environment": "staging",
        "reason": "my last one",
        "not_before": tonight(),
    }
    request = world.as_("priya").post(world.at("change-requests/"), wanted).json()
    address = "/api/v1/people/priya/deactivate/"
    assert world.as_("admin").post(address, body).status_code == 200
    assert state_of(request) == state


def test_a_token_that_ran_out_stops_nothing_by_itself(world, scheduled, ci_token):
    ApiToken.objects.filter(user=world.machine.user).update(expires_at=timezone.now())
    sweep_revoked_tokens()
    assert state_of(scheduled) == "scheduled"
    world.as_("oskar").post(f"{ci_token}revoke/")
    assert state_of(scheduled) == "withdrawn"


def test_to_show_what_is_under_way_takes_the_same_few_queries_at_any_size(world, ci_token):
    counts = []
    for _ in range(2):
        world.request(not_before=tonight())
        world.as_("oskar").get(ci_token)  # which notes that the caller's own token is used
        with CaptureQueriesContext(connection) as queries:
            world.as_("oskar").get(ci_token)
        counts.append(len(queries))
    assert counts[0] == counts[1]


def test_a_training_that_a_revoked_token_asked_for_is_not_begun(world):
    model = model_of(world.project)
    spec = TriggerSpec(kind="webhook", address="https://train.example.com/", secret="payments")
    create_trigger(world.project, model, spec, by=factories.admin())
    tom = factories.person("tom")
    asked = client_of(tom).post(
        f"/api/v1/models/{model.pk}/retraining-requests/", {"reason": "drift"}
    )
    assert asked.status_code == 201, asked.content
    token = token_of(tom)
    world.as_("tom").post(f"/api/v1/tokens/{token.pk}/revoke/")
    assert RetrainingRequest.objects.get().state == "withdrawn"


def test_who_is_erased_without_having_been_deactivated_leaves_nothing_that_waits(world):
    world.policy(**NOBODY_SIGNS)
    wanted = {
        "release": world.release()["id"],
        "environment": "staging",
        "reason": "my last one",
        "not_before": tonight(),
    }
    request = world.as_("priya").post(world.at("change-requests/"), wanted).json()
    erase(factories.person("priya"))
    assert state_of(request) == "withdrawn"
