"""People talk about a change where it is decided; what they say signs nothing."""

import pytest

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from catalog.models import Role
from releases.actions.comment import add_comment
from releases.actions.withdraw import withdraw
from releases.erasure import erase


@pytest.fixture
def request_(scene):
    scene.in_force()
    return scene.request(by=scene.priya)


def said(request, text="Why now?", **more):
    return add_comment(request.number, text=text, **more)


def test_a_comment_stands_in_the_log_and_changes_no_signature(scene, request_):
    before = request_.statement.digest
    said(request_, "The cache is warm.", by=scene.dana)
    said(request_, by=scene.sofia, kind="question", person=scene.tom)
    security = Role.objects.get(slug="security")
    said(request_, by=scene.tom, kind="question", role=security)
    said(request_, "Name the owner.", by=scene.sofia, kind="changes_asked")
    request_.refresh_from_db()
    assert request_.statement.digest == before
    kinds = ("releases.commented", "releases.asked", "releases.changes_asked")
    events = Event.objects.filter(type__in=kinds).order_by("pk")
    assert [event.sentence for event in attach_descriptions(events)] == [
        f"Dana said on {request_}: The cache is warm.",
        f"Sofia asked Tom about {request_}: Why now?",
        f"Tom asked everybody with the role Security about {request_}: Why now?",
        f"Sofia asked for changes to {request_}: Name the owner.",
    ]
    assert not any(b"Why now?" in bytes(event.entry) for event in events)


def test_a_question_is_settled_by_whom_it_is_for_or_who_asked(scene, request_):
    asked = said(request_, by=scene.sofia, kind="question", person=scene.tom)
    by_role = said(request_, by=scene.tom, kind="question", role=Role.objects.get(slug="security"))
    said(request_, "I think so.", by=scene.dana, answers=asked.pk)
    asked.refresh_from_db()
    assert asked.waits
    said(request_, "Yes.", by=scene.tom, answers=asked.pk)
    said(request_, "Yes.", by=scene.sofia, answers=by_role.pk)
    for each in (asked, by_role):
        each.refresh_from_db()
        assert not each.waits


def test_changes_that_were_asked_for_are_settled_by_who_asked(scene, request_):
    wanted = said(request_, by=scene.sofia, kind="changes_asked")
    said(request_, "Done.", by=scene.priya, answers=wanted.pk)
    wanted.refresh_from_db()
    assert wanted.waits
    said(request_, "Thank you.", by=scene.sofia, answers=wanted.pk)
    wanted.refresh_from_db()
    assert not wanted.waits


def test_who_may_not_sign_asks_for_no_changes_and_who_sees_nothing_says_nothing(scene, request_):
    olga = scene.person("olga")
    with pytest.raises(NotPermitted):
        said(request_, by=olga)
    with pytest.raises(NotPermitted):
        said(request_, by=scene.ci, kind="changes_asked")
    withdraw(request_.number, by=scene.priya)
    with pytest.raises(InvalidState):
        said(request_, by=scene.sofia, kind="changes_asked")


@pytest.mark.parametrize(
    ("wrong", "field"),
    [
        ({"text": " "}, "text"),
        ({"text": "x" * 4001}, "text"),
        ({"text": "a\x00b"}, "text"),
        ({"kind": "order"}, "kind"),
        ({"kind": "question"}, "person"),
        ({"kind": "question", "person": "olga"}, "person"),
        ({"person": "tom"}, "kind"),
        ({"answers": 7777}, "answers"),
    ],
)
def test_what_does_not_fit_is_refused(scene, request_, wrong, field):
    scene.person("olga")
    if "person" in wrong:
        wrong = {**wrong, "person": getattr(scene, wrong["person"])}
    with pytest.raises(InvalidInput) as refused:
        said(request_, **{"by": scene.sofia, **wrong})
    assert list(refused.value.fields) == [field]


def test_what_somebody_said_goes_with_their_data(scene, request_):
    made = said(request_, by=scene.sofia)
    erase(scene.sofia)
    made.refresh_from_db()
    assert made.text == "(erased)"
