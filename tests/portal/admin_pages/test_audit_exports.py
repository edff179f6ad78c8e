"""Exporting the filtered audit log, and saving filters as named views."""

import csv
import hashlib
import io
import tracemalloc

import orjson
import pytest
from django.urls import reverse

from assurance.exports import formats
from assurance.saved_views import actions
from assurance.saved_views.models import SavedView
from audit.models import Event
from tests import factories
from tests.support.cached_fixtures import cached_fixture

EXPORT = "audit:export"


def read_stream(response):
    return b"".join(response.streaming_content)


def export(client, kind="jsonl", **filters):
    return client.post(reverse(EXPORT, query=filters), {"format": kind})


@cached_fixture
def two_projects(payments):
    return payments, factories.project("credit")


# Exports


def test_jsonl_export_contains_exact_entry_bytes(payments, browse):
    before = list(Event.objects.filter(project="payments").order_by("pk"))
    rows = read_stream(export(browse("audrey"))).splitlines()
    assert len(rows) == len(before)
    for line, event in zip(rows, before, strict=True):
        assert line.startswith(b'{"entry":' + bytes(event.entry) + b",")
        row = orjson.loads(line)
        assert row["leaf_hash"] == hashlib.sha256(b"\x00" + bytes(event.entry)).hexdigest()
        assert row["seal"] == "recorded"
    assert "created the project payments" in orjson.loads(rows[0])["sentence"]


def test_csv_export_escapes_formulas(payments, browse):
    from catalog.actions.update_user import update_user  # noqa: PLC0415 -- needs Django

    evil = '=HYPERLINK("https://evil.example";"x")'
    update_user(factories.person("tom"), full_name=evil, by=factories.admin())
    factories.member("tom", payments, "viewer")
    rows = list(
        csv.DictReader(io.StringIO(read_stream(export(browse("admin"), "csv")).decode("utf-8-sig")))
    )
    assert len(rows) == Event.objects.exclude(type__startswith="audit.list_export").count()
    assert any(evil in row["sentence"] for row in rows)
    cells = [cell for row in rows for cell in row.values()]
    assert not [cell for cell in cells if cell[:1] in "=+-@\t\r" and cell]


def test_export_contains_only_matching_visible_events(two_projects, browse):
    rows = read_stream(
        export(browse("audrey"), text="created", type="catalog.project_created")
    ).splitlines()
    assert [orjson.loads(row)["entry"]["s"] for row in rows] == [two_projects[0].audit_stream]


def test_export_records_start_and_finish_events(payments, browse):
    client = browse("audrey")
    response = export(client, "csv", project="payments", text="priya")
    begun = Event.objects.latest("pk")
    assert (begun.type, begun.project, begun.actor) == (
        "audit.list_export_begun", "payments", factories.person("audrey").pseudonym,
    )  # fmt: skip
    assert b"priya" not in bytes(begun.entry)  # the search text may be a name
    data = read_stream(response)
    done = Event.objects.latest("pk")
    assert done.type == "audit.list_exported"
    assert done.facts["data"]["sha256"] == hashlib.sha256(data).hexdigest()
    assert done.facts["data"]["rows"] == len(data.splitlines()) - 1
    assert done.facts["data"]["begun"] == begun.pk
    assert done.facts["source"]["channel"] == "page"


def test_interrupted_export_records_only_start_event(payments, browse, monkeypatch):
    monkeypatch.setattr(formats, "BATCH_SIZE", 3)
    response = export(browse("admin"))
    stream = iter(response.streaming_content)
    next(stream), next(stream)
    assert Event.objects.filter(type="audit.list_export_begun").exists()
    assert not Event.objects.filter(type="audit.list_exported").exists()


def test_batched_export_omits_no_events(payments, browse, monkeypatch):
    single_batch = read_stream(export(browse("audrey")))
    monkeypatch.setattr(formats, "BATCH_SIZE", 4)
    batched = read_stream(export(browse("audrey"), until="2999-01-01"))
    assert batched.startswith(single_batch)


