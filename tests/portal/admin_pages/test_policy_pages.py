"""Policies on pages: read, written, published, compared, put in force."""

import json
import re

import pytest
from django.urls import reverse

from releases.forms.policies import SAMPLE_POLICY_PATH
from releases.models import Policy, PolicyActivation, PolicyVersion
from tests import factories
from tests.releases.scenario import policy_document


def text_of(answer):
    return " ".join(re.sub(r"<[^>]+>", " ", answer.content.decode()).split())


def save(client, document):
    raw = document if isinstance(document, str) else json.dumps(document)
    return client.post(reverse("releases:edit-policy", args=["standard"]), {"document": raw})


def test_a_policy_begins_with_a_document_that_can_be_saved(payments, browse):
    client = browse("admin")
    answer = client.post(reverse("releases:new-policy"), {"name": "standard", "title": "Standard"})
    assert answer.url == reverse("releases:edit-policy", args=["standard"])
    assert "All tests passed" in client.get(answer.url).content.decode()
    assert save(client, SAMPLE_POLICY_PATH.read_text("utf-8")).status_code == 302
    assert PolicyVersion.objects.get().state == "draft"


def test_gates_are_added_and_taken_out_by_clicking_and_nothing_is_saved_by_that(policy, browse):
    client, address = browse("admin"), reverse("releases:edit-policy", args=["standard"])
    before = policy.versions.count()
    document = client.get(address).context["form"]["document"].value()
    more = client.post(address, {"document": document, "add": "coverage:coverage"})
    added = more.context["form"]["document"].value()
    (name,) = [key for key, each in more.context["asked"].items() if "line_percent" in each["rule"]]
    less = client.post(address, {"document": added, "remove": name})
    assert json.loads(less.context["form"]["document"].value()) == json.loads(document)
    assert client.post(address, {"document": document, "remove": "gates:99"}).status_code == 422
    assert policy.versions.count() == before


@pytest.mark.parametrize(
    ("fields", "status"),
    [
        ({"name": "standard", "title": "Again"}, 409),
        ({"name": "No Slug", "title": "Mine"}, 422),
        ({"name": "mine", "title": ""}, 422),
    ],
)
def test_a_name_that_a_policy_cannot_have_is_refused(policy, browse, fields, status):
    assert browse("admin").post(reverse("releases:new-policy"), fields).status_code == status


def test_problems_are_shown_with_their_place_and_nothing_is_saved(policy, browse):
    wrong = policy_document(
        gates=[{"name": "x", "evidence": "junit", "expression": "evidence.tests >"}],
        approvals=[{"name": "a", "required": 1, "roles": ["wizard"]}],
    )
    before = policy.versions.count()
    answer = save(browse("admin"), wrong)
    assert answer.status_code == 422
    shown = answer.content.decode()
    assert "<code>$.gates[0].expression</code>" in shown
    assert "<code>$.approvals[0].roles[0]</code>" in shown
    assert "evidence.tests &gt;" in shown  # what was typed is still there
    assert policy.versions.count() == before


@pytest.mark.parametrize(
    ("raw", "said"),
    [
        ("{", "line 1, column 2"),
        ('{"gates": NaN}', "NaN"),
        ('{"gates": [], "gates": []}', "twice"),
        ("[]", "A policy is a JSON object"),
        ('{"schema": "other/v9"}', "gatehouse.policy/v1"),
        ("", "required"),
        ("[" * 5000, "nested"),
        ('"' + "a" * 200_001 + '"', "at most"),
    ],
)
def test_what_is_no_document_is_said_where(policy, browse, raw, said):
    answer = save(browse("admin"), raw)
    assert answer.status_code == 422
    assert said in text_of(answer)


def test_a_draft_is_published_and_then_a_new_one_is_written(policy, browse):
    client = browse("admin")
    client.post(reverse("releases:publish-policy", args=["standard", 2]))
    assert policy.versions.get(number=2).state == "published"
    save(client, policy_document())
    assert policy.versions.get(number=3).state == "draft"


def test_a_policy_is_put_in_force_by_whoever_chooses_it_there(policy, payments, browse):
    production = payments.environments.get(name="production")
    answer = browse("rashid").post(
        reverse("releases:activate-policy", args=["standard", 1]),
        {"environment": production.pk},
        follow=True,
    )
    assert "standard v1 is in force in Payments production" in text_of(answer)
    assert PolicyActivation.objects.filter(environment=production, ended_at=None).exists()


def test_a_draft_is_not_put_in_force(policy, payments, browse):
    answer = browse("admin").post(
        reverse("releases:activate-policy", args=["standard", 2]),
        {"environment": payments.environments.get(name="production").pk},
    )
    assert answer.status_code == 422
    assert "Publish it first" in text_of(answer)


def test_an_environment_that_one_may_not_see_is_no_choice(policy, payments, browse):
    hidden = factories.project("credit").environments.first()
    answer = browse("rashid").post(
        reverse("releases:activate-policy", args=["standard", 1]), {"environment": hidden.pk}
    )
    assert answer.status_code == 422
    assert not PolicyActivation.objects.filter(environment=hidden).exists()


def test_only_environments_where_one_may_choose_are_offered(policy, payments, browse):
    factories.member("rashid", factories.project("credit"), "viewer")
    page = browse("rashid").get(reverse("releases:policy-version", args=["standard", 1]))
    assert 'label="Payments"' in page.content.decode()
    assert 'label="Credit"' not in page.content.decode()
    assert "Put v1 in force" not in text_of(
        browse("vera").get(reverse("releases:policy-version", args=["standard", 1]))
    )


def test_where_a_policy_is_in_force_is_told_to_those_who_see_the_project(policy, browse):
    listed = reverse("releases:policies")
    assert "Payments staging" in text_of(browse("vera").get(listed))
    assert "nowhere that you see" in text_of(browse("olga").get(listed))


