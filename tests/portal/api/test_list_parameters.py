"""Lists describe their parameters, take the filters of their pages, and name unknown ones."""

import re
from datetime import UTC, timedelta, timezone

from audit.models import Event
from portal.api.openapi import UNKNOWN_PARAMETERS_HEADER, get_query_parameters, load_schema
from tests import factories
from tests.routes.test_route_permissions import build_path, get_registered_routes
from tests.routes.test_route_permissions import names as names
from tests.support.api_clients import create_api_client


def find_lists():
    """Yield the path and the operation of every response that links to a next page."""
    schema = load_schema()
    for path, methods in schema["paths"].items():
        response = str(methods.get("get", {}).get("responses", {}).get("200"))
        for name in re.findall(r"schemas/(\w+)", response):
            if "next" in schema["components"]["schemas"][name].get("properties", ()):
                yield path, methods["get"]


def list_values(client, path, key="id", **query):
    response = client.get(f"/api/v1/{path}", query)
    assert response.status_code == 200, response.content
    assert UNKNOWN_PARAMETERS_HEADER not in response
    return [row[key] for row in response.json()["results"]]


def test_every_list_describes_its_pagination_and_header():
    lists = dict(find_lists())
    assert len(lists) > 68
    for path, operation in lists.items():
        parameters = get_query_parameters(operation)
        assert "page_size" in parameters, path
        assert len(parameters & {"cursor", "after", "page"}) == 1, path
        assert UNKNOWN_PARAMETERS_HEADER in operation["responses"]["200"]["headers"], path


def test_lists_read_every_described_parameter(names):
    client, checked = create_api_client(factories.admin()), 0
    routes = {"/" + re.sub("<.*?>", "", route): route for route in get_registered_routes()}
    values = names | {"identity-providers/slug": "directory"}
    for path, operation in find_lists():
        url = build_path(routes[re.sub("{.*?}", "", path)], values)
        response = client.get(url, {"package": "x", "surprise": "1"})
        if response.status_code == 404:  # the sample has no parent object
            continue
        checked += 1
        assert response[UNKNOWN_PARAMETERS_HEADER].endswith("surprise"), url
        for row in operation["parameters"]:
            if row["in"] == "query" and row["schema"]["type"] != "boolean":
                assert client.get(url, {row["name"]: "\0"}).status_code == 400, (url, row["name"])
    assert checked > 65


def test_unknown_names_are_encoded_and_bounded(api):
    query = dict.fromkeys(["page_size", "a,\r\n\xe9", "x" * 5000, *"bcdefghijk"], 1)
    header = api.get("/api/v1/projects/", query)[UNKNOWN_PARAMETERS_HEADER]
    assert header == f"a%2C%0D%0A%C3%A9, {'x' * 40}*, b, c, d, e, f, g, h, i, *"


def test_period_includes_its_start_and_whole_days(cached_world):
    client, request = create_api_client(factories.admin()), cached_world.deployed()
    deployment, event = request.deployments.get(), Event.objects.earliest("pk")
    for path, key, pk, at in [
        ("change-requests/", "number", request.pk, request.requested_at),
        ("projects/payments/change-requests/", "number", request.pk, request.requested_at),
        ("deployments/", "id", deployment.pk, deployment.finished_at),
        ("audit/events/", "id", event.pk, event.recorded_at),
    ]:
        day, local = at.astimezone(UTC).date(), at.astimezone(timezone(timedelta(hours=2)))
        for query, is_listed in [
            ({"since": day, "until": day}, True),
            ({"until": day - timedelta(days=1)}, False),
            ({"since": day + timedelta(days=1)}, False),
            ({"since": local.isoformat().replace("+", " ")}, True),
            ({"until": at.isoformat()}, False),
            ({"until": at.replace(tzinfo=None) + timedelta(microseconds=1)}, True),
        ]:
            assert (pk in list_values(client, path, key, **query)) == is_listed, (path, query)
        for until in ("soon", "2020-02-30T10:00Z", "9999-12-31T23:00-05:00", "2019-12-31"):
            response = client.get(f"/api/v1/{path}", {"since": "2020-01-01", "until": until})
            assert list(response.json()["errors"]) == ["until"], (path, until)


def test_lists_take_the_filters_of_their_pages(cached_world):
    client, deployed = create_api_client(factories.admin()), cached_world.deployed().pk
    waiting = cached_world.request(environment=cached_world.production).pk
    for query, expected in [
        ({"tier": "staging", "risk": "high"}, [deployed]),
        ({"risk": "low"}, []),
        ({"state": "open"}, [waiting]),
        ({"person": "sofia", "part": "decided"}, [deployed]),
    ]:
        assert list_values(client, "change-requests/", "number", **query) == expected, query
    matching = {"tier": "staging", "show": "successful", "kind": "software"}
    assert list_values(client, "deployments/", "change_request", **matching) == [deployed]
    for query in ({"tier": "production"}, {"show": "failures"}, {"kind": "models"}, {"team": "x"}):
        assert list_values(client, "deployments/", **query) == [], query
    matching = {
        "type": "approvals",
        "person": "sofia",
        "environment": "staging",
        "text": f"CR-{deployed}",
    }
    assert set(list_values(client, "audit/events/", "stream", **matching)) == {
        f"change-request/{deployed}"
    }
    for query in ({"outcome": "denied"}, {"text": "zebra"}, {"token": 0}, {"type": "unknown"}):
        assert list_values(client, "audit/events/", **query) == [], query
    outsider = create_api_client(factories.person("olga"))
    for path in ("change-requests/", "deployments/"):
        assert list_values(outsider, path, tier="staging") == []


def test_audit_page_opens_with_people_but_searches_everything(cached_world, client):
    account = factories.service_account(cached_world.project, "builder").user
    cached_world.version(by=account)
    client.force_login(factories.admin())
    for query, is_listed in (("", False), ("actors=all", True), ("project=payments", True)):
        events = client.get(f"/audit/?{query}").context["log"].events
        assert (account.pseudonym in {event.actor for event in events}) == is_listed
