"""Model card pages: editing, importing, comparing, reviewing and permissions."""

from datetime import timedelta

import pytest
from django.test import Client
from django.urls import reverse
from django.utils import timezone
from playwright.sync_api import expect

from releases.models import CardRevision, ModelCard
from tests import factories
from tests.portal.pages.test_query_counts import count_page_queries
from tests.support.api_scenario import upload
from tests.support.browser import find_page_problems
from tests.support.cached_fixtures import cached_fixture

README = b"---\nlicense: mit\nlanguage: en\n---\n## Direct Use\n\nConsumer loans.\n"
SLICE = {"type": "auc", "value": "0.769", "slice": "age=18-30", "low": "0.75", "high": "0.79"}


def row_fields(field, *rows):
    """Encode table rows as form fields."""
    return {
        f"{field}-{index}-{name}": text
        for index, row in enumerate(rows)
        for name, text in row.items()
    }


CARD_DATA = {
    "intended_use": "Consumer loans\nCar loans",
    "out_of_scope": "Mortgages",
    "users": "Loan officers",
    "limitations": "Thin files",
    "task": "classification",
    "risk_tier": "high",
    **row_fields("ethics", {"name": "Age as a proxy", "mitigation": "Fairness gate"}),
    **row_fields("datasets", {"name": "loans", "description": "training", "digest": "sha256:abc"}),
    **row_fields("metrics", {"type": "auc", "value": "0.803"}, {"type": ""}, SLICE),
}


@cached_fixture
def version(world):
    return model_version(world)


def model_version(world, name="credit-model", number="8"):
    factories.member("mei", world.project, "data-scientist")
    factories.member("viktor", world.project, "validator")
    return factories.version(world.project, name, number, kind="model")


def card_url(version, name="card"):
    return reverse(f"releases:{name}", args=[version.pk])


def card_data(**changes):
    """Return form data for a complete card. Rows in `changes` replace all rows of their field."""
    replaced = {name.partition("-")[0] for name in changes if "-" in name}
    unchanged = {
        name: text for name, text in CARD_DATA.items() if name.partition("-")[0] not in replaced
    }
    return {**unchanged, "owner": factories.person("ines").pk, "expected": 0, **changes}


@pytest.fixture
def version_with_card(version, as_):
    response = as_("mei").post(card_url(version, "edit-card"), card_data())
    assert response.status_code == 302, response.content
    return version


def test_saved_card_is_shown_and_can_be_edited(version_with_card, as_):
    revision = CardRevision.objects.get()
    assert revision.is_complete
    assert revision.content["metrics"] == [{"type": "auc", "value": "0.803"}, SLICE]
    page = as_("vera").get(card_url(version_with_card)).content.decode()
    for text in ("Car loans", "Fairness gate", "0.769", "Not reviewed", "Inês Duarte"):
        assert text in page
    assert card_url(version_with_card, "edit-card") not in page
    form = as_("mei").get(card_url(version_with_card, "edit-card")).content.decode()
    assert form.count('value="0.769"') == 1
    assert 'name="metrics-2-type"' in form, "the form has one blank row"
    assert 'name="metrics-3-type"' not in form


@pytest.mark.parametrize(
    ("button", "expected_values"),
    [
        ({"add_row": "metrics"}, ["0.803", "", "0.769", ""]),
        ({"remove_row": "metrics-0"}, ["", "0.769"]),
        ({"remove_row": "metrics-2"}, ["0.803", ""]),
        ({"remove_row": "metrics-9"}, ["0.803", "", "0.769"]),
        ({"remove_row": "users-0"}, ["0.803", "", "0.769"]),
        ({"add_row": "nonsense"}, ["0.803", "", "0.769"]),
    ],
)
def test_adding_or_removing_a_row_keeps_input_without_saving(version, as_, button, expected_values):
    posted = card_data(users="Robots", approach="supervised", note="why", **button)
    response = as_("mei").post(card_url(version, "edit-card"), posted)
    assert response.status_code == 200
    form = response.context["form"]
    assert [row.get("value", "") for row in form["metrics"].value()] == expected_values
    assert not form.is_bound
    page = response.content.decode()
    assert "Robots" in page
    assert 'value="supervised" selected' in page
    assert page.count("autofocus") == (
        "add_row" in button and expected_values[-1] == "" and len(expected_values) == 4
    )
    assert not ModelCard.objects.exists()


