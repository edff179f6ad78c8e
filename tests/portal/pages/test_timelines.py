"""Everything that has a story tells it by one component, and each event says how it looks."""

from enum import EnumType

import pytest

from audit.reading.descriptions import get_event_enums, get_event_styles
from audit.recording.event_types import EventName
from catalog.templatetags.status_styles import STATUS_STYLES


def test_every_event_looks_like_a_state_that_there_is():
    assert get_event_enums()
    assert set(get_event_styles().values()) <= set(STATUS_STYLES)


def test_a_new_event_brings_its_look_along(monkeypatch):
    """Its own line is all that a timeline needs."""
    monkeypatch.setattr("audit.reading.descriptions.get_event_enums", lambda: [_events()])
    get_event_styles.cache_clear()
    try:
        assert get_event_styles() == {"garden.watered": "done", "garden.seen": "recorded"}
    finally:
        get_event_styles.cache_clear()


def _events() -> EnumType:
    return EventName(
        "GardenEvent",
        {
            "WATERED": ("garden.watered", "{object} is wet.", "done"),
            "SEEN": ("garden.seen", "Seen."),
        },
    )


@pytest.mark.parametrize(
    ("page", "said"),
    [
        ("/projects/payments/", "created the project payments"),
        ("/projects/payments/environments/staging/", "added the environment"),
    ],
)
def test_projects_and_environments_tell_their_story_to_those_who_may_read_the_log(
    world, as_, page, said
):
    auditor = as_("audrey")
    timeline = f"{page}timeline/"
    assert f'hx-get="{timeline}"' in auditor.get(page).content.decode()
    told = auditor.get(timeline).content.decode()
    assert said in told
    assert 'class="gh-timeline"' in told
    assert timeline not in as_("vera").get(page).content.decode()
    assert as_("vera").get(timeline).status_code == 403
