"""A policy that is being written says what it asks for and who could sign it today."""

import json
from datetime import timedelta

import pytest
from django.urls import reverse
from django.utils import timezone

from catalog.actions.create_absence import create_absence
from tests import factories
from tests.portal.admin_pages.test_policy_pages import text_of
from tests.releases.scenario import SECURITY, policy_document

EDIT = "/policies/standard/edit/"
TWO_OF_SECURITY = {**SECURITY, "required": 2}


def check(client, document, **chosen):
    raw = document if isinstance(document, str) else json.dumps(document)
    return client.post(EDIT, {"document": raw, "check": "1", **chosen})


def people_of(page, key):
    (rule,) = [each for each in page.context["signers"] if each.key == key]
    return rule.people


def test_a_document_is_checked_as_it_is_typed_and_nothing_is_saved(policy, browse):
    before = list(policy.versions.values_list("digest", flat=True))
    client = browse("admin")
    page = check(client, policy_document(approvals=[SECURITY]))
    assert page.status_code == 200
    assert "Signs every change: 1 person with the role security." in text_of(page)
    wrong = check(client, policy_document(approvals=[{**SECURITY, "roles": ["secruity"]}]))
    assert wrong.status_code == 200
    assert "did you mean security?" in text_of(wrong)
    assert "This cannot be saved yet" in text_of(check(client, "{"))
    assert list(policy.versions.values_list("digest", flat=True)) == before


def test_who_could_sign_today_is_named_and_who_is_away_comes_last(policy, payments, browse):
    anna, now = factories.member("anna", payments, "security"), timezone.now()
    until = {"starts_at": now - timedelta(hours=1), "ends_at": now + timedelta(days=2)}
    create_absence(anna, **until, by=anna)
    page = browse("admin").get(EDIT)
    sofia, anna = people_of(page, "approvals:1")
    assert sofia == "Sofia Marino"
    assert anna.startswith("Anna (away until ")
    assert page.context["short"] == []
    create_absence(factories.person("sofia"), **until, by=factories.person("sofia"))
    nobody = "Rule security needs one person, but nobody may sign it."
    assert browse("admin").get(EDIT).context["short"] == [nobody]


def test_too_few_people_for_the_rules_are_said_while_they_are_written(policy, browse):
    page = check(browse("admin"), policy_document(approvals=[TWO_OF_SECURITY]))
    assert page.context["short"] == [
        "Rule security needs 2 people, but only one person may sign it."
    ]
    assert "Today nobody could meet this there" in text_of(page)


def test_people_are_looked_for_in_the_environment_that_is_chosen(policy, payments, browse):
    other = factories.project("credit").environments.first()
    client = browse("admin")
    assert people_of(check(client, policy_document()), "approvals:1") == ["Sofia Marino"]
    assert people_of(check(client, policy_document(), environment=other.pk), "approvals:1") == []
    nowhere = check(client, policy_document(), environment="no number")
    assert nowhere.status_code == 200
    assert nowhere.context["where"] is None


@pytest.mark.parametrize(
    ("document", "asked", "left"),
    [
        ({"approvals": [SECURITY]}, "approvals:0", {"approvals": []}),
        ({"emergency": {"approvals": [SECURITY]}}, "emergency:0", {"emergency": {}}),
        ({"rollback": {"approvals": [SECURITY]}}, "rollback:0", {}),
        (
            {"rollback": {"approvals": [SECURITY, TWO_OF_SECURITY]}},
            "rollback:1",
            {"rollback": {"approvals": [SECURITY]}},
        ),
    ],
)
def test_taking_out_the_last_rule_of_a_kind_never_means_that_nobody_is_asked(
    policy, browse, document, asked, left
):
    page = browse("admin").post(EDIT, {"document": json.dumps(document), "remove": asked})
    assert json.loads(page.context["form"]["document"].value()) == left


def test_a_rule_that_others_hang_on_is_taken_out_by_hand_only(policy, browse):
    back = {"approvals": [SECURITY], "after_failed_verification": True}
    page = browse("admin").post(
        reverse("releases:edit-policy", args=["standard"]),
        {"document": json.dumps({"rollback": back}), "remove": "rollback:0"},
    )
    assert page.status_code == 422
    assert "Then nobody would be asked." in text_of(page)
