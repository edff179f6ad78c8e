"""Administrators manage streaming destinations, auditors can view them, and every action is audited."""

import pytest
from django.db import DatabaseError, connection, transaction
from django.test import Client
from django.urls import reverse

from assurance.destinations.actions.create import create_destination
from assurance.destinations.actions.dismiss import dismiss_dead_letters
from assurance.destinations.actions.pause import pause_destination
from assurance.destinations.actions.remove import remove_destination
from assurance.destinations.actions.replay import replay_destination
from assurance.destinations.actions.request_test import request_test_event
from assurance.destinations.actions.resume import resume_destination
from assurance.destinations.actions.retry import retry_dead_letters
from assurance.destinations.actions.update import update_destination
from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from audit.streaming.errors import StreamingError, StreamingInvalidState, StreamingPermissionDenied
from audit.streaming.models import DeadLetter, Destination
from audit.streaming.spec import DestinationSpec
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import get_system_user
from tests import factories
from tests.support.api_clients import create_api_client

pytestmark = [pytest.mark.core, pytest.mark.django_db(transaction=True)]

URL = "/api/v1/audit/destinations/"
FILE = {"name": "siem", "kind": "file", "file_name": "audit.jsonl"}
WEBHOOK = {
    "name": "siem",
    "kind": "webhook",
    "url": "https://siem.example.com/in/T0PSECRET",
    "signing_secret": "siem",
}


@pytest.fixture
def auditor(transactional_db):
    """A user who can read the whole audit log but is not an administrator."""
    auditor = factories.person("audrey")
    set_global_permissions(auditor, permissions=["view_whole_audit"], by=factories.admin())
    return auditor


@pytest.fixture
def destination(admin):
    return create_destination(DestinationSpec(**FILE), by=admin)


def signed_in(user):
    client = Client()
    client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
    return client


def add_undelivered_event(destination):
    return DeadLetter.objects.create(
        destination=destination, origin="", index=7, event_type="tests.plain",
        reason="The destination returned HTTP 422.", tries=3,
    )  # fmt: skip


# Validation


@pytest.mark.parametrize(
    ("fields", "field", "why"),
    [
        ({**FILE, "name": "SIEM"}, "name", "lowercase letters"),
        ({**FILE, "name": ""}, "name", "lowercase letters"),
        ({**FILE, "kind": "pigeon"}, "kind", "webhook, syslog, file"),
        ({**FILE, "format": "cef"}, "format", "gatehouse, ocsf"),
        ({**FILE, "file_name": "../audit.jsonl"}, "file_name", "without a path"),
        ({**FILE, "file_name": "/etc/passwd"}, "file_name", "without a path"),
        ({**FILE, "file_name": "audit.log"}, "file_name", "ends in .jsonl"),
        ({**WEBHOOK, "url": "http://siem.example.com/"}, "url", "must use HTTPS"),
        ({**WEBHOOK, "url": "https://u:p@siem.example.com/"}, "url", "without a user"),
        ({**WEBHOOK, "url": "https://siem.example.com/?token=x"}, "url", "without a query"),
        ({**WEBHOOK, "url": "https://siem.example.com/\r\nx: y"}, "url", "ASCII URL|https"),
        ({**WEBHOOK, "signing_secret": ""}, "signing_secret", "name of the signing secret"),
        ({**WEBHOOK, "signing_secret": "whsec_c2Vj/cmV0"}, "signing_secret", "not its content"),
        ({**WEBHOOK, "signing_secret": "../key"}, "signing_secret", "not its content"),
        ({"name": "s", "kind": "syslog", "host": "a b"}, "host", "host name or IP address"),
        ({"name": "s", "kind": "syslog", "host": "h", "port": 70000}, "port", "1 to 65535"),
        (
            {"name": "s", "kind": "syslog", "host": "h", "key_file": "us.key"},
            "certificate_file",
            "certificate file that belongs to the key",
        ),
    ],
    ids=range(17),
)
def test_invalid_configuration_is_rejected_with_field(fields, field, why):
    with pytest.raises(StreamingError, match=why) as raised:
        DestinationSpec(**fields).validated()
    assert raised.value.field == field


def test_fields_of_other_kinds_are_cleared():
    spec = DestinationSpec(
        **FILE, url="https://x.example/", host="h", signing_secret="s"
    ).validated()
    assert (spec.url, spec.host, spec.signing_secret) == ("", "", "")
    assert DestinationSpec(name="s", kind="syslog", host="h").validated().port == 6514