def test_a_document_is_read_in_words(policy, browse):
    said = text_of(browse("vera").get(reverse("releases:policy-version", args=["standard", 2])))
    assert "1 person with the role developer or release-manager." in said
    assert "evidence.coverage &gt;= 80" in said
    assert "Nobody approves their own change" in said


def test_two_versions_are_compared_in_words_and_line_by_line(policy, browse):
    address = reverse("releases:compare-policy", args=["standard"])
    client = browse("vera")
    said = text_of(client.get(address, {"old": "1", "new": "2"}))
    assert "coverage Gate Added" in said
    assert "+++ standard v2" in said
    assert "Both say the same" in text_of(client.get(address, {"old": "1", "new": "1"}))
    for wrong in ({"old": "1"}, {"old": "1", "new": "9"}, {"old": "x", "new": "1"}):
        assert client.get(address, wrong).status_code == 404


def test_the_policies_go_on_over_pages(payments, browse):
    admin = factories.admin()
    Policy.objects.bulk_create(
        Policy(name=f"p{number:03}", title=f"P{number}", created_by=admin) for number in range(60)
    )
    client = browse("vera")
    first = client.get(reverse("releases:policies")).content.decode()
    assert "p049" in first
    assert "p050" not in first
    further = client.get(reverse("releases:policies"), {"after": "p049"}).content.decode()
    assert "p050" in further
    assert "p049" not in further.partition("<tbody>")[2].partition("</tbody>")[0]
    back = client.get(reverse("releases:policies"), {"before": "p050"}).content.decode()
    assert "p000" in back


def test_a_policy_made_only_by_clicking_is_published_and_put_in_force(payments, browse):
    client = browse("admin")
    client.post(reverse("releases:new-policy"), {"name": "standard", "title": "Standard"})
    address = reverse("releases:edit-policy", args=["standard"])
    written = json.dumps({**policy_document(), "gates": []})
    for preset, fields in (
        ("coverage:coverage", {"coverage:coverage:percent": "85"}),
        ("coverage:coverage-kept", {}),
        ("vulnerabilities:no-critical-flaw", {}),
        ("signers", {"signer": "operator", "signers": "2", "signed": "emergency"}),
    ):
        answer = client.post(address, {"document": written, "add": preset, **fields})
        assert "Nothing is saved yet" in text_of(answer)
        written = answer.context["form"]["document"].value()
    assert not PolicyVersion.objects.exists()
    assert save(client, written).status_code == 302
    gates = {each["name"]: each for each in PolicyVersion.objects.get().document["gates"]}
    assert gates["coverage"]["expression"] == "evidence.line_percent >= 85"
    assert gates["no-critical-flaw"]["excused_by"] == "vex"
    [on_call] = PolicyVersion.objects.get().document["emergency"]["approvals"]
    assert (on_call["roles"], on_call["required"]) == (["operator"], 2)
    client.post(reverse("releases:publish-policy", args=["standard", 1]))
    assert PolicyVersion.objects.get().state == "published"


def test_who_signs_is_listed_and_taken_out_by_clicking(policy, browse):
    client, address = browse("admin"), reverse("releases:edit-policy", args=["standard"])
    emergency = {"approvals": [{"name": "on-call", "roles": ["operator"], "required": 1}]}
    document = {**policy_document(), "emergency": emergency}
    shown = client.post(address, {"document": json.dumps(document), "add": "sbom:known-components"})
    signers = {each.key: each for each in shown.context["signers"]}
    security, on_call = signers["approvals:1"], signers["emergency:0"]
    assert (security.title, security.signed) == ("Security", "every change")
    assert security.sentence == "1 person with the role security."
    assert (on_call.title, on_call.signed) == ("on-call", "emergency changes instead")
    assert on_call.sentence == "1 person with the role operator."
    for name in ("approvals:0", "emergency:0"):
        answer = client.post(address, {"document": json.dumps(document), "remove": name})
        assert [each.title for each in answer.context["signers"]] == [
            each.title for key, each in signers.items() if key != name
        ]


def test_a_preset_that_is_filled_in_wrong_adds_nothing(policy, browse):
    address = reverse("releases:edit-policy", args=["standard"])
    fields = {"document": json.dumps(policy_document()), "add": "coverage:coverage"}
    answer = browse("admin").post(address, {**fields, "coverage:coverage:percent": "many"})
    assert answer.status_code == 422
    assert "many is no whole number" in text_of(answer)
    signers = {"signer": "viewer", "signers": "1", "signed": "approvals", "add": "signers"}
    assert "Choose a role" in text_of(browse("admin").post(address, fields | signers))


def test_a_kind_is_tried_on_the_page_before_it_is_saved(payments, browse):
    client = browse("admin")
    address = reverse("releases:new-kind")
    form = client.get(address).context["form"]
    fields = {name: form[name].value() for name in ("definition", "example")}
    tried = client.post(address, {**fields, "try": "1"})
    assert "What it reads" in text_of(tried)
    assert "Acme Testers" in text_of(tried)
    refused = client.post(address, {**fields, "example": "{}"})
    assert (refused.status_code, "which is its fact" in text_of(refused)) == (422, True)
    assert client.post(address, fields).status_code == 302
    listed = client.get(reverse("releases:kinds"))
    assert "Penetration test" in text_of(listed)
    assert "evidence.line_percent" in text_of(listed)
    again = reverse("releases:edit-kind", args=["penetration_test"])
    assert client.get(again).status_code == 200
    assert client.get(reverse("releases:edit-kind", args=["coverage"])).status_code == 404
    assert browse("tom").get(address).status_code == 403