def test_export_memory_use_is_constant(payments, browse, monkeypatch):
    monkeypatch.setattr(formats, "BATCH_SIZE", 100)

    from tests.support.audit_log import BODY  # noqa: PLC0415 -- needs Django

    def peak(more):
        from django.db import connection  # noqa: PLC0415 -- needs Django

        with connection.cursor() as cursor:
            for number in range(more):
                cursor.execute(
                    "INSERT INTO audit_event (stream, body) VALUES ('thing/1', %s)",
                    [BODY.format(number)],
                )
        response = export(browse("admin"))
        tracemalloc.start()
        size = sum(len(chunk) for chunk in response.streaming_content)
        _, peak_bytes = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        return size, peak_bytes

    peak(0)
    small, small_peak = peak(300)
    large, large_peak = peak(1200)
    assert large > 2.5 * small
    assert large_peak < 1.3 * small_peak


@pytest.mark.parametrize(
    ("username", "query", "data", "status"),
    [
        ("audrey", "", {"format": "xls"}, 422),
        ("audrey", "", {}, 422),
        ("audrey", "?project=credit", {"format": "csv"}, 422),
        ("audrey", "?since=yesterday", {"format": "csv"}, 422),
        ("vera", "", {"format": "csv"}, 404),
    ],
)
def test_invalid_export_is_rejected_without_audit_event(
    two_projects, browse, username, query, data, status
):
    client = browse(username)
    before = Event.objects.count()
    assert client.post(reverse(EXPORT) + query, data).status_code == status
    assert Event.objects.count() == before


def test_export_requires_post_and_sign_in(payments, browse, client):
    assert client.post(reverse(EXPORT), {"format": "csv"}).status_code == 302
    assert browse("admin").get(reverse(EXPORT)).status_code == 405


# Saved views

VIEWS = "/audit/views/"


def save_view(client, name="Denied", query="outcome=denied&project=payments", **more):
    return client.post(f"{VIEWS}?{query}", {"name": name, **more})


def test_saved_view_is_listed_as_link(payments, browse):
    client = browse("audrey")
    response = save_view(client, query="after=7&verify=1&outcome=denied&project=payments&x=y")
    assert (response.status_code, response.url) == (302, "/audit/?project=payments&outcome=denied")
    page = client.get(response.url).content.decode()
    assert ">Denied</a>" in page
    event = Event.objects.filter(type__startswith="audit.view_").latest("pk")
    assert (event.type, b"Denied" in bytes(event.entry)) == ("audit.view_saved", False)


def test_owner_can_rename_and_delete_view(payments, browse):
    client = browse("audrey")
    save_view(client)
    view = SavedView.objects.get()
    client.post(f"{VIEWS}{view.pk}/", {"name": "Refused"})
    view.refresh_from_db()
    assert view.name == "Refused"
    client.post(f"{VIEWS}{view.pk}/", {"delete": "1"})
    assert not SavedView.objects.exists()
    types = (
        Event.objects.filter(stream=view.audit_stream).order_by("pk").values_list("type", flat=True)
    )
    assert list(types) == ["audit.view_saved", "audit.view_renamed", "audit.view_deleted"]


def replace_filter(client, view, query, **more):
    """Replace the view's filter. Return the response, the new filter and the shared project."""
    response = client.post(f"{VIEWS}?{query}", {"replace": str(view.pk), **more})
    view.refresh_from_db()
    return response, view.query, view.project


def test_owner_can_replace_view_filter(payments, browse):
    client = browse("audrey")
    save_view(client)
    view = SavedView.objects.get()
    page = client.get("/audit/?outcome=error").content.decode()
    assert f'<option value="{view.pk}">' in page
    response, query, project = replace_filter(client, view, "outcome=error&x=y")
    assert (response.status_code, response.url) == (302, "/audit/?outcome=error")
    assert (view.name, query, project) == ("Denied", "outcome=error", None)


def test_a_shared_view_stays_shared_when_its_filter_is_replaced(payments, browse):
    client = browse("audrey")
    save_view(client, share="1")
    view = SavedView.objects.get()
    page = client.get("/audit/?project=payments").content.decode()
    assert "Denied (shared)" in page
    response, *stored = replace_filter(client, view, "project=payments&outcome=error")
    assert (response.status_code, stored) == (302, ["project=payments&outcome=error", "payments"])
    assert (
        "It is shared with the auditors of payments." in client.get(response.url).content.decode()
    )


def test_replacing_shared_view_without_project_requires_making_it_private(payments, browse):
    client = browse("audrey")
    save_view(client, share="1")
    view = SavedView.objects.get()
    before = view.query
    for more in ({}, {"sharing": "share"}, {"sharing": "?"}):
        response, query, project = replace_filter(client, view, "outcome=error", **more)
        assert (response.status_code, query, project) == (422, before, "payments")
    response, query, project = replace_filter(client, view, "outcome=error", sharing="own")
    assert (response.status_code, query, project) == (302, "outcome=error", None)
    assert "Only you can see it." in client.get(response.url).content.decode()