def test_name_and_file_must_be_unique(admin, destination):
    with pytest.raises(StreamingError, match="this name"):
        create_destination(DestinationSpec(**{**FILE, "file_name": "b.jsonl"}), by=admin)
    with pytest.raises(StreamingError, match="already writes to this file"):
        create_destination(DestinationSpec(**{**FILE, "name": "b"}), by=admin)


# Permissions


def test_actions_require_administrator(auditor, destination):
    add_undelivered_event(destination)
    pk = destination.pk
    actions = [
        lambda: create_destination(DestinationSpec(**{**FILE, "name": "b"}), by=auditor),
        lambda: update_destination(pk, {"format": "ocsf"}, by=auditor),
        lambda: pause_destination(pk, why="why not", by=auditor),
        lambda: resume_destination(pk, by=auditor),
        lambda: replay_destination(pk, from_index=0, by=auditor),
        lambda: request_test_event(pk, by=auditor),
        lambda: retry_dead_letters(pk, by=auditor),
        lambda: dismiss_dead_letters(pk, why="why not", by=auditor),
        lambda: remove_destination(pk, by=auditor),
    ]
    before = Event.objects.count()
    for action in actions:
        with pytest.raises(StreamingPermissionDenied, match="Only Gatehouse administrators"):
            action()
    assert Event.objects.count() == before
    assert [item.format for item in Destination.objects.all()] == ["gatehouse"]


def writes(pk):
    return [
        ("post", reverse("audit:destination-new", args=["file"]), {"name": "b", "format": "ocsf"}),
        ("post", reverse("audit:destination-change", args=[pk]), {"name": "b"}),
        ("post", reverse("audit:destination-pause", args=[pk]), {"why": "x"}),
        ("post", reverse("audit:destination-resume", args=[pk]), {}),
        ("post", reverse("audit:destination-replay", args=[pk]), {"from_index": "0"}),
        ("post", reverse("audit:destination-test", args=[pk]), {}),
        ("post", reverse("audit:destination-again", args=[pk]), {}),
        ("post", reverse("audit:destination-dismiss", args=[pk]), {"why": "x"}),
        ("post", reverse("audit:destination-remove", args=[pk]), {}),
    ]


@pytest.mark.slow
def test_page_actions_are_denied_to_non_administrators(auditor, destination):
    add_undelivered_event(destination)
    tom = factories.person("tom")
    before = Event.objects.count()
    for method, url, fields in writes(destination.pk):
        assert getattr(signed_in(auditor), method)(url, fields).status_code == 403, url
        assert getattr(signed_in(tom), method)(url, fields).status_code == 404, url
        response = getattr(Client(), method)(url, fields)
        assert response["Location"].startswith("/accounts/login/"), url
        assert signed_in(auditor).get(url).status_code in {403, 405}, url
    assert Event.objects.count() == before


def test_api_actions_are_denied_to_non_administrators(auditor, destination):
    add_undelivered_event(destination)
    detail_url = f"{URL}{destination.pk}/"
    calls = [
        ("post", URL, FILE),
        ("patch", detail_url, {"format": "ocsf"}),
        ("delete", detail_url, None),
        ("post", f"{detail_url}pause/", {"why": "x"}),
        ("post", f"{detail_url}resume/", {}),
        ("post", f"{detail_url}replay/", {"from_index": 0}),
        ("post", f"{detail_url}test/", {}),
        ("post", f"{detail_url}dead-letters/send-again/", {}),
        ("post", f"{detail_url}dead-letters/dismiss/", {"why": "x"}),
    ]
    reading = create_api_client(factories.admin(), ["read"])
    callers = (create_api_client(auditor), create_api_client(factories.person("tom")), reading)
    before = Event.objects.count()
    for caller in callers:
        for method, url, body in calls:
            response = getattr(caller, method)(url, body, format="json")
            assert (response.status_code, url) == (403, url)
            assert response.json()["code"] == "not_permitted"
    assert Event.objects.count() == before


def test_destinations_are_visible_only_to_auditors(auditor, destination):
    add_undelivered_event(destination)
    detail_url = f"{URL}{destination.pk}/"
    pages = [
        reverse("audit:destinations"),
        reverse("audit:destination", args=[destination.pk]),
        reverse("audit:destination-live", args=[destination.pk]),
    ]
    for url in pages:
        page = signed_in(auditor).get(url)
        assert page.status_code == 200
        assert "btn-primary" not in page.content.decode()
        assert signed_in(factories.person("tom")).get(url).status_code == 404
    for url in (URL, detail_url, f"{detail_url}dead-letters/"):
        assert create_api_client(auditor).get(url).status_code == 200
        assert create_api_client(factories.person("tom")).get(url).status_code == 404


