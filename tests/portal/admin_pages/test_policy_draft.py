"""The policy editor's preview of a draft's requirements and currently eligible approvers."""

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


def check(client, document, **fields):
    raw = document if isinstance(document, str) else json.dumps(document)
    return client.post(EDIT, {"document": raw, "check": "1", **fields})


def get_approvers(page, key):
    (rule,) = [rule for rule in page.context["signers"] if rule.key == key]
    return rule.approvers


def test_validating_document_saves_nothing(policy, browse):
    before = list(policy.versions.values_list("digest", flat=True))
    client = browse("admin")
    page = check(client, policy_document(approvals=[SECURITY]))
    assert page.status_code == 200
    assert "Applies to all changes: 1 user with the role security." in text_of(page)
    invalid = check(client, policy_document(approvals=[{**SECURITY, "roles": ["secruity"]}]))
    assert invalid.status_code == 200
    assert "did you mean security?" in text_of(invalid)
    assert "Fix these errors before saving" in text_of(check(client, "{"))
    assert list(policy.versions.values_list("digest", flat=True)) == before


def test_preview_lists_eligible_approvers_with_absent_users_last(policy, payments, browse):
    anna, now = factories.member("anna", payments, "security"), timezone.now()
    until = {"starts_at": now - timedelta(hours=1), "ends_at": now + timedelta(days=2)}
    create_absence(anna, **until, by=anna)
    page = browse("admin").get(EDIT)
    sofia, anna = get_approvers(page, "approvals:1")
    assert sofia == "Sofia Marino"
    assert anna.startswith("Anna (away until ")
    assert page.context["short"] == []
    create_absence(factories.person("sofia"), **until, by=factories.person("sofia"))
    warning = "Rule “Security” needs one approver, but no user is eligible for it."
    assert browse("admin").get(EDIT).context["short"] == [warning]


def test_preview_warns_about_too_few_approvers(policy, browse):
    page = check(browse("admin"), policy_document(approvals=[TWO_OF_SECURITY]))
    assert page.context["short"] == [
        "Rule “Security” needs 2 approvers, but only one user is eligible for it."
    ]
    assert "Not enough eligible approvers in this environment" in text_of(page)


def test_approvers_are_resolved_in_selected_environment(policy, payments, browse):
    other = factories.project("credit").environments.first()
    client = browse("admin")
    assert get_approvers(check(client, policy_document()), "approvals:1") == ["Sofia Marino"]
    assert (
        get_approvers(check(client, policy_document(), environment=other.pk), "approvals:1") == []
    )
    response = check(client, policy_document(), environment="no number")
    assert response.status_code == 200
    assert response.context["where"] is None


@pytest.mark.parametrize(
    ("document", "key", "expected"),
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
def test_removing_last_rule_restores_default_rules(policy, browse, document, key, expected):
    page = browse("admin").post(EDIT, {"document": json.dumps(document), "remove": key})
    assert json.loads(page.context["form"]["document"].value()) == expected


def test_last_rule_cannot_be_removed_when_other_settings_depend_on_it(policy, browse):
    rollback = {"approvals": [SECURITY], "after_failed_verification": True}
    page = browse("admin").post(
        reverse("releases:edit-policy", args=["standard"]),
        {"document": json.dumps({"rollback": rollback}), "remove": "rollback:0"},
    )
    assert page.status_code == 422
    assert "would allow rollbacks without approval" in text_of(page)
