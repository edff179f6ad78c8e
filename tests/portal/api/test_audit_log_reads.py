"""Reading the audit log records an event with the reader, the channel and the first filter used."""

import pytest
from django.core.cache import cache
from django.db import DatabaseError, connection
from django.test.utils import CaptureQueriesContext

from audit.actions import record_log_access as action
from audit.models import Event
from audit.reading import recent_reads
from audit.reading.descriptions import attach_descriptions
from catalog.models import ApiToken, User
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.audit_log import SignerFixture, connected, sequence
from tests.support.unavailable_cache import make_cache_unavailable

pytestmark = pytest.mark.core

EVENTS = "/api/v1/audit/events/"
PAGE = "/audit/"


def get_recorded_reads():
    """Return (reader, channel, project, scope) for each recorded read, oldest first."""
    return [
        (event.actor_name, event.facts["data"]["way"], event.project, event.facts["data"]["scope"])
        for event in attach_descriptions(Event.objects.filter(type="audit.log_read").order_by("pk"))
    ]


@pytest.fixture
def browse(client):
    def sign_in(username):
        user = User.objects.get(username=username)
        client.force_login(user, backend="django.contrib.auth.backends.ModelBackend")
        return client

    return sign_in


@pytest.fixture
def audrey(world):
    """A client for the project's auditor."""
    assert world.project
    return world.as_("audrey")


@pytest.fixture
def without_cache(settings, monkeypatch):
    make_cache_unavailable(settings, monkeypatch)


def test_polling_is_recorded_once_an_hour(world):
    world.request()
    client = world.as_("audrey")
    for _ in range(3):
        assert client.get(EVENTS).status_code == 200
    assert get_recorded_reads() == [
        ("Audrey Lefèvre", "REST API", None, "all events visible to the account")
    ]

    token = ApiToken.objects.get(user__username="audrey")
    assert cache.get(f"audit:read:{token.user_id}:API::{token.pk}") is not None
    cache.clear()  # simulates an hour passing
    recent_reads.clear_local_reads()
    client.get(EVENTS)
    assert len(get_recorded_reads()) == 2


def test_service_account_reads_are_recorded(world):
    account = factories.service_account(world.project, "siem", role="auditor")
    client = create_api_client(account.user, ["read"])
    assert client.get(f"{EVENTS}?project=payments").status_code == 200
    assert [read[0] for read in get_recorded_reads()] == [account.user.display_name]
    assert Event.objects.get(type="audit.log_read").facts["actor"]["kind"] == "service"


def test_reads_are_recorded_per_channel_and_project(world, browse):
    number = world.request()["number"]
    pages, api = browse("audrey"), world.as_("audrey")
    stream = f"change-request/{number}"
    own = Event.objects.filter(stream=stream).first()
    for _ in range(2):
        pages.get(PAGE, {"type": "releases.submitted", "text": "Audrey payments"})
        pages.get(f"/audit/streams/{stream}/")
        pages.get(f"/audit/events/{own.pk}/")
        pages.get(f"/audit/events/{own.pk}/entry/")
        api.get(f"{EVENTS}?project=payments&stream={stream}&type=releases.submitted")
        api.get(f"{EVENTS}{own.pk}/")
    assert get_recorded_reads() == [
        ("Audrey Lefèvre", "pages", None, "type releases.submitted, with search terms"),
        ("Audrey Lefèvre", "pages", "payments", f"stream {stream}"),
        (
            "Audrey Lefèvre", "REST API", "payments",
            f"project payments, type releases.submitted, stream {stream}",
        ),
    ]  # fmt: skip
    [searched, *_] = attach_descriptions(Event.objects.filter(type="audit.log_read").order_by("pk"))
    assert b"Audrey payments" not in bytes(searched.entry)
    assert searched.disclosed["words"] == "Audrey payments"
    assert searched.sentence == (
        "Audrey Lefèvre read the audit log (pages): type releases.submitted, with search terms."
    )


