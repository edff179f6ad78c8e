"""Audit log pages: access, filters, streams, raw entries and verification."""

import fnmatch
import hashlib
import re

import pytest
from django.urls import reverse

from assurance.log.categories import CATEGORIES, expand_event_type
from audit.models import Disclosure, Event
from audit.reading import pagination as log
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.models import User
from deployments.findings.transitions import open_finding
from tests import factories
from tests.support.cached_fixtures import cached_fixture
from tests.support.erasure_events import record_pruned

LOG = "audit:events"


def get_descriptions(response):
    links = re.findall(r'class="gh-cell-text" title="([^"]+)"', response.content.decode())
    return [" ".join(link.split()) for link in links]


def text_of(response):
    return " ".join(re.sub(r"<[^>]+>", " ", response.content.decode()).split())


@cached_fixture
def two_projects(payments):
    return payments, factories.project("credit")


def test_auditor_sees_only_events_of_own_projects(two_projects, browse):
    text = " ".join(get_descriptions(browse("audrey").get(reverse(LOG))))
    assert "payments" in text
    assert "credit" not in text
    assert "account" not in text  # events without a project require global audit access


def test_global_auditor_sees_events_without_project(two_projects, browse):
    olga = factories.person("olga")
    set_global_permissions(olga, permissions=["view_whole_audit"], by=factories.admin())
    response = browse("olga").get(reverse(LOG))
    assert "created the project credit" in " ".join(get_descriptions(response))
    assert "created the account of Olga Petrova." in " ".join(get_descriptions(response))


def test_user_without_audit_access_sees_explanation(payments, browse):
    response = browse("vera").get(reverse(LOG))
    assert (response.status_code, get_descriptions(response)) == (200, [])
    assert "No audit log access" in text_of(response)


@pytest.mark.parametrize("route", ["event", "entry"])
def test_inaccessible_event_returns_404(two_projects, browse, route):
    foreign = Event.objects.filter(project="credit").first()
    global_event = Event.objects.filter(project=None).first()
    own = Event.objects.filter(project="payments").first()
    client = browse("audrey")
    assert client.get(reverse(f"audit:{route}", args=[foreign.pk])).status_code == 404
    assert client.get(reverse(f"audit:{route}", args=[global_event.pk])).status_code == 404
    assert client.get(reverse(f"audit:{route}", args=[own.pk])).status_code == 200


def test_filter_rejects_inaccessible_project(two_projects, browse):
    response = browse("audrey").get(reverse(LOG), {"project": "credit"})
    assert (response.status_code, get_descriptions(response)) == (422, [])


def test_events_are_sorted_newest_first_or_in_log_order(payments, browse):
    client = browse("admin")
    client.get(reverse(LOG), {"project": "payments"})  # reading the log records an event
    newest = get_descriptions(client.get(reverse(LOG), {"project": "payments"}))
    oldest = get_descriptions(client.get(reverse(LOG), {"project": "payments", "order": "log"}))
    assert newest == oldest[::-1]


@pytest.mark.parametrize(
    ("params", "expected"),
    [
        ({"type": "catalog.environment_created"}, "added the environment"),
        ({"person": "priya"}, "Priya Raman"),
        ({"text": "VERA viewer"}, "assigned Vera Novak the role viewer"),
        ({"outcome": "failure"}, "A sign-in as mallory failed."),
    ],
)
def test_filter_returns_only_matching_events(payments, browse, params, expected):
    from catalog.actions.record_sign_in import (  # noqa: PLC0415 -- needs Django
        record_failed_sign_in,
        record_sign_in,
    )

    record_sign_in(factories.person("priya"))
    record_failed_sign_in("mallory")
    descriptions = get_descriptions(browse("admin").get(reverse(LOG), params))
    assert descriptions
    assert all(expected in description for description in descriptions)


def test_row_has_the_actor_action_and_object(payments, browse):
    response = browse("admin").get(reverse(LOG), {"type": "catalog.project_created"})
    [row] = response.context["entries"]
    assert row.action.startswith("Created the project payments")
    assert (row.object_label, row.object_url) == ("payments", "/projects/payments/")
    assert "Time Actor Action Object" in text_of(response)


def test_preset_selects_a_category_and_keeps_other_filters(payments, browse):
    client = browse("admin")
    page = client.get(reverse(LOG), {"project": "payments"})
    assert "catalog.membership_given" not in page.text
    url = next(tab["url"] for tab in page.context["presets"] if tab["label"] == "Access")
    page = client.get(url)
    events = page.context["log"].events
    assert {(event.type, event.project) for event in events} == {
        ("catalog.membership_given", "payments")
    }
    assert '<option value="catalog.membership_given">' in page.text