def test_card_with_the_maximum_number_of_rows_can_be_saved(version, as_):
    rows = [{**SLICE, "slice": f"group={number}"} for number in range(300)]
    data = [{"name": f"set {number}", "description": "x", "link": ""} for number in range(300)]
    posted = card_data(**row_fields("metrics", *rows), **row_fields("datasets", *data))
    assert as_("mei").post(card_url(version, "edit-card"), posted).status_code == 302
    assert len(CardRevision.objects.get().content["metrics"]) == 300
    page = as_("mei").get(card_url(version, "edit-card")).content.decode()
    assert 'value="group=299"' in page
    assert "Add row to Performance" not in page


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        (row_fields("metrics", {}, {"type": "auc"}, {"value": ""}), "Row 1: auc has no value."),
        (row_fields("metrics", {"type": ""}, {"type": "f1"}), "Row 2: f1 has no value."),
        (row_fields("datasets", {"link": "s3://x"}), "Row 1: Name is missing."),
        (row_fields("references", {"url": "ftp://x"}), "is not a valid URL"),
        (row_fields("references", {"url": "https://x", "type": "y"}), "'y' is not a valid type"),
        ({"users": "x" * 2001}, "Item 1: the value has 2001 characters, but the limit is 2000"),
        ({"risk_tier": "huge"}, "not one of the available choices"),
        ({"owner": 999_999}, "not one of the available choices"),
        ({"note": "x" * 501}, "at most 500 characters"),
        ({"approach": "magic"}, "not one of the available choices"),
    ],
)
def test_invalid_input_shows_a_field_error_and_is_not_saved(version, as_, changes, message):
    response = as_("mei").post(card_url(version, "edit-card"), card_data(**changes))
    assert response.status_code == 422
    assert message in response.content.decode().replace("&#x27;", "'")
    assert "Loan officers" in response.content.decode() or "users" in changes
    assert not ModelCard.objects.exists()


def test_concurrent_edit_is_not_overwritten(version_with_card, as_):
    response = as_("viktor").post(
        card_url(version_with_card, "edit-card"), card_data(users="Robots")
    )
    assert response.status_code == 409
    page = response.content.decode()
    assert "Revision 1 was saved while you were editing" in page
    assert "Robots" in page
    assert 'name="expected" value="1"' in page
    assert ModelCard.objects.get().revision == 1


def test_conflicting_edit_can_be_saved_after_reviewing_the_changes(version_with_card, as_):
    as_("mei").post(card_url(version_with_card, "edit-card"), card_data(expected=1, users="Clerks"))
    response = as_("viktor").post(
        card_url(version_with_card, "edit-card"), card_data(expected=1, users="Robots")
    )
    assert response.status_code == 409
    changed = f"{card_url(version_with_card, 'compare-card')}?old=1&amp;new=2"
    assert changed in response.content.decode()
    again = as_("viktor").post(
        card_url(version_with_card, "edit-card"), card_data(expected=2, users="Robots")
    )
    assert again.status_code == 302
    assert CardRevision.objects.first().content["users"] == ["Robots"]


@pytest.mark.parametrize("name", ["edit-card", "import-card", "review-card"])
def test_user_without_permission_is_denied_with_a_reason(name, version_with_card, as_):
    response = as_("tom").post(card_url(version_with_card, name), {**card_data(), "revision": 1})
    assert response.status_code == 403
    assert "model cards in the project" in response.content.decode()
    factories.person("olga")
    assert as_("olga").post(card_url(version_with_card, name), card_data()).status_code == 404
    assert CardRevision.objects.count() == 1


def test_author_cannot_review_their_own_card(version_with_card, as_):
    assert (
        "another user must review it"
        in as_("mei").get(card_url(version_with_card)).content.decode()
    )
    response = as_("mei").post(card_url(version_with_card, "review-card"), {"revision": 1})
    assert response.status_code == 403
    assert "You cannot review your own card or model" in response.content.decode()


def test_review_by_another_user_sets_the_next_review_date(version_with_card, as_):
    assert "Approve revision" in as_("viktor").get(card_url(version_with_card)).content.decode()
    later = (timezone.now() + timedelta(days=500)).date().isoformat()
    invalid = as_("viktor").post(
        card_url(version_with_card, "review-card"), {"revision": 1, "next_review_at": later}
    )
    assert invalid.status_code == 422
    assert "Enter a reason for a later date" in invalid.content.decode()
    response = as_("viktor").post(
        card_url(version_with_card, "review-card"), {"revision": 1}, follow=True
    )
    assert "The next review is due on" in response.content.decode()
    assert ModelCard.objects.get().is_reviewed


