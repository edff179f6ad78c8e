"""Pages for viewing, editing, publishing, comparing and activating policies."""

import json
import re

import pytest
from django.urls import reverse

from releases.forms.policies import SAMPLE_POLICY_PATH
from releases.models import Policy, PolicyActivation, PolicyVersion
from tests import factories
from tests.releases.scenario import policy_document


def text_of(response):
    return " ".join(re.sub(r"<[^>]+>", " ", response.content.decode()).split())


def save(client, document):
    raw = document if isinstance(document, str) else json.dumps(document)
    return client.post(reverse("releases:edit-policy", args=["standard"]), {"document": raw})


def test_new_policy_starts_with_valid_document(payments, browse):
    client = browse("admin")
    response = client.post(
        reverse("releases:new-policy"), {"name": "standard", "title": "Standard"}
    )
    assert response.url == reverse("releases:edit-policy", args=["standard"])
    assert "All tests passed" in client.get(response.url).content.decode()
    assert save(client, SAMPLE_POLICY_PATH.read_text("utf-8")).status_code == 302
    assert PolicyVersion.objects.get().state == "draft"


def test_adding_and_removing_gates_does_not_save_draft(policy, browse):
    client, url = browse("admin"), reverse("releases:edit-policy", args=["standard"])
    before = policy.versions.count()
    document = client.get(url).context["form"]["document"].value()
    more = client.post(url, {"document": document, "add": "coverage:coverage"})
    added = more.context["form"]["document"].value()
    (name,) = [key for key, item in more.context["asked"].items() if "line_percent" in item["rule"]]
    less = client.post(url, {"document": added, "remove": name})
    assert json.loads(less.context["form"]["document"].value()) == json.loads(document)
    assert client.post(url, {"document": document, "remove": "gates:99"}).status_code == 422
    assert policy.versions.count() == before


@pytest.mark.parametrize(
    ("fields", "status"),
    [
        ({"name": "standard", "title": "Again"}, 409),
        ({"name": "No Slug", "title": "Mine"}, 422),
        ({"name": "mine", "title": ""}, 422),
    ],
)
def test_invalid_or_duplicate_policy_name_is_rejected(policy, browse, fields, status):
    assert browse("admin").post(reverse("releases:new-policy"), fields).status_code == status


def test_validation_errors_show_json_path_and_save_nothing(policy, browse):
    invalid = policy_document(
        gates=[{"name": "x", "evidence": "junit", "expression": "evidence.tests >"}],
        approvals=[{"name": "a", "required": 1, "roles": ["wizard"]}],
    )
    before = policy.versions.count()
    response = save(browse("admin"), invalid)
    assert response.status_code == 422
    page = response.content.decode()
    assert "<code>$.gates[0].expression</code>" in page
    assert "<code>$.approvals[0].roles[0]</code>" in page
    assert "evidence.tests &gt;" in page  # the input is preserved
    assert policy.versions.count() == before


@pytest.mark.parametrize(
    ("raw", "expected"),
    [
        ("{", "line 1, column 2"),
        ('{"gates": NaN}', "NaN"),
        ('{"gates": [], "gates": []}', "twice"),
        (
            '{"The report": 1, "The report": 2}',
            "The document has the key &quot;The report&quot; twice",
        ),
        ("[]", "A policy must be a JSON object"),
        ('{"schema": "other/v9"}', "gatehouse.policy/v1"),
        ("", "required"),
        pytest.param("[" * 100_000, "nested", id="unclosed"),
        pytest.param(f'{{"gates": {"[" * 5000}{"]" * 5000}}}', "nested", id="deep"),
        ('"' + "a" * 200_001 + '"', "at most"),
    ],
)
def test_malformed_document_is_rejected_with_reason(policy, browse, raw, expected):
    response = save(browse("admin"), raw)
    assert response.status_code == 422
    assert expected in text_of(response)


def test_saving_after_publishing_creates_new_draft(policy, browse):
    client = browse("admin")
    client.post(reverse("releases:publish-policy", args=["standard", 2]))
    assert policy.versions.get(number=2).state == "published"
    save(client, policy_document())
    assert policy.versions.get(number=3).state == "draft"


def test_authorized_user_can_activate_policy(policy, payments, browse):
    production = payments.environments.get(name="production")
    response = browse("rashid").post(
        reverse("releases:activate-policy", args=["standard", 1]),
        {"environment": production.pk},
        follow=True,
    )
    assert "standard v1 is now active in Payments production" in text_of(response)
    assert PolicyActivation.objects.filter(environment=production, ended_at=None).exists()


def test_draft_cannot_be_activated(policy, payments, browse):
    response = browse("admin").post(
        reverse("releases:activate-policy", args=["standard", 2]),
        {"environment": payments.environments.get(name="production").pk},
    )
    assert response.status_code == 422
    assert "Publish it first" in text_of(response)


def test_policy_cannot_be_activated_in_hidden_environment(policy, payments, browse):
    hidden = factories.project("credit").environments.first()
    response = browse("rashid").post(
        reverse("releases:activate-policy", args=["standard", 1]), {"environment": hidden.pk}
    )
    assert response.status_code == 422
    assert not PolicyActivation.objects.filter(environment=hidden).exists()


def test_activation_form_lists_only_permitted_environments(policy, payments, browse):
    factories.member("rashid", factories.project("credit"), "viewer")
    page = browse("rashid").get(reverse("releases:policy-version", args=["standard", 1]))
    assert ">Payments, production<" in page.content.decode()
    assert "Credit" not in page.content.decode()
    assert "Activate v1" not in text_of(
        browse("vera").get(reverse("releases:policy-version", args=["standard", 1]))
    )