def test_every_category_pattern_matches_an_event_type():
    for key, category in CATEGORIES.items():
        for pattern in category.patterns.split():
            assert fnmatch.filter(expand_event_type(key), pattern), (key, pattern)
    assert {"releases.approved", "releases.rejected"} <= set(expand_event_type("approvals"))


@pytest.mark.parametrize(("username", "count"), [("vera", 0), ("audrey", 5), ("admin", 6)])
def test_tabs_are_the_pages_that_the_user_can_open(payments, browse, username, count):
    client = browse(username)
    tabs = client.get(reverse(LOG)).context["navigation"].tabs
    assert [client.get(tab.url).status_code for tab in tabs] == [200] * count


def test_optional_pack_fields_are_collapsed_unless_set_or_invalid(payments, browse):
    client, url = browse("admin"), reverse("audit:packs")
    assert "<details open>" not in client.get(url, {"project": "payments"}).text
    assert "<details open>" in client.get(url, {"environment": "staging"}).text
    assert "<details open>" in client.post(url, {"samples": "many"}).text


def test_events_are_filtered_by_success_outcome(payments, browse):
    assert len(get_descriptions(browse("admin").get(reverse(LOG), {"outcome": "success"}))) > 5


def test_date_range_includes_first_and_last_day(payments, browse):
    client = browse("admin")
    today = Event.objects.first().recorded_at.date().isoformat()
    assert get_descriptions(client.get(reverse(LOG), {"since": today, "until": today}))
    assert not get_descriptions(client.get(reverse(LOG), {"until": "2020-01-01"}))
    assert not get_descriptions(client.get(reverse(LOG), {"since": "2999-01-01"}))


@pytest.mark.parametrize(
    "invalid",
    [
        {"person": "nobody"},
        {"type": "catalog.nothing"},
        {"since": "yesterday"},
        {"until": "9999-12-31"},
        {"since": "0001-01-01"},
        {"outcome": "maybe"},
        {"text": "a\x00b"},
        {"text": "?!"},
        {"seal": "broken"},
        {"stream": "x" * 201},
    ],
)
def test_invalid_filter_shows_field_error(payments, browse, invalid):
    response = browse("admin").get(reverse(LOG), invalid)
    assert (response.status_code, get_descriptions(response)) == (422, [])
    assert f'<li id="id_{next(iter(invalid))}_error">' in response.text


@pytest.mark.parametrize("invalid", ["x", "-1", str(10**30), "1.5"])
def test_invalid_cursor_shows_first_page(payments, browse, invalid):
    client = browse("admin")
    client.get(reverse(LOG))  # reading the log records an event
    first = get_descriptions(client.get(reverse(LOG)))
    assert get_descriptions(client.get(reverse(LOG), {"after": invalid})) == first


def test_pagination_lists_each_event_once_in_both_directions(payments, browse, monkeypatch):
    monkeypatch.setattr(log, "PAGE_SIZE", 7)
    client = browse("admin")
    client.get(reverse(LOG), {"project": "payments"})  # reading the log records an event
    for order in ("", "log"):
        pages, url = [], f"{reverse(LOG)}?project=payments&order={order}"
        while url:
            page = client.get(url).context
            pages.append([event.pk for event in page["log"].events])
            last, url = page, page["after_url"]
        flat = [pk for page in pages for pk in page]
        expected = Event.objects.filter(project="payments").values_list("pk", flat=True)
        assert flat == sorted(expected, reverse=not order)
        before = client.get(last["before_url"]).context
        assert [event.pk for event in before["log"].events] == pages[-2]


def test_search_results_paginate_without_gaps(payments, browse, monkeypatch):
    monkeypatch.setattr(log, "PAGE_SIZE", 2)
    client = browse("admin")
    url, event_ids = f"{reverse(LOG)}?text=assigned+the+role&order=log", []
    while url:
        page = client.get(url).context
        event_ids += [event.pk for event in page["log"].events]
        url = page["after_url"]
    assignments = Event.objects.filter(type="catalog.membership_given").order_by("pk")
    assert event_ids == list(assignments.values_list("pk", flat=True))


def test_an_event_shows_the_bytes_that_were_hashed(payments, browse):
    event = Event.objects.filter(type="catalog.membership_given").last()
    client = browse("audrey")
    page = client.get(reverse("audit:event", args=[event.pk])).content.decode()
    raw = client.get(reverse("audit:entry", args=[event.pk]))
    leaf = hashlib.sha256(b"\x00" + raw.content).hexdigest()
    assert leaf == bytes(event.leaf_hash).hex()
    assert leaf in page
    assert raw["Content-Disposition"] == f'attachment; filename="event-{event.pk}.json"'