def test_requested_changes_are_shown_until_a_new_revision_is_saved(version_with_card, as_):
    as_("viktor").post(card_url(version_with_card, "review-card"), {"revision": 1})
    invalid = as_("viktor").post(
        card_url(version_with_card, "review-card"), {"revision": 1, "send_back": "on"}
    )
    assert invalid.status_code == 422
    assert "Describe the changes you are requesting." in invalid.content.decode()
    change_request = {
        "revision": 1,
        "send_back": "on",
        "comment": "Say what happens to the self-employed.",
    }
    response = (
        as_("viktor")
        .post(card_url(version_with_card, "review-card"), change_request, follow=True)
        .content.decode()
    )
    assert "requested changes to revision 1" in response
    assert "Say what happens to the self-employed." in response
    card = ModelCard.objects.get()
    assert (card.is_sent_back, card.is_reviewed) == (True, False)

    assert "waiting for requested changes" in as_("ines").get("/").content.decode()
    list_url = f"{reverse('releases:cards')}?state=sent-back&who=me"
    assert "credit-model 8" in as_("ines").get(list_url).content.decode()

    revised = card_data(expected=1, limitations="The self-employed are scored by hand")
    assert as_("mei").post(card_url(version_with_card, "edit-card"), revised).status_code == 302
    assert not ModelCard.objects.get().is_sent_back
    assert "waiting for requested changes" not in as_("ines").get("/").content.decode()
    as_("viktor").post(card_url(version_with_card, "review-card"), {"revision": 2})
    assert ModelCard.objects.get().is_reviewed


def test_import_lists_imported_and_skipped_fields(version, as_):
    response = as_("mei").post(
        card_url(version, "import-card"), {"file": upload(README, "README.md")}, follow=True
    )
    page = response.content.decode()
    assert "2 fields imported, 1 item skipped" in page
    assert "<code>language</code>" in page
    assert "Download original document" in page


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", "empty"),
        (b"hello", "The file is not a model card."),
        (b"---\na: &a [x]\nb: *a\n---\n", "uses YAML anchors or aliases (line 2)"),
        (b'{"bomFormat": "CycloneDX", "specVersion": "1.7"}', "no component of type"),
    ],
)
def test_import_rejects_a_file_that_is_not_a_model_card(version, as_, content, message):
    response = as_("mei").post(card_url(version, "import-card"), {"file": upload(content, "x")})
    assert response.status_code == 422
    assert message in response.content.decode()


def test_comparison_shows_only_changed_fields(version_with_card, as_):
    as_("mei").post(
        card_url(version_with_card, "edit-card"),
        card_data(expected=1, users="Robots", risk_tier="low"),
    )
    page = (
        as_("vera")
        .get(f"{card_url(version_with_card, 'compare-card')}?old=1&new=2")
        .content.decode()
    )
    for text in ("Robots", "Loan officers", "Risk tier", "Low"):
        assert text in page
    assert "Thin files" not in page
    for query in ("?new=9", "?old=7&new=2"):
        assert (
            as_("vera").get(card_url(version_with_card, "compare-card") + query).status_code == 404
        )
    assert (
        "Outdated revision"
        in as_("vera").get(f"{card_url(version_with_card)}?revision=1").content.decode()
    )
    assert as_("vera").get(f"{card_url(version_with_card)}?revision=99").status_code == 404


def test_new_card_is_prefilled_from_the_previous_version(world, version_with_card, as_):
    newer = factories.version(world.project, "credit-model", "9", kind="model")
    form = as_("mei").get(card_url(newer, "edit-card")).content.decode()
    assert "Prefilled with the text of the card for credit-model 8" in form
    assert "Car loans" in form
    assert "0.769" not in form
    as_("mei").post(card_url(newer, "edit-card"), card_data())
    assert CardRevision.objects.get(card__artifact_version=newer).source == "copied"


def test_version_without_a_card_is_listed_with_a_create_link(world, version_with_card, as_):
    older = factories.version(world.project, "fraud-model", "1", kind="model")
    newer = factories.version(world.project, "fraud-model", "2", kind="model")
    cards = reverse("releases:cards")
    for url in (cards, f"{cards}?state=none"):
        text = as_("mei").get(url).content.decode()
        assert "<span>No model card</span>" in text
        assert f'href="{card_url(newer, "edit-card")}"' in text
        assert card_url(older) not in text
        assert (card_url(version_with_card) in text) == (url == cards)
    text = as_("vera").get(cards).content.decode()
    assert card_url(newer) in text
    assert card_url(newer, "edit-card") not in text
    assert card_url(newer) not in as_("vera").get(f"{cards}?state=incomplete").content.decode()


def test_card_is_shown_on_the_version_page_and_can_be_downloaded(version_with_card, as_):
    page = (
        as_("vera")
        .get(reverse("releases:artifact-version", args=[version_with_card.pk]))
        .content.decode()
    )
    assert "View model card" in page
    export = as_("vera").get(card_url(version_with_card, "card-cdx"))
    assert export.json()["specVersion"] == "1.7"
    assert (
        as_("vera")
        .get(card_url(version_with_card, "card-md"))["Content-Type"]
        .startswith("text/markdown")
    )


