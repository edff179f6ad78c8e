"""Every event type has a description that stays readable after an erasure."""

import re

import pytest

from audit.models import Disclosure, Event
from audit.reading.descriptions import (
    attach_descriptions,
    describe_event,
    get_description_templates,
    get_event_enums,
)
from audit.recording.event_types import EventName
from audit.recording.record import record
from tests.audit.conftest import SampleActor, SampleEvent, SampleSubject
from tests.support.audit_log import LOG_ORDER
from tests.support.erasure_events import record_pruned

EVENT_ENUMS = get_event_enums()
NAMES = [name for names in EVENT_ENUMS for name in names]

# Event types never change, so they keep their prefix when their package is moved or renamed.
RELEASED_PREFIXES = {
    "alerts": "signals",
    "assurance": "(audit|releases)",
    "ci_gates": "deployment_gates",
    "git_providers": "forges",
    "inventory": "model_inventory",  # the app's label
}


@pytest.mark.parametrize("names", EVENT_ENUMS, ids=lambda names: names.__name__)
def test_event_types_are_prefixed_with_their_app(names):
    assert issubclass(names, EventName)
    package = names.__module__.split(".")[-2]
    app = RELEASED_PREFIXES.get(package, package)
    assert all(re.fullmatch(rf"{app}\.[a-z]+(_[a-z]+)*", str(name)) for name in names)


def test_event_types_are_unique():
    assert len(NAMES) == len(set(map(str, NAMES))) == len(get_description_templates())


@pytest.mark.parametrize("name", NAMES, ids=str)
def test_every_event_type_has_description(name):
    words = {word: f"<{word}>" for word in name.words}
    sentence = name.sentence.format_map(words)
    assert sentence[0].isupper() or sentence[0] == "<"
    assert sentence.rstrip()[-1] in ".>:"
    assert set(re.findall(r"<(\w+)>", sentence)) == name.words
    assert get_description_templates()[str(name)] == name.sentence


def test_template_placeholders_are_extracted():
    assert SampleEvent.NAMED.words == {"actor", "person", "what", "object", "project"}


@pytest.mark.django_db
def test_recording_without_placeholder_value_warns():
    with pytest.warns(UserWarning, match=r"tests.named was recorded without \['person'\]"):
        record(SampleEvent.NAMED, subject=SampleSubject(), by=SampleActor(), what="x")
    assert Event.objects.count() == 1  # the event is still recorded


@pytest.fixture
def named_event(db, event_names):
    record(
        SampleEvent.NAMED,
        subject=SampleSubject(),
        by=SampleActor(),
        private={"person": "Tom {what} Becker"},
        what="courage",
    )
    return Event.objects.get()


def test_description_includes_disclosed_names(named_event):
    (event,) = attach_descriptions([named_event])
    assert event.sentence == (
        "Priya Raman named Tom {what} Becker for courage in thing 1 of payments."
    )
    assert event.actor_name == "Priya Raman"
    assert event.disclosed["person"] == "Tom {what} Becker"


def test_description_stays_readable_after_erasure(named_event):
    Disclosure.objects.all().delete()
    record_pruned()
    (event,) = attach_descriptions([named_event])
    assert event.sentence == "(erased) named (erased) for courage in thing 1 of payments."
    assert event.actor_name == "(erased)"


def test_unknown_event_type_falls_back_to_type_name(named_event):
    named_event.facts["type"] = "tests.unheard_of"
    assert describe_event(named_event, {}) == "tests.unheard_of (thing/1)"


@pytest.mark.django_db
def test_descriptions_take_one_query(django_assert_num_queries, event_names):
    for _ in range(20):
        record(SampleEvent.PLAIN, subject=SampleSubject(), by=SampleActor())
    events = list(Event.objects.order_by(*LOG_ORDER))
    with django_assert_num_queries(1):
        described = attach_descriptions(events)
    assert {event.sentence for event in described} == {"Priya Raman did it."}