def test_view_can_be_shared_when_replacing_its_filter(payments, browse):
    client = browse("audrey")
    save_view(client)
    view = SavedView.objects.get()
    assert 'value="share"' not in client.get("/audit/?outcome=error").content.decode()
    assert replace_filter(client, view, "project=payments", sharing="share")[2] == "payments"
    replaced = Event.objects.get(type="audit.view_replaced")
    assert replaced.facts["data"]["shared"] is True


@pytest.mark.parametrize("chosen", ["theirs", "0", "-1", "x", "9" * 19])
def test_replacing_unknown_or_other_users_view_is_rejected(payments, browse, chosen):
    save_view(browse("audrey"), share="1")
    theirs = SavedView.objects.get()
    view_id = str(theirs.pk) if chosen == "theirs" else chosen
    client = browse("sofia")
    assert "view-replace" not in client.get("/audit/?outcome=error").content.decode()
    response = client.post(f"{VIEWS}?outcome=error", {"replace": view_id})
    assert (response.status_code, "belongs to another user" in response.content.decode()) == (
        422,
        True,
    )
    theirs.refresh_from_db()
    assert theirs.query == "project=payments&outcome=denied"


def test_own_views_are_listed_first(payments, browse):
    save_view(browse("audrey"), "A first one", share="1")
    save_view(browse("sofia"), "Zuletzt")
    page = browse("sofia").get("/audit/").content.decode()
    assert page.index(">Zuletzt</a>") < page.index(">A first one</a>")


def test_private_view_is_hidden_from_other_users(payments, browse):
    save_view(browse("audrey"))
    view = SavedView.objects.get()
    client = browse("sofia")
    assert ">Denied</a>" not in client.get("/audit/").content.decode()
    assert client.post(f"{VIEWS}{view.pk}/", {"delete": "1"}).status_code == 404


def test_shared_view_is_read_only_for_project_auditors(two_projects, browse):
    save_view(browse("audrey"), share="1")
    view = SavedView.objects.get()
    client = browse("sofia")
    assert ">Denied</a>" in client.get("/audit/").content.decode()
    assert "by Audrey" in client.get(VIEWS).content.decode()
    assert client.post(f"{VIEWS}{view.pk}/", {"delete": "1"}).status_code == 403
    assert client.post(f"{VIEWS}{view.pk}/", {"name": "Mine"}).status_code == 403
    factories.member("olga", two_projects[1], "auditor")
    assert ">Denied</a>" not in browse("olga").get("/audit/").content.decode()
    assert SavedView.objects.get().name == "Denied"


@pytest.mark.parametrize(
    ("name", "query", "message"),
    [
        ("", "outcome=denied", "Enter a name for the view."),
        ("   ", "outcome=denied", "Enter a name for the view."),
        ("x" * 61, "outcome=denied", "at most 60 characters"),
        ("Denied", "outcome=maybe", "the filter is invalid"),
        ("Denied", "project=credit", "the filter is invalid"),
        ("Taken", "outcome=denied", "already have a view with that name"),
    ],
)
def test_invalid_view_is_rejected_with_message(two_projects, browse, name, query, message):
    client = browse("audrey")
    save_view(client, "Taken")
    before = Event.objects.count()
    response = save_view(client, name, query)
    assert (response.status_code, message in response.content.decode()) == (422, True)
    assert (SavedView.objects.count(), Event.objects.count()) == (1, before)


def test_saved_views_are_limited_per_user(payments, browse, monkeypatch):
    monkeypatch.setattr(actions, "MAX_VIEWS_PER_USER", 1)
    save_view(browse("audrey"))
    assert "Delete one first" in save_view(browse("audrey"), "Another").content.decode()


def test_renaming_view_to_existing_name_is_rejected(payments, browse):
    client = browse("audrey")
    save_view(client), save_view(client, "Other")
    other = SavedView.objects.get(name="Other")
    response = client.post(f"{VIEWS}{other.pk}/", {"name": "Denied"})
    assert (response.status_code, "already" in response.content.decode()) == (422, True)


def test_saved_views_require_audit_log_access(payments, browse):
    assert save_view(browse("vera")).status_code == 404
    assert browse("vera").get(VIEWS).status_code == 404
