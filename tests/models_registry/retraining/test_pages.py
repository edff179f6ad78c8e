"""Retraining pages and API endpoints: content, permissions and query counts."""

import pytest
from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from audit.models import Event
from models_registry.actions.withdraw_retraining import withdraw_retraining
from models_registry.models import RetrainingRequest, RetrainingTrigger
from tests import factories
from tests.models_registry.retraining_scenario import make_requests_due, reload_request
from tests.models_registry.scenario import create_model
from tests.support.api_clients import create_api_client
from tests.support.browser import find_page_problems

TRIGGER_FORM = {
    "kind": "webhook",
    "address": "https://train.example.com/",
    "secret": "credit.train",
    "parameters": "data=2026\n\nrows = 7",
    "cooldown_hours": "2",
    "timeout_hours": "8",
    "is_active": "on",
}


@pytest.fixture
def staffed(cached_credit, add_retraining):
    """Return a retraining scenario in a project where every sample user has a role."""
    return add_retraining("airflow", create_model(cached_credit))


@pytest.fixture
def client_for(client):
    def signed_in(username):
        client.force_login(factories.person(username))
        return client

    return signed_in


def url_for(name, *args):
    return reverse(f"models_registry:{name}", args=args)


def page_text(response):
    return " ".join(response.content.decode().split())


def test_requesting_retraining_redirects_to_request_page(staffed, client_for):
    tom, page = client_for("tom"), url_for("model", staffed.model.pk)
    assert "Request retraining" in page_text(tom.get(page))
    submitted = tom.post(url_for("ask-for-retraining", staffed.model.pk), {"reason": "Drift."})
    request = RetrainingRequest.objects.get()
    assert submitted.url == url_for("retraining", request.pk)
    html = page_text(tom.get(submitted.url))
    for expected in (
        "Drift.",
        "A worker will start the training run shortly",
        request.own_id,
        "Withdraw",
    ):
        assert expected in html
    assert "Request retraining" not in page_text(tom.get(page))
    assert f"RETRAIN-{request.pk}" in page_text(tom.get(page))


def test_conflicting_request_shows_error(staffed, client_for):
    first = staffed.request(by="priya")
    late = client_for("tom").post(
        url_for("ask-for-retraining", staffed.model.pk), {"reason": "Drift."}
    )
    assert late.status_code == 409
    assert f"already has an open retraining request, RETRAIN-{first.pk} (requested)" in page_text(
        late
    )
    staffed.process(first)
    withdraw_retraining(first, comment="enough", by=factories.person("priya"))
    late = client_for("tom").post(
        url_for("ask-for-retraining", staffed.model.pk), {"reason": "Drift."}
    )
    assert late.status_code == 409
    assert "is in its retraining cooldown" in page_text(late)
    late = client_for("priya").post(url_for("withdraw-retraining", first.pk), {"comment": "no"})
    assert late.status_code == 409
    assert f"Cannot withdraw RETRAIN-{first.pk} because its status is withdrawn" in page_text(late)


def test_viewer_sees_request_without_actions(staffed, client_for):
    request = staffed.request()
    vera = client_for("vera")
    html = page_text(vera.get(url_for("retraining", request.pk)))
    assert "Drift in the north." in html
    assert "Withdraw" not in html
    assert "Configure trigger" not in page_text(vera.get(url_for("model", staffed.model.pk)))


def test_non_member_gets_404(staffed, client_for):
    request, olga = staffed.request(), client_for("olga")
    for address in (
        url_for("retraining", request.pk),
        url_for("retraining-live", request.pk),
        url_for("model-trigger", staffed.model.pk),
        url_for("project-trigger", "credit"),
    ):
        assert olga.get(address).status_code == 404
    api = create_api_client(factories.person("olga"))
    for address in (
        f"retraining-requests/{request.pk}/",
        f"retraining-triggers/{staffed.trigger.pk}/",
        "projects/credit/retraining-requests/",
        "projects/credit/retraining-triggers/",
    ):
        assert api.get(f"/api/v1/{address}").status_code == 404