# API


def test_destination_lifecycle_through_api(admin):
    caller = create_api_client(admin)
    created = caller.post(URL, {**WEBHOOK, "start": "now"}, format="json")
    assert created.status_code == 201
    assert created.json()["place"] == "https://siem.example.com"
    detail_url = f"{URL}{created.json()['id']}/"
    assert caller.patch(detail_url, {"format": "ocsf"}, format="json").json()["format"] == "ocsf"
    invalid = caller.patch(detail_url, {"url": "http://siem.example.com/"}, format="json")
    assert (invalid.status_code, list(invalid.json()["errors"])) == (400, ["url"])
    assert caller.post(f"{detail_url}resume/").status_code == 409
    assert caller.post(f"{detail_url}pause/", {"why": "a rest"}, format="json").json()["is_paused"]
    assert caller.post(f"{detail_url}pause/", {"why": "a rest"}, format="json").status_code == 409
    assert not caller.post(f"{detail_url}resume/").json()["is_paused"]
    empty = caller.post(f"{detail_url}replay/", {"from_index": 0}, format="json")
    assert (empty.status_code, list(empty.json()["errors"])) == (400, ["from_index"])
    Destination.objects.update(next_index=9)
    replayed = caller.post(f"{detail_url}replay/", {"from_index": 4}, format="json")
    assert (replayed.status_code, replayed.json()["next_index"]) == (202, 4)
    queued = caller.post(f"{detail_url}test/")
    assert (queued.status_code, queued.json()["test"]["done_at"]) == (202, None)
    assert caller.post(f"{detail_url}test/").status_code == 409
    assert (
        caller.post(f"{detail_url}dead-letters/send-again/", {}, format="json").status_code == 409
    )
    add_undelivered_event(Destination.objects.get())
    [undelivered] = caller.get(f"{detail_url}dead-letters/").json()["results"]
    assert (undelivered["index"], undelivered["tries"]) == (7, 3)
    retried = caller.post(f"{detail_url}dead-letters/send-again/", {"indexes": [7]}, format="json")
    assert (retried.status_code, retried.json()) == (202, {"count": 1})
    DeadLetter.objects.update(again_at=None)
    dismiss = f"{detail_url}dead-letters/dismiss/"
    assert list(caller.post(dismiss, {}, format="json").json()["errors"]) == ["why"]
    invalid = caller.post(dismiss, {"why": "x", "indexes": [8]}, format="json")
    assert invalid.status_code == 409
    dismissed = caller.post(dismiss, {"why": "x", "indexes": [7]}, format="json")
    assert (dismissed.status_code, dismissed.json()) == (200, {"count": 1})
    assert caller.get(f"{detail_url}dead-letters/").json()["results"] == []
    assert [item["name"] for item in caller.get(URL).json()["results"]] == ["siem"]
    assert caller.delete(detail_url).status_code == 204
    assert caller.get(detail_url).status_code == 404
    events = Event.objects.filter(type__startswith="audit.stream_").order_by("pk")
    assert [event.type.partition("_")[2] for event in events] == [
        "created", "changed", "paused", "resumed", "replayed", "tested", "sent_again", "dismissed",
        "removed",
    ]  # fmt: skip
    for event in attach_descriptions(list(events)):
        assert admin.display_name in event.sentence
    # A URL's path may contain a secret, so it must not appear in events or responses.
    assert not any("T0PSECRET" in bytes(event.entry).decode() for event in events)
    assert "T0PSECRET" not in created.content.decode()


# Pages