def test_policy_list_shows_only_visible_activations(policy, browse):
    listing = reverse("releases:policies")
    assert "1 environment" in text_of(browse("vera").get(listing))
    assert "Payments staging" in text_of(browse("vera").get("/policies/standard/"))
    assert "No environments that you can view" in text_of(browse("olga").get(listing))


def test_policy_page_describes_rules(policy, browse):
    text = text_of(browse("vera").get(reverse("releases:policy-version", args=["standard", 2])))
    assert "1 user with the role developer or release-manager." in text
    assert "evidence.coverage &gt;= 80" in text
    assert "cannot approve their own change" in text


def test_comparison_shows_summary_and_diff(policy, browse):
    url = reverse("releases:compare-policy", args=["standard"])
    client = browse("vera")
    text = text_of(client.get(url, {"old": "1", "new": "2"}))
    assert "coverage Gate Added" in text
    assert "+++ standard v2" in text
    assert "The versions are identical" in text_of(client.get(url, {"old": "1", "new": "1"}))
    for invalid in ({"old": "1"}, {"old": "1", "new": "9"}, {"old": "x", "new": "1"}):
        assert client.get(url, invalid).status_code == 404


def test_policy_list_is_paginated(payments, browse):
    admin = factories.admin()
    Policy.objects.bulk_create(
        Policy(name=f"p{number:03}", title=f"P{number}", created_by=admin) for number in range(60)
    )
    client = browse("vera")
    first = client.get(reverse("releases:policies")).content.decode()
    assert "p049" in first
    assert "p050" not in first
    second = client.get(reverse("releases:policies"), {"after": "p049"}).content.decode()
    assert "p050" in second
    assert "p049" not in second.partition("<tbody>")[2].partition("</tbody>")[0]
    previous = client.get(reverse("releases:policies"), {"before": "p050"}).content.decode()
    assert "p000" in previous


def test_policy_built_from_presets_can_be_published(payments, browse):
    client = browse("admin")
    client.post(reverse("releases:new-policy"), {"name": "standard", "title": "Standard"})
    url = reverse("releases:edit-policy", args=["standard"])
    document_json = json.dumps({**policy_document(), "gates": []})
    for preset, fields in (
        ("coverage:coverage", {"coverage:coverage:percent": "85"}),
        ("coverage:coverage-kept", {}),
        ("vulnerabilities:no-critical-flaw", {}),
    ):
        response = client.post(url, {"document": document_json, "add": preset, **fields})
        assert "Not saved yet" in text_of(response)
        document_json = response.context["form"]["document"].value()
    assert not PolicyVersion.objects.exists()
    assert save(client, document_json).status_code == 302
    gates = {item["name"]: item for item in PolicyVersion.objects.get().document["gates"]}
    assert gates["coverage"]["expression"] == "evidence.line_percent >= 85"
    assert gates["no-critical-flaw"]["excused_by"] == "vex"
    client.post(reverse("releases:publish-policy", args=["standard", 1]))
    assert PolicyVersion.objects.get().state == "published"


def test_approval_rules_are_listed_and_can_be_removed(policy, browse):
    client, url = browse("admin"), reverse("releases:edit-policy", args=["standard"])
    emergency = {"approvals": [{"name": "on-call", "roles": ["operator"], "required": 1}]}
    document = {**policy_document(), "emergency": emergency}
    page = client.post(url, {"document": json.dumps(document), "add": "sbom:known-components"})
    rules = {item.key: item for item in page.context["signers"]}
    security, on_call = rules["approvals:1"], rules["emergency:0"]
    assert (security.title, security.scope) == ("Security", "all changes")
    assert security.description == "1 user with the role security."
    assert (on_call.title, on_call.scope) == (
        "on-call",
        "emergency changes (instead of the default rules)",
    )
    assert on_call.description == "1 user with the role operator."
    for name in ("approvals:0", "emergency:0"):
        response = client.post(url, {"document": json.dumps(document), "remove": name})
        assert [item.title for item in response.context["signers"]] == [
            item.title for key, item in rules.items() if key != name
        ]


def test_invalid_preset_value_is_rejected(policy, browse):
    url = reverse("releases:edit-policy", args=["standard"])
    fields = {"document": json.dumps(policy_document()), "add": "coverage:coverage"}
    response = browse("admin").post(url, {**fields, "coverage:coverage:percent": "many"})
    assert response.status_code == 422
    assert "“many” is not a number" in text_of(response)


def test_evidence_kind_can_be_tested_before_saving(payments, browse):
    client = browse("admin")
    url = reverse("releases:new-kind")
    form = client.get(url).context["form"]
    fields = {name: form[name].value() for name in ("definition", "example")}
    preview = client.post(url, {**fields, "try": "1"})
    assert "Extracted facts" in text_of(preview)
    assert "Acme Testers" in text_of(preview)
    rejected = client.post(url, {**fields, "example": "{}"})
    assert (rejected.status_code, "The report has no value at" in text_of(rejected)) == (422, True)
    assert client.post(url, fields).status_code == 302
    listing = client.get(reverse("releases:kinds"))
    assert "Penetration test" in text_of(listing)
    assert "evidence.line_percent" in text_of(listing)
    edit_url = reverse("releases:edit-kind", args=["penetration_test"])
    assert client.get(edit_url).status_code == 200
    assert client.get(reverse("releases:edit-kind", args=["coverage"])).status_code == 404
    assert browse("tom").get(url).status_code == 403