@pytest.mark.parametrize("username", ["vera", "olga"])
def test_unauthorized_posts_change_nothing(staffed, client_for, username):
    request = staffed.request()
    RetrainingRequest.objects.update(state="unclear")
    posts = [
        ("ask-for-retraining", [staffed.model.pk], {"reason": "why not"}),
        ("model-trigger", [staffed.model.pk], TRIGGER_FORM),
        ("project-trigger", ["credit"], TRIGGER_FORM),
        ("withdraw-retraining", [request.pk], {"comment": "no"}),
        ("clear-retraining", [request.pk], {"has_begun": "yes", "comment": "no"}),
    ]
    client = client_for(username)
    before = Event.objects.count()
    for name, args, fields in posts:
        response = client.post(url_for(name, *args), fields)
        assert (name, response.status_code) == (name, 403 if username == "vera" else 404)
    assert Event.objects.count() == before
    assert reload_request(request).state == "unclear"


def test_user_can_report_whether_run_started(staffed, client_for):
    request = staffed.request()
    RetrainingRequest.objects.update(state="unclear", called_at=request.requested_at)
    tom = client_for("tom")
    assert "Check the run in Airflow" in page_text(tom.get(url_for("retraining", request.pk)))
    rejected = tom.post(
        url_for("clear-retraining", request.pk), {"has_begun": "yes", "comment": ""}
    )
    assert rejected.status_code == 422
    fields = {"has_begun": "no", "comment": "Nothing there."}
    assert tom.post(url_for("clear-retraining", request.pk), fields).status_code == 302
    assert reload_request(request).state == "requested"


def test_live_status_polls_until_request_ends(staffed, client_for):
    request, tom = staffed.request(), client_for("tom")
    live = url_for("retraining-live", request.pk)
    assert tom.get(live).status_code == 200
    staffed.process(request)
    assert "Triggered" in page_text(tom.get(live))
    fields = {"comment": "Not needed."}
    assert tom.post(url_for("withdraw-retraining", request.pk), fields).status_code == 302
    assert tom.get(live).status_code == 286
    assert "Not needed." in page_text(tom.get(live))


def test_cooldown_is_shown_and_project_admin_can_override_it(staffed, client_for):
    withdraw_retraining(staffed.start_run(), comment="x", by=factories.admin())
    html = page_text(client_for("tom").get(url_for("model", staffed.model.pk)))
    assert "This model was retrained recently" in html
    assert "Request retraining" not in html
    rejected = client_for("tom").post(
        url_for("ask-for-retraining", staffed.model.pk), {"reason": "now"}
    )
    assert rejected.status_code == 409
    oskar = client_for("oskar")
    assert "Reason for overriding the cooldown" in page_text(
        oskar.get(url_for("model", staffed.model.pk))
    )
    fields = {"reason": "now", "override": "The data was wrong."}
    assert oskar.post(url_for("ask-for-retraining", staffed.model.pk), fields).status_code == 302
    assert RetrainingRequest.objects.first().override == "The data was wrong."


def test_project_admin_can_create_and_update_trigger(staffed, client_for):
    oskar, page = client_for("oskar"), url_for("project-trigger", "credit")
    assert oskar.post(page, {**TRIGGER_FORM, "parameters": "no pair"}).status_code == 422
    assert oskar.post(page, {**TRIGGER_FORM, "secret": "others"}).status_code == 422
    assert oskar.post(page, TRIGGER_FORM).status_code == 302
    trigger = RetrainingTrigger.objects.get(model=None)
    assert trigger.parameters == {"data": "2026", "rows": "7"}
    assert (trigger.cooldown_seconds, trigger.timeout_seconds) == (7200, 28800)
    assert "data=2026 rows=7" in page_text(oskar.get(page))
    oskar.post(page, {key: value for key, value in TRIGGER_FORM.items() if key != "is_active"})
    trigger.refresh_from_db()
    assert not trigger.is_active


def test_model_trigger_page_names_overridden_default(staffed, client_for):
    page = url_for("model-trigger", staffed.model.pk)
    oskar = client_for("oskar")
    RetrainingTrigger.objects.update(model=None)
    address = staffed.trigger.address
    assert f"for the models of Credit ({address})" in page_text(oskar.get(page))
    RetrainingTrigger.objects.update(is_active=False)
    assert "overrides the default" not in page_text(oskar.get(page))
    assert oskar.post(page, TRIGGER_FORM).status_code == 302
    RetrainingTrigger.objects.update(is_active=True)
    assert "overrides the default" not in page_text(oskar.get(page))