def test_version_label_cannot_inject_response_headers(world, version_with_card, as_):
    label = '9"; filename="x.html\r\nSet-Cookie: a=b'
    version = factories.version(world.project, "credit-model", label, kind="model")
    as_("mei").post(card_url(version, "edit-card"), card_data())
    response = as_("vera").get(card_url(version, "card-md"))
    assert response["Content-Disposition"].startswith(
        "attachment; filename*=utf-8''credit-model-9%22"
    )
    assert "Set-Cookie" not in response.headers


def test_only_models_have_cards(world, as_):
    image = world.version()
    assert as_("tom").get(card_url(image)).status_code == 404


def test_overdue_cards_appear_in_the_owners_inbox_and_the_list(version_with_card, as_):
    assert "overdue for review" not in as_("ines").get("/").content.decode()
    ModelCard.objects.update(next_review_at=timezone.now())
    page = as_("ines").get("/").content.decode()
    assert "1 model card that you own is overdue for review." in page
    assert "overdue for review" not in as_("tom").get("/").content.decode()
    cards = reverse("releases:cards")
    mine = f"{cards}?state=overdue&who=me"
    assert "credit-model 8" in as_("ines").get(mine).content.decode()
    assert "No matching model cards" in as_("tom").get(mine).content.decode()
    factories.person("olga")
    assert "credit-model" not in as_("olga").get(cards).content.decode()


def test_card_list_is_paginated_with_a_constant_query_count(world, as_, monkeypatch):
    from releases.actions.save_card import save_model_card  # noqa: PLC0415 -- only here

    monkeypatch.setattr("releases.views.card_list.PAGE_SIZE", 4)
    cards, owner = reverse("releases:cards"), factories.person("ines")

    def grow(numbers):
        for number in numbers:
            version = factories.version(world.project, f"model-{number}", kind="model")
            save_model_card(version, {"task": "x"}, owner=owner, by=factories.admin())

    client = as_("tom")
    grow(range(2))
    few = count_page_queries(client, cards)
    grow(range(2, 9))
    assert count_page_queries(client, cards) == few <= 8
    text = client.get(f"{cards}?project={world.project.slug}&page=2").content.decode()
    assert "page=3" in text
    assert "project=payments" in text


def test_card_page_query_count_is_constant(version_with_card, as_):
    client = as_("mei")
    few = count_page_queries(client, card_url(version_with_card))
    for number in range(1, 5):
        client.post(
            card_url(version_with_card, "edit-card"),
            card_data(expected=number, users=f"People {number}"),
        )
    assert count_page_queries(client, card_url(version_with_card)) == few <= 12


@pytest.mark.browser
def test_rows_can_be_added_and_removed_without_a_reload(shared_world, page, live_server):
    version = model_version(shared_world)
    client = Client()
    client.force_login(factories.person("mei"))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    page.goto(card_url(version, "edit-card"))
    metrics = page.locator("#id_metrics")
    page.get_by_label("Users").fill("Loan officers")
    metrics.get_by_label("Metric").fill("auc")
    metrics.get_by_label("Value").fill("0.8")
    metrics.get_by_role("button", name="Add row to Performance").click()
    second = metrics.get_by_role("group", name="Performance, row 2")
    expect(second.get_by_label("Metric")).to_be_focused()
    expect(page.get_by_label("Users")).to_have_value("Loan officers")
    second.get_by_label("Metric").fill("f1")
    second.get_by_label("Value").fill("0.7")
    metrics.get_by_role("button", name="Remove row 1 of Performance").click()
    expect(metrics.get_by_label("Metric")).to_have_count(1)
    expect(metrics.get_by_label("Metric")).to_have_value("f1")
    metrics.get_by_label("Value").press("Enter")
    expect(page.get_by_role("heading", level=1)).to_contain_text("credit-model 8")
    assert CardRevision.objects.get().content == {
        "users": ["Loan officers"], "metrics": [{"type": "f1", "value": "0.7"}],
    }  # fmt: skip


@pytest.mark.browser
@pytest.mark.drill
def test_model_card_pages_are_accessible(shared_world, page, live_server):
    version = model_version(shared_world)
    client = Client()
    client.force_login(factories.person("mei"))
    client.post(card_url(version, "edit-card"), card_data(expected=0))
    client.post(card_url(version, "edit-card"), card_data(expected=1, users="Robots"))
    client.post(card_url(version, "import-card"), {"file": upload(README, "README.md")})
    client.force_login(factories.person("viktor"))
    cookie = client.cookies["sessionid"].value
    page.context.add_cookies([{"name": "sessionid", "value": cookie, "url": live_server.url}])
    urls = [
        card_url(version),
        card_url(version, "edit-card"),
        card_url(version, "import-card"),
        f"{card_url(version, 'compare-card')}?old=1&new=2",
        reverse("releases:cards"),
        reverse("releases:artifact-version", args=[version.pk]),
    ]
    assert find_page_problems(page, urls) == []
