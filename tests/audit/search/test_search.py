"""Full-text search finds events whether or not they are indexed yet."""

import pytest
from django.db import transaction

from assurance.log import search as module
from assurance.log import search_pagination
from assurance.log.filtering import find_events
from assurance.log.search_pagination import paginate_matches
from audit.models import Event
from audit.reading import pagination
from audit.reading.pagination import get_event_page
from audit.recording.record import record
from audit.search.indexing import index_next_batch
from audit.search.models import Words, WordsCursor
from catalog.access.audit_log_readers import AuditScope
from tests import factories
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject
from tests.support.audit_log import connected, rows, sequence
from tests.support.trigger_bypass import disable_triggers

EVERYTHING = AuditScope(is_global=True, projects=())

pytestmark = pytest.mark.django_db(transaction=True)


def search(text, scope=EVERYTHING, **filters):
    result = find_events(scope, {"text": text, **filters})
    return [event.stream for event in get_event_page(result.parts, oldest_first=True).events]


def record_event(number=1, project="payments", by=None, **data):
    with transaction.atomic():
        return record(
            SampleEvent.PLAIN,
            subject=SampleSubject(number, project),
            by=by or SampleActor(),
            **data,
        )


@pytest.fixture(params=["indexed", "not yet indexed", "not yet sealed"])
def three_events(request, event_names):
    """Three events, at each stage of sealing and indexing."""
    record_event(1, label="payments-api 3.1.0", digest=f"sha256:{'ab' * 32}")
    record_event(2, project="credit", count=4711, nested={"list": ["deep", {"er": "Deepest"}]})
    record_event(3, what="Café naïve")
    if request.param != "not yet sealed":
        sequence()
    if request.param == "indexed":
        assert index_next_batch() == 3


@pytest.mark.parametrize(
    ("typed", "numbers"),
    [
        ("3.1.0", [1]),
        ("payments-a", [1]),
        ("api", [1]),
        ("sha256:abab", [1]),
        ("ab" * 32, [1]),
        ("4711", [2]),
        ("deepest", [2]),
        ("credit", [2]),
        ("thing/2", [2]),
        ("naïve", [3]),
        ("did it", [1, 2, 3]),
        ("did -credit", [1, 3]),
        ("did nothing", []),
        ("usr_5ab1e", [1, 2, 3]),
        ("tests.plain", [1, 2, 3]),
    ],
    ids=str,
)
def test_event_is_found_by_entry_content(three_events, typed, numbers):
    assert search(typed) == [f"thing/{number}" for number in numbers]


def test_search_is_limited_to_audit_scope(three_events):
    assert search("did", AuditScope(is_global=False, projects=("credit",))) == ["thing/2"]
    assert search("did", AuditScope(is_global=False, projects=())) == []


def test_event_is_found_by_uid_and_leaf_hash(three_events):
    event = Event.objects.get(stream="thing/2")
    assert search(str(event.uid)) == ["thing/2"]
    assert search(bytes(event.leaf_hash).hex()[:20]) == ["thing/2"]


def test_user_name_finds_events_by_and_about_user(event_names):
    dana = factories.person("dana")
    record_event(1, by=dana)
    record_event(2, account=dana.pseudonym)
    record_event(3)
    for typed in ("dana", dana.full_name, dana.full_name.split()[-1][:4], f"{dana.full_name} did"):
        assert [s for s in search(typed) if s.startswith("thing")] == ["thing/1", "thing/2"]


def test_names_and_free_text_are_not_indexed(event_names):
    with transaction.atomic():
        record(
            SampleEvent.NAMED,
            subject=SampleSubject(),
            by=SampleActor(),
            private={"person": "Secretius", "what": "confidential"},
        )
    sequence()
    index_next_batch()
    [words] = Words.objects.values_list("words", flat=True)
    assert "secret" not in words
    assert "confidential" not in words
    assert "priya" not in words
    assert search("confidential") == []


def test_indexing_resumes_in_batches(event_names):
    for number in range(7):
        record_event(number)
    sequence()
    assert [index_next_batch(3) for _ in range(4)] == [3, 3, 1, 0]
    assert Words.objects.count() == 7


def test_indexing_restarts_for_new_log_without_duplicates(event_names):
    record_event(1)
    sequence()
    index_next_batch()
    WordsCursor.objects.update(origin="another log")
    assert search("did") == ["thing/1"]
    assert index_next_batch() == 1
    assert Words.objects.count() == 1


def test_leaf_without_event_does_not_block_indexing(event_names):
    for number in range(3):
        record_event(number)
    sequence()
    with connected("postgres") as superuser, disable_triggers(superuser, "audit_leaf"):
        superuser.execute("UPDATE audit_leaf SET event_id = 4711 WHERE idx = 1")
    assert index_next_batch() == 3
    assert Words.objects.count() == 2
    record_event(4)
    sequence()
    assert index_next_batch() == 1
    assert search("thing/4") == ["thing/4"]


def test_indexing_is_skipped_while_cursor_is_locked(event_names):
    record_event(1)
    sequence()
    with connected("app") as other, other.transaction():
        other.execute("SELECT FROM audit_wordscursor FOR UPDATE")
        assert index_next_batch() == 0


def test_search_reports_skipped_unindexed_events(event_names, monkeypatch):
    for number in range(4):
        record_event(number)
    monkeypatch.setattr(module, "MAX_UNINDEXED_EVENTS", 3)
    result = find_events(EVERYTHING, {"text": "did"})
    assert result.overlooked
    assert len(get_event_page(result.parts).events) == 3


def test_rare_word_query_uses_index(event_names):
    with connected("postgres") as superuser, disable_triggers(superuser, "audit_words"):
        superuser.execute(
            "INSERT INTO audit_words SELECT n, array_to_tsvector(ARRAY['common', 'w' || n])"
            " FROM generate_series(1000, 30000) n"
        )
    rows("ANALYZE audit_words")
    plan = rows("EXPLAIN SELECT event_id FROM audit_words WHERE words @@ '''w29999'':*'::tsquery")
    assert "audit_by_words" in str(plan)


@pytest.mark.parametrize("window", [1, 4, 1000])
@pytest.mark.parametrize("oldest_first", [True, False])
def test_search_pages_do_not_depend_on_scan_window(event_names, monkeypatch, window, oldest_first):
    for number in range(9):
        record_event(number)
    sequence()
    index_next_batch()
    monkeypatch.setattr(pagination, "PAGE_SIZE", 2)
    monkeypatch.setattr(search_pagination, "SCAN_WINDOW", window)
    result = find_events(EVERYTHING, {"text": "did -thing/4"})
    order = {"oldest_first": oldest_first}
    after, page_count = None, 0
    while (page := get_event_page(result.parts, after=after, **order)).after:
        assert paginate_matches(result, after=after, **order) == page
        after, page_count = page.after, page_count + 1
        back = paginate_matches(result, before=after, **order)
        assert back == get_event_page(result.parts, before=after, **order)
    assert page_count == 3