def test_filter_text_is_not_stored_in_entry(audrey):
    audrey.get(EVENTS, {"stream": "Priya Raman", "actor": "Priya Raman", "type": "Priya Raman"})
    assert get_recorded_reads()[0][-1] == "stream (invalid value)"
    assert b"Raman" not in bytes(Event.objects.get(type="audit.log_read").entry)


def test_point_in_time_view_is_recorded_as_read(world, browse):
    assert world.request()
    path = "projects/payments/environments/staging/at/"
    at = Event.objects.latest("pk").recorded_at.strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    for _ in range(2):
        assert browse("audrey").get(f"/{path}").status_code == 200
        assert world.as_("audrey").get(f"/api/v1/{path}", {"time": at}).status_code == 200
    expected = ("payments", "project payments, environment staging")
    assert [read[2:] for read in get_recorded_reads()] == [expected, expected]


@pytest.mark.django_db(transaction=True)
def test_reading_entry_tiles_is_recorded_but_hashes_and_checkpoints_are_not(
    world, tmp_path, settings
):
    signing = SignerFixture(tmp_path)
    settings.LOG_ROOT = signing.root
    assert world.version()
    sequence()
    signing.sign()
    size = Event.objects.count()
    client = world.as_("admin")
    for path in ("checkpoint", f"tile/0/000.p/{size}"):
        assert client.get(f"/api/v1/audit/log/{path}").status_code == 200
    event = Event.objects.filter(leaf__isnull=False).first()
    assert client.get(f"{EVENTS}{event.uid}/proof").status_code == 200
    assert get_recorded_reads() == []
    assert client.get(f"/api/v1/audit/log/tile/entries/000.p/{size}").status_code == 200
    assert [read[1] for read in get_recorded_reads()] == ["published entries"]


def test_rejected_reads_are_not_recorded(world, browse):
    assert world.project
    assert browse("vera").get(PAGE).status_code == 200
    assert browse("vera").get(PAGE, {"project": "payments"}).status_code == 422
    assert world.as_("vera").get(EVENTS).status_code == 403
    assert world.as_("audrey").get(f"{EVENTS}?after=x").status_code == 400
    assert get_recorded_reads() == []


def test_reads_are_deduplicated_per_process_when_cache_is_down(audrey, without_cache):
    for _ in range(3):
        assert audrey.get(EVENTS).status_code == 200
    assert len(get_recorded_reads()) == 1
    recent_reads.clear_local_reads()  # another process
    audrey.get(EVENTS)
    assert len(get_recorded_reads()) == 2


def test_local_read_cache_is_bounded(monkeypatch):
    monkeypatch.setattr(recent_reads, "_MAX_LOCAL_ENTRIES", 3)
    for number in range(8):
        recent_reads.mark_read_recorded(f"audit:read:{number}")
    assert len(recent_reads._local_cache) <= 3


def test_read_fails_when_it_cannot_be_recorded(audrey, monkeypatch):

    def fails(*args, **options):
        raise DatabaseError("No space left on device.")

    with monkeypatch.context() as broken:
        broken.setattr(action, "record", fails)
        assert audrey.get(EVENTS).status_code >= 500
    assert get_recorded_reads() == []
    assert audrey.get(EVENTS).status_code == 200
    assert len(get_recorded_reads()) == 1


def test_repeated_poll_needs_no_extra_queries(audrey):
    counts = []
    for _ in range(3):
        with CaptureQueriesContext(connection) as queries:
            audrey.get(EVENTS)
        counts.append(len(queries))
    assert counts[1] == counts[2] == 5
    assert "audit_event" in str([q["sql"] for q in queries])
    assert counts[0] > 5  # the first request records the read


@pytest.mark.django_db(transaction=True)
def test_direct_database_reads_are_not_recorded(world):
    assert world.project
    before = Event.objects.count()
    with connected("app") as direct:
        assert direct.execute("SELECT count(*) FROM audit_event").fetchone()[0] == before
    assert Event.objects.count() == before