def test_query_count_does_not_grow_with_requests(staffed, client_for):
    client = client_for("oskar")
    request = staffed.start_run()
    pages = [
        url_for("model", staffed.model.pk),
        url_for("retraining", request.pk),
        url_for("models", "credit"),
    ]

    def count_queries():
        counts = []
        for page in pages:
            client.get(page)
            with CaptureQueriesContext(connection) as queries:
                client.get(page)
            counts.append(len(queries))
        return counts

    baseline = count_queries()
    for _ in range(3):
        withdraw_retraining(request, comment="x", by=factories.admin())
        request = staffed.start_run(by="admin", override="The same again.")
        pages[1] = url_for("retraining", request.pk)
    assert count_queries() == baseline


def test_service_account_requests_retraining_with_artifacts_scope(staffed):
    service_account = factories.service_account(staffed.model.registry.project, "drift-watch").user
    path = f"/api/v1/models/{staffed.model.pk}/retraining-requests/"
    body = {"reason": "PSI 0.31 in the north.", "origin": "monitor"}
    rejected = create_api_client(service_account, ["read", "releases"]).post(path, body)
    assert (rejected.status_code, rejected.json()["required_scope"]) == (403, "artifacts")
    api = create_api_client(service_account, ["read", "artifacts"])
    created = api.post(path, body).json()
    assert (created["state"], created["origin"], created["requested_by"]) == (
        "requested",
        "monitor",
        "drift-watch",
    )
    again = api.post(path, body)
    assert (again.status_code, again.json()["code"]) == (409, "already_asked")
    assert again.json()["open_request"] == created["id"]
    make_requests_due()
    staffed.process(RetrainingRequest.objects.get())
    detail = api.get(f"/api/v1/retraining-requests/{created['id']}/").json()
    assert (detail["state"], detail["run_id"]) == ("triggered", created["own_id"])
    (listed,) = api.get("/api/v1/projects/credit/retraining-requests/?origin=monitor").json()[
        "results"
    ]
    assert listed["id"] == created["id"]
    withdrawn = api.post(
        f"/api/v1/retraining-requests/{created['id']}/withdraw/", {"comment": "false alarm"}
    )
    assert withdrawn.json()["state"] == "withdrawn"
    during_cooldown = api.post(path, body)
    assert (during_cooldown.status_code, during_cooldown.json()["code"]) == (409, "cooling_down")
    assert "possible_from" in during_cooldown.json()


def test_user_cannot_use_monitor_origin(staffed):
    api = create_api_client(factories.person("tom"))
    path = f"/api/v1/models/{staffed.model.pk}/retraining-requests/"
    rejected = api.post(path, {"reason": "x", "origin": "monitor"})
    assert (rejected.status_code, list(rejected.json()["errors"])) == (400, ["origin"])


def test_api_updates_trigger_without_exposing_secret(staffed, tokens):
    (tokens / "credit.train").write_text("robot:very-secret")
    api = create_api_client(factories.person("oskar"))
    path = f"/api/v1/retraining-triggers/{staffed.trigger.pk}/"
    changed = api.patch(path, {"is_active": False, "cooldown_seconds": 0})
    assert (changed.json()["is_active"], changed.json()["secret"]) == (False, "credit.train")
    assert b"very-secret" not in changed.content
    (listed,) = api.get("/api/v1/projects/credit/retraining-triggers/").json()["results"]
    assert listed["model"] == "credit-risk"
    body = {"kind": "webhook", "address": "https://10.0.0.1/", "secret": "credit", "model": 4711}
    rejected = api.post("/api/v1/projects/credit/retraining-triggers/", body)
    assert list(rejected.json()["errors"]) == ["model"]


@pytest.mark.browser
@pytest.mark.drill
@pytest.mark.django_db(transaction=True)
def test_pages_have_no_accessibility_violations(cached_credit, add_retraining, page, live_server):
    staffed = add_retraining("gitlab_trigger", create_model(cached_credit))
    withdraw_retraining(staffed.start_run(), comment="x", by=factories.admin())
    staffed.tool.faults = ["lost"]
    request = staffed.process(staffed.start_run(by="oskar", override="Now."))
    assert request.state == "unclear"
    client = Client()
    client.force_login(factories.person("oskar"))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    urls = [
        url_for("model", staffed.model.pk),
        url_for("retraining", request.pk),
        url_for("model-trigger", staffed.model.pk),
    ]
    assert find_page_problems(page, urls) == []