def test_erased_name_is_shown_as_erased(payments, browse):
    event = Event.objects.filter(type="catalog.membership_given").last()
    Disclosure.objects.filter(event_id=event.pk).delete()
    record_pruned()
    text = text_of(browse("audrey").get(reverse("audit:event", args=[event.pk])))
    assert "(erased) assigned (erased) the role" in text
    assert "member erased" in text


def test_event_links_to_adjacent_events_in_its_stream(payments, browse):
    stream = payments.audit_stream
    first, second, third = Event.objects.for_stream(stream)[:3]
    page = browse("audrey").get(reverse("audit:event", args=[second.pk])).context
    assert page["previous"] == reverse("audit:event", args=[first.pk])
    assert page["next"] == reverse("audit:event", args=[third.pk])
    assert browse("audrey").get(reverse("audit:event", args=[first.pk])).context["previous"] == ""


def test_stream_page_lists_consecutive_sequence_numbers(payments, browse):
    page = browse("audrey").get(reverse("audit:stream", args=[payments.audit_stream])).context
    numbers = [row.event.stream_seq for row in page["entries"]]
    assert numbers == list(range(1, len(numbers) + 1))
    assert page["address"] == reverse("portal:project", args=["payments"])


def test_stream_filter_accepts_change_request_labels(payments, browse):
    client = browse("admin")
    for spelling in ("CR-12", "cr-12", "change-request/12"):
        response = client.get(reverse(LOG), {"stream": spelling})
        assert response.context["filter"].cleaned_data["stream"] == "change-request/12"


def test_log_page_query_count_is_bounded(payments, browse, django_assert_max_num_queries):
    client = browse("audrey")
    client.get(reverse(LOG))
    with django_assert_max_num_queries(11):
        client.get(reverse(LOG))
    with django_assert_max_num_queries(13):
        client.get(reverse(LOG), {"text": "role", "person": "admin"})


def test_log_pages_reject_post(payments, browse):
    client = browse("admin")
    pk = Event.objects.first().pk
    for name, args in [(LOG, []), ("audit:event", [pk]), ("audit:entry", [pk])]:
        assert client.post(reverse(name, args=args)).status_code == 405


def test_actor_is_linked_except_for_system_user(payments, browse):
    from catalog.actions.record_sign_in import (  # noqa: PLC0415 -- needs Django
        record_failed_sign_in,
    )

    record_failed_sign_in("mallory")
    page = browse("admin").get(reverse(LOG)).content.decode()
    admin = User.objects.get(username="admin")
    assert reverse("catalog:account", args=[admin.pseudonym]) in page
    assert "known-as/sys_" not in page


# Filters, badges and verification of a sealed log


@pytest.fixture
def signing(payments, tmp_path, settings):
    from tests.support.audit_log import SignerFixture, sequence  # noqa: PLC0415 -- needs Django

    log = SignerFixture(tmp_path)
    settings.LOG_ROOT = log.root
    sequence()
    log.sign()
    return log


@pytest.mark.django_db(transaction=True)
def test_events_are_filtered_by_their_seal(signing, browse):
    from tests.support.audit_log import connected, sequence  # noqa: PLC0415 -- needs Django

    client = browse("admin")

    def filter_by_seal(seal):
        return {
            event.pk for event in client.get(reverse(LOG), {"seal": seal}).context["log"].events
        }

    sealed = set(
        Event.objects.filter(leaf__isnull=False).order_by("-pk").values_list("pk", flat=True)[:50]
    )
    assert filter_by_seal("sealed") == sealed
    factories.project("credit")
    [new] = Event.objects.filter(leaf=None, type="catalog.project_created")
    assert new.pk in filter_by_seal("recorded")
    sequence()
    assert new.pk in filter_by_seal("recorded")  # sequenced, but not yet covered by a checkpoint
    with connected("signer") as signer:
        signer.execute("INSERT INTO audit_quorum (checkpoint_id) SELECT id FROM audit_checkpoint")
    assert filter_by_seal("witnessed") == sealed
    signing.sign()
    assert (new.pk in filter_by_seal("sealed"), filter_by_seal("recorded")) == (True, set())


@pytest.mark.django_db(transaction=True)
def test_lists_mark_only_unsealed_events(signing, browse):
    client = browse("audrey")
    event = Event.objects.filter(project="payments").first()
    for name, args in [(LOG, []), ("audit:stream", [event.stream])]:
        page = client.get(reverse(name, args=args)).text
        assert reverse("audit:event", args=[event.pk]) in page
        assert "gh-badge" not in page.partition("<tbody>")[2]
    assert "<span>Sealed</span>" in client.get(reverse("audit:event", args=[event.pk])).text
    factories.project("credit")
    assert "<span>Not sealed</span>" in browse("admin").get(reverse(LOG)).text