def test_destination_lifecycle_through_pages(admin):
    client = signed_in(admin)
    invalid = client.post(
        reverse("audit:destination-new", args=["file"]),
        {"name": "siem", "format": "gatehouse", "file_name": "audit.log", "start": "now"},
    )
    assert invalid.status_code == 422
    assert "file name that ends in .jsonl" in invalid.content.decode()
    fields = {"name": "siem", "format": "gatehouse", "file_name": "audit.jsonl"}
    created = client.post(
        reverse("audit:destination-new", args=["file"]), {**fields, "start": "beginning"}
    )
    destination = Destination.objects.get()
    detail_url = reverse("audit:destination", args=[destination.pk])
    assert created["Location"] == detail_url
    add_undelivered_event(destination)
    html = client.get(detail_url).content.decode()
    for text in ("The destination returned HTTP 422.", "Retry", "Send test event", "Pause"):
        assert text in html
    assert client.post(f"{detail_url}pause/", {"why": ""}).status_code == 422
    assert client.post(f"{detail_url}replay/", {"from_index": "0"}).status_code == 422
    Destination.objects.update(next_index=9)
    assert "Replay events…" in client.get(detail_url).content.decode()
    assert client.post(f"{detail_url}replay/", {"from_index": "x"}).status_code == 422
    assert client.post(f"{detail_url}replay/", {"from_index": "4"})["Location"] == detail_url
    assert Destination.objects.get().next_index == 4
    for action, data in (
        ("pause/", {"why": "maintenance"}), ("resume/", {}), ("test/", {}),
        ("again/", {"index": "7"}), ("change/", {**fields, "format": "ocsf"}),
    ):  # fmt: skip
        assert client.post(f"{detail_url}{action}", data)["Location"] == detail_url, action
    assert client.post(f"{detail_url}test/").status_code == 422
    destination.refresh_from_db()
    assert (destination.format, destination.is_paused) == ("ocsf", False)
    assert client.post(f"{detail_url}remove/")["Location"] == reverse("audit:destinations")
    assert client.get(detail_url).status_code == 404
    assert client.get(reverse("audit:destination-new", args=["pigeon"])).status_code == 404


def test_dismiss_page_lists_undelivered_events_and_requires_reason(admin, destination):
    add_undelivered_event(destination)
    client = signed_in(admin)
    detail_url = reverse("audit:destination", args=[destination.pk])
    url = reverse("audit:destination-dismiss", args=[destination.pk])
    assert f'href="{url}?index=7"' in client.get(detail_url).content.decode()
    for query, is_shown in (
        ("", True),
        ("?index=7", True),
        ("?index=8", False),
        ("?index=x", False),
    ):
        html = client.get(f"{url}{query}").content.decode()
        assert ("The destination returned HTTP 422." in html) is is_shown, query
        assert ("No events to dismiss" in html) is not is_shown, query
    for fields in ({"index": "7", "why": ""}, {"index": "7", "why": "  "}, {"index": "x", "why": "x"},
                   {"index": "8", "why": "x"}):  # fmt: skip
        assert client.post(url, fields).status_code == 422, fields
    assert DeadLetter.objects.open().count() == 1
    assert client.post(url, {"index": "7", "why": "Too large."})["Location"] == detail_url
    assert DeadLetter.objects.open().count() == 0
    assert "Too large." not in client.get(detail_url).content.decode()
    assert "No undelivered events" in client.get(detail_url).content.decode()


def test_invalid_index_does_not_retry_all_events(admin, destination):
    add_undelivered_event(destination)
    retried = reverse("audit:destination-again", args=[destination.pk])
    for index in ("x", "-7", "9" * 30):
        assert signed_in(admin).post(retried, {"index": index}).status_code == 422, index
    assert DeadLetter.objects.get().again_at is None


def test_query_count_is_constant(admin, django_assert_max_num_queries):
    client = signed_in(admin)
    for number in range(12):
        destination = create_destination(
            DestinationSpec(name=f"siem-{number}", kind="file", file_name=f"{number}.jsonl"),
            by=admin,
        )
        add_undelivered_event(destination)
    for url in (
        reverse("audit:destinations"), reverse("audit:destination", args=[destination.pk]), URL,
    ):  # fmt: skip
        client.get(url)
        with django_assert_max_num_queries(14):
            assert client.get(url).status_code == 200


# Database constraints


@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE audit_destination SET is_paused = true",
        "UPDATE audit_destination SET file_name = 'elsewhere.jsonl'",
        "DELETE FROM audit_destination",
    ],
    ids=["paused", "moved", "removed"],
)
def test_database_rejects_destination_change_without_event(destination, statement):
    with (
        pytest.raises(DatabaseError, match="left no audit event"),
        transaction.atomic(),
        connection.cursor() as cursor,
    ):
        cursor.execute(statement)


def test_number_of_destinations_is_limited(admin, monkeypatch):
    monkeypatch.setattr("assurance.destinations.actions.create.MAX_DESTINATIONS", 1)
    create_destination(DestinationSpec(**FILE), by=get_system_user())
    with pytest.raises(StreamingInvalidState, match="limit of 1 destinations"):
        create_destination(
            DestinationSpec(**{**FILE, "name": "b", "file_name": "b.jsonl"}), by=admin
        )
