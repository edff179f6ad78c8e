import hashlib

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.models import Event
from audit.sequencer.validation import find_entry_error
from catalog.models import ApiToken
from tests.support.audit_log import connected, sequence

EVENTS = "/api/v1/audit/events/"


def get_event_types(response):
    assert response.status_code == 200, response.content
    return [event["type"] for event in response.json()["results"]]


def test_events_are_listed_in_order_with_descriptions(world):
    change_request = world.request()
    client = world.as_("audrey")
    events = client.get(f"{EVENTS}?stream=change-request/{change_request['number']}").json()[
        "results"
    ]
    assert events[0]["type"] == "releases.submitted"
    assert events[0]["sentence"].startswith("payments-ci requested deployment of ")
    assert [event["stream_seq"] for event in events] == list(range(1, len(events) + 1))
    assert events[0]["actor"]["id"].startswith("usr_")
    assert events[0]["recorded_at"].endswith("Z")
    assert "gh_" not in str(events)


def test_leaf_hash_matches_entry(world):
    world.request()
    event = world.as_("audrey").get(EVENTS + "?page_size=1").json()["results"][0]
    detail = world.as_("audrey").get(f"{EVENTS}{event['id']}/").json()
    entry = detail.pop("entry").encode()
    assert detail == event
    assert hashlib.sha256(b"\x00" + entry).hexdigest() == event["leaf_hash"]


@pytest.mark.django_db(transaction=True)
def test_after_parameter_resumes_from_index(world):
    world.request()
    sequence()
    client, received, url = world.as_("audrey"), [], f"{EVENTS}?page_size=5"
    while url:
        page = client.get(url).json()
        received += [event["index"] for event in page["results"]]
        url = page["next"]
    assert received == sorted(received)
    assert len(received) == Event.objects.filter(project="payments").count()
    assert client.get(f"{EVENTS}?after={received[-1]}").json()["results"] == []
    world.version()
    sequence()
    later = client.get(f"{EVENTS}?after={received[-1]}")
    assert get_event_types(later) == ["catalog.artifact_version_registered"]


@pytest.mark.django_db(transaction=True)
def test_unsequenced_events_come_last_without_index(world):
    client = world.as_("audrey")
    assert world.ci
    sequence()
    last = client.get(f"{EVENTS}?page_size=500").json()["results"][-1]["index"]
    world.version()
    world.version()
    page = client.get(f"{EVENTS}?after={last}").json()
    assert [event["index"] for event in page["results"]] == [None, None]
    assert page["next"] is None
    assert page["results"][0]["id"] < page["results"][1]["id"]
    assert len(client.get(f"{EVENTS}?page_size=500").json()["results"]) > 2
    sequence()
    page = client.get(f"{EVENTS}?after={last}").json()
    assert all(event["index"] > last for event in page["results"])
    first = page["results"][0]
    assert client.get(f"{EVENTS}{first['id']}/").json()["index"] == first["index"]


def test_events_are_found_by_project_type_and_actor(world):
    world.request()
    client = world.as_("audrey")
    assert set(get_event_types(client.get(f"{EVENTS}?type=releases.sealed"))) == {"releases.sealed"}
    assert "releases.submitted" in get_event_types(
        client.get(f"{EVENTS}?project=payments&page_size=500")
    )
    actor = world.service_account.user.pseudonym
    assert "catalog.project_created" not in get_event_types(client.get(f"{EVENTS}?actor={actor}"))


def test_event_records_token_id_but_no_token_details(world):
    change_request = world.request()
    token = ApiToken.objects.get(user=world.service_account.user)
    submitted = Event.objects.get(type="releases.submitted")
    assert submitted.facts["source"]["token"] == token.pk
    entry = bytes(submitted.entry).decode()
    assert not {token.prefix, token.digest, token.name} & set(entry.split('"'))
    assert find_entry_error(entry.encode()) is None

    client = world.as_("audrey")
    events = client.get(f"{EVENTS}?token={token.pk}&page_size=500").json()["results"]
    assert {event["token"] for event in events} == {token.pk}
    assert f"CR-{change_request['number']}" in {event["object"]["label"] for event in events}
    assert client.get(f"{EVENTS}?token={token.pk + 1}").json()["results"] == []