@pytest.mark.django_db(transaction=True)
def test_verify_now_lists_each_check(signing, browse):
    from tests.support.audit_log import sequence  # noqa: PLC0415 -- needs Django

    client = browse("audrey")
    event = Event.objects.filter(project="payments").first()
    page = text_of(client.get(reverse("audit:event", args=[event.pk]), {"verify": ""}))
    assert "This entry is unchanged since it was recorded and sealed" in page
    assert "which matches the recorded hash" in page
    assert "are stored and match their commitments" in page
    for name, args in [(LOG, []), ("audit:stream", [event.stream])]:
        sequence()
        signing.sign()  # reading the log on these pages records an event
        response = client.get(reverse(name, args=args), {"verify": "1"})
        assert "All events on this page are verified" in text_of(response)


@pytest.mark.django_db(transaction=True)
def test_downloaded_proof_verifies_offline(signing, browse):
    from audit.tlog.proofs import InclusionProof  # noqa: PLC0415 -- needs Django

    event = Event.objects.filter(project="payments").first()
    response = browse("audrey").get(reverse("audit:proof", args=[event.pk]))
    assert response["Content-Disposition"] == f'attachment; filename="{event.uid}.tlog-proof"'
    InclusionProof.parse(response.content).verify(bytes(event.entry), [signing.key.verifier])


@pytest.mark.django_db(transaction=True)
def test_unavailable_proof_shows_reason(signing, browse):
    import shutil  # noqa: PLC0415 -- only this test needs it

    client = browse("admin")
    factories.project("credit")
    new = Event.objects.latest("pk")
    response = client.get(reverse("audit:proof", args=[new.pk]))
    assert (
        response.status_code,
        "not yet covered by a signed checkpoint" in text_of(response),
    ) == (
        409,
        True,
    )
    shutil.rmtree(signing.root / "tile")
    response = client.get(reverse("audit:proof", args=[Event.objects.first().pk]))
    assert (response.status_code, "published log is unavailable" in text_of(response)) == (
        503,
        True,
    )


def test_events_are_filtered_by_environment(policy, payments, browse):
    from releases.actions.create_release import create_release  # noqa: PLC0415 -- needs Django
    from releases.actions.submit import submit  # noqa: PLC0415 -- needs Django

    admin = factories.admin()
    items = [factories.version(payments, by=admin).pk]
    release = create_release(payments, version="1", artifact_versions=items, by=admin)
    staging = payments.environments.get(name="staging")
    change_request = submit(release, staging, reason="Try it.", by=admin)
    client = browse("audrey")

    def streams(**filters):
        events = client.get(reverse(LOG), filters).context["log"].events
        return {event.stream for event in events}

    assert streams(environment="staging") == {staging.audit_stream, change_request.audit_stream}
    assert change_request.audit_stream not in streams(environment="production", project="payments")
    assert streams(environment="elsewhere") == set()
    assert streams(environment="staging", text=change_request.label) == {
        change_request.audit_stream
    }


def test_an_event_shows_before_and_after(payments, browse):
    from catalog.actions.update_project import update_project  # noqa: PLC0415 -- needs Django

    update_project(payments, name="Payments and more", by=factories.admin())
    event = Event.objects.latest("pk")
    page = browse("audrey").get(reverse("audit:event", args=[event.pk]))
    [row] = page.context["differences"]
    assert (row.name, row.change, row.old, row.new) == (
        "name", "changed", "Payments", "Payments and more",
    )  # fmt: skip
    assert "Changes" in text_of(page)


@pytest.mark.parametrize("route", ["proof", "event"])
def test_verifying_inaccessible_event_returns_404(two_projects, browse, route):
    foreign = Event.objects.filter(project="credit").first()
    response = browse("audrey").get(reverse(f"audit:{route}", args=[foreign.pk]), {"verify": ""})
    assert response.status_code == 404


def test_finding_is_not_a_failure_and_empty_filters_show_no_values(payments, browse):
    environment = payments.environments.first()
    open_finding(
        environment, "changed_by_hand", place="api", sentence="Changed.", severity="low", facts={}
    )
    response = browse("audrey").get(reverse(LOG), {"actors": "all"})
    assert "Finding Not sealed" in text_of(response)
    assert "Failure" not in response.text.partition("<tbody")[2]
    filters = response.text.partition('aria-label="Filters"')[2].partition("</form>")[0]
    assert set(re.findall(r'placeholder="(\w+)', filters)) == {"Any"}