def test_event_without_token_has_no_token_field(world):
    world.request()
    event = Event.objects.get(type="catalog.project_created")
    assert set(event.facts["source"]) == {"channel", "request"}
    assert b'"token"' not in bytes(event.entry)


@pytest.mark.django_db
def test_token_filter_uses_index():
    with connection.cursor() as cursor:
        # The test table is so small that the planner would use no index.
        cursor.execute("SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off")
    plan = Event.objects.filter(facts__source__token=7).order_by("-pk")[:50].explain()
    assert "audit_by_token" in plan
    assert "Sort" not in plan


def test_events_are_limited_to_projects_with_audit_access(world):
    assert world.project and world.other_project
    own = world.as_("audrey").get(EVENTS).json()["results"]
    assert {event["project"] for event in own} == {"payments"}
    assert "catalog.person_created" in get_event_types(
        world.as_("admin").get(f"{EVENTS}?page_size=500")
    )
    denied = world.as_("vera").get(EVENTS)
    assert (denied.status_code, denied.json()["code"]) == (403, "not_permitted")
    assert world.as_("vera").get(f"{EVENTS}?project=payments").status_code == 403
    assert world.as_("audrey").get(f"{EVENTS}?project=lending").status_code == 404
    assert world.as_("audrey").get(f"{EVENTS}?project=no-such").status_code == 404
    foreign = Event.objects.filter(project="lending").first()
    assert world.as_("audrey").get(f"{EVENTS}{foreign.pk}/").status_code == 404
    assert world.as_("admin").get(f"{EVENTS}{foreign.pk}/").status_code == 200


def test_global_permission_grants_access_to_entire_log(world):
    path = "/api/v1/people/vera/portal-permissions/"
    assert world.project
    world.as_("admin").put(path, {"permissions": ["view_whole_audit"]})
    assert "catalog.person_created" in get_event_types(
        world.as_("vera").get(f"{EVENTS}?page_size=500")
    )


@pytest.mark.parametrize(
    "query", ["after=x", "after=-1", "page_size=0x", "after=" + "9" * 30, "type=%00", "token=x"]
)
def test_invalid_query_parameter_returns_400(world, query):
    assert world.as_("admin").get(f"{EVENTS}?{query}").status_code == 400


def test_event_list_query_count_is_constant(world):
    counts = []
    for _ in range(2):
        world.request()
        world.as_("audrey").get(EVENTS)
        with CaptureQueriesContext(connection) as queries:
            world.as_("audrey").get(EVENTS)
        counts.append(len(queries))
    assert counts[0] == counts[1]
    assert counts[0] == 5


@pytest.mark.django_db(transaction=True)
def test_polling_does_not_miss_late_committed_event(world):
    client = world.as_("audrey")
    assert world.ci
    sequence()
    last = client.get(f"{EVENTS}?page_size=500").json()["results"][-1]["index"]
    with connected("app") as late, late.transaction():
        late.execute("INSERT INTO audit_event (stream, body) VALUES ('x/1', %s)", [LATE])
        world.version()
        sequence()
        received = client.get(f"{EVENTS}?after={last}").json()["results"]
        assert len(received) == 1
    sequence()
    [event] = client.get(f"{EVENTS}?after={received[0]['index']}").json()["results"]
    assert event["type"] == "tests.late"
    assert event["id"] < received[0]["id"]


LATE = (
    '{"actor":{"id":"usr_1"},"data":{},"object":{},"outcome":"success",'
    '"project":"payments","type":"tests.late"}'
)
