"""Model cards: revisions, import, export, independent review and gates."""

import io
import json
from datetime import timedelta

import pytest
from django.db import DatabaseError, connection, transaction
from django.utils import timezone

from audit.models import Event
from audit.reading.descriptions import attach_descriptions
from catalog.errors import InvalidInput, InvalidState, NotPermitted
from releases.actions.import_card import import_model_card
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.context.change import ChangeContext
from releases.errors import CardChanged, SelfReview
from releases.evaluation.evaluator import evaluate
from releases.model_review.cards.card_state import load_card_states
from releases.model_review.cards.cyclonedx_export import to_cyclonedx
from releases.model_review.cards.hugging_face_export import to_hugging_face
from releases.model_review.cards.read_card import read_card
from releases.model_review.cards.review_schedule import get_default_review_date
from releases.model_review.cards.revisions import get_current_revision
from releases.models import CardRevision, Evidence, ModelCard
from report_formats.errors import EvidenceRefused
from tests import factories
from tests.releases.cyclonedx_schema import find_schema_errors
from tests.releases.model_card_scenario import CONTENT
from tests.releases.model_review.test_comparison import mark_deployed


def event_descriptions(version):
    events = Event.objects.filter(stream=f"artifact-version/{version.pk}").order_by("id")
    return [event.sentence for event in attach_descriptions(events)]


def document(**fields):
    return io.BytesIO(json.dumps({"model_details": {}, **fields}).encode())


# Saving


def test_each_save_creates_revision_and_event(cards):
    first = cards.saved(note="first draft")
    version = first.card.artifact_version
    second = cards.saved(version, by=cards.lena, content={**CONTENT, "users": ["Everybody"]})
    assert [first.number, second.number] == [1, 2]
    assert first.digest != second.digest == second.compute_digest()
    assert event_descriptions(version)[0].startswith(
        "Mei saved revision 1 of the card of credit-model 1.1.0: Overview"
    )
    assert event_descriptions(version)[0].endswith("first draft")
    assert (
        event_descriptions(version)[1]
        == "Lena saved revision 2 of the card of credit-model 1.1.0: Users."
    )
    assert CardRevision.objects.get(number=1).content == CONTENT


def test_audit_entry_omits_card_content_and_names(cards):
    cards.saved(note="as Wanda said")
    entry = bytes(Event.objects.get(type="releases.card_saved").entry).decode()
    for word in ("Mortgages", "Wanda", "Ines", "ines", "loans"):
        assert word not in entry


def test_unchanged_save_creates_no_revision_or_event(cards):
    first = cards.saved()
    again = cards.saved(first.card.artifact_version, by=cards.lena)
    assert again.pk == first.pk
    assert Event.objects.filter(type="releases.card_saved").count() == 1


def test_same_content_has_different_digest_for_another_version(cards):
    assert cards.saved().digest != cards.saved().digest


def test_concurrent_edit_is_not_overwritten(cards):
    version = cards.version()
    cards.saved(version, expected=0)
    with pytest.raises(
        CardChanged, match="Revision 1 was saved while you were editing an empty card"
    ):
        cards.saved(version, by=cards.lena, content={"task": "x"}, expected=0)


@pytest.mark.parametrize("who", ["dana", "sofia", "olga"])
def test_save_import_and_review_require_permission(cards, who):
    caller, card = getattr(cards, who), cards.saved().card
    version = card.artifact_version
    with pytest.raises(NotPermitted, match="edit or review model cards"):
        save_model_card(version, CONTENT, by=caller)
    with pytest.raises(NotPermitted):
        import_model_card(version, document(), by=caller)
    with pytest.raises(NotPermitted):
        review_model_card(card, revision=1, by=caller)


@pytest.mark.parametrize("who", ["mei", "viktor", "ines", "rashid"])
def test_data_scientists_validators_product_owners_and_risk_may_save(cards, who):
    assert cards.saved(by=getattr(cards, who)).number == 1


def test_only_models_have_cards(cards):
    with pytest.raises(InvalidInput, match="kind is container image"):
        cards.saved(cards.scene.version("api"))


@pytest.mark.parametrize(
    ("fields", "field", "expected"),
    [
        ({"risk_tier": "huge"}, "risk_tier", "Use one of: low, medium"),
        ({"note": "x" * 501}, "note", "at most 500"),
        ({"content": {"users": "x"}}, "users", "must be a list"),
    ],
)
def test_invalid_field_is_reported(cards, fields, field, expected):
    with pytest.raises(InvalidInput) as error:
        cards.saved(**fields)
    assert expected in error.value.fields[field][0]
    assert not ModelCard.objects.exists()


@pytest.mark.parametrize("who", ["ci", "olga"])
def test_owner_must_be_user_with_project_role(cards, who):
    with pytest.raises(
        InvalidInput, match="Select a user, not a service account, who has a role in the project"
    ):
        cards.saved(owner=getattr(cards, who))


def test_card_is_complete_when_required_fields_are_set(cards):
    assert cards.saved().is_complete
    assert not cards.saved(owner=None).is_complete
    assert not cards.saved(content={**CONTENT, "limitations": []}).is_complete


def test_saved_revision_is_immutable(cards):
    revision = cards.saved()
    for statement in (
        "UPDATE releases_cardrevision SET content = '{}'",
        "UPDATE releases_cardrevision SET saved_at = now()",
        "DELETE FROM releases_cardrevision",
    ):
        with pytest.raises(DatabaseError, match="never changes"), transaction.atomic():
            connection.cursor().execute(statement)
    CardRevision.objects.filter(pk=revision.pk).update(note="(erased)")


# Importing


def test_import_stores_evidence_and_lists_imported_and_skipped_fields(cards):
    version = cards.version()
    raw = document(
        model_parameters={"model_architecture": "trees"},
        considerations={"users": [{"description": "officers"}]},
        model_details={"owners": [{"name": "Wanda"}]},
    )
    revision = import_model_card(version, raw, file_name="card.json", by=cards.mei)
    assert revision.content == {"users": ["officers"], "architecture": "trees"}
    assert revision.source == "google"
    assert sorted(revision.taken["taken"]) == ["Architecture", "Users"]
    assert [entry["path"] for entry in revision.left_out] == ["model_details.owners[0].name"]
    evidence = Evidence.objects.get(kind="model_card")
    assert revision.evidence == evidence
    assert evidence.summary == "Google model card: 2 fields imported, 1 item skipped."
    assert "Wanda" not in json.dumps(
        [evidence.facts, revision.left_out, event_descriptions(version)]
    )


def test_import_overwrites_fields_only_with_replace(cards):
    version = cards.saved(content={"users": ["officers"]}).card.artifact_version
    other = {"users": [{"description": "robots"}], "limitations": [{"description": "many"}]}
    kept = import_model_card(version, document(considerations=other), by=cards.mei)
    assert kept.content == {"users": ["officers"], "limitations": ["many"]}
    assert kept.taken == {"taken": ["Limitations"], "replaced": [], "kept": ["Users"]}
    replaced = import_model_card(
        version, document(considerations=other), replace=True, by=cards.mei
    )
    assert replaced.content["users"] == ["robots"]
    assert replaced.taken["replaced"] == ["Users"]


def test_import_without_changes_is_rejected(cards):
    version = cards.saved(content={"users": ["officers"]}).card.artifact_version
    same = {"users": [{"description": "officers"}]}
    with pytest.raises(InvalidInput, match="already contains everything"):
        import_model_card(version, document(considerations=same), by=cards.mei)
    other = {"users": [{"description": "robots"}]}
    with pytest.raises(
        InvalidInput, match=r"other values for Users\. Select the option to replace"
    ):
        import_model_card(version, document(considerations=other), by=cards.mei)
    assert not Evidence.objects.exists()


def test_oversized_file_is_rejected(cards, settings):
    settings.EVIDENCE_MAX_BYTES = 10
    with pytest.raises(EvidenceRefused, match=r"too large \(21 bytes\).* is 10 bytes"):
        import_model_card(cards.version(), document(), by=cards.mei)


# Exporting


def test_cyclonedx_export_is_valid_and_round_trips(cards):
    revision = get_current_revision(cards.reviewed())
    exported = to_cyclonedx(revision)
    assert find_schema_errors(exported) == []
    [model] = exported["components"]
    assert model["hashes"] == [
        {"alg": "SHA-256", "content": revision.card.artifact_version.digest[7:]}
    ]
    assert model["licenses"] == [{"license": {"id": "Apache-2.0"}}]
    metrics = model["modelCard"]["quantitativeAnalysis"]["performanceMetrics"]
    assert metrics[1]["slice"] == "age=18-30"
    imported = import_model_card(
        cards.version(), io.BytesIO(json.dumps(exported).encode()), by=cards.lena
    )
    assert imported.content == revision.content == CONTENT
    assert (imported.owner, imported.risk_tier) == (revision.owner, revision.risk_tier)
    assert [entry["path"] for entry in imported.left_out] == ["hashes"]


@pytest.mark.parametrize("content", [{"task": "x"}, {"overview": "Ü | <b>"}])
def test_minimal_export_is_valid(cards, content):
    revision = cards.saved(content=content, owner=None, risk_tier="")
    exported = to_cyclonedx(revision)
    assert find_schema_errors(exported) == []
    assert exported == to_cyclonedx(revision)


def test_review_increments_export_version(cards):
    revision = cards.saved()
    before = to_cyclonedx(revision)
    cards.reviewed(revision)
    after = to_cyclonedx(get_current_revision(revision.card))
    assert after != before
    assert after["serialNumber"] == before["serialNumber"]
    assert (before["version"], after["version"]) == (1, 2)


@pytest.mark.parametrize(
    ("licence", "expected"),
    [
        ("Apache-2.0", ["license: apache-2.0"]),
        ("Acme Model Licence 2", ["license: other", "license_name: Acme Model Licence 2"]),
    ],
)
def test_readme_license_uses_hub_format_and_round_trips(cards, licence, expected):
    text = to_hugging_face(cards.saved(content={"task": "x", "licence": licence}))
    assert [line for line in text.splitlines() if line.startswith("license")] == expected
    assert read_card(io.BytesIO(text.encode())).content["licence"] == licence


def test_readme_export_round_trips(cards):
    text = to_hugging_face(cards.saved())
    imported = read_card(io.BytesIO(text.encode()))
    same = (
        "overview",
        "intended_use",
        "out_of_scope",
        "users",
        "limitations",
        "ethics",
        "licence",
        "task",
    )
    assert {name: imported.content[name] for name in same} == {name: CONTENT[name] for name in same}
    assert [row["value"] for row in imported.content["metrics"]] == ["0.803", "0.769"]


# Reviewing


def test_review_sets_next_review_by_risk_tier(cards):
    card = cards.saved(risk_tier="high").card
    assert card.next_review_at - timezone.now() < timedelta(days=31)
    reviewed = cards.reviewed(get_current_revision(card), comment="Looked at the slices.")
    assert reviewed.is_reviewed
    assert reviewed.next_review_at == get_default_review_date("high", after=reviewed.reviewed_at)
    assert "The next review is due on" in event_descriptions(card.artifact_version)[-1]
    assert event_descriptions(card.artifact_version)[-1].endswith("Looked at the slices.")


@pytest.mark.parametrize(
    ("tier", "months"), [("critical", 3), ("high", 6), ("medium", 12), ("low", 24)]
)
def test_review_interval_depends_on_risk_tier(tier, months):
    at = timezone.now().replace(year=2026, month=8, day=31)
    due = get_default_review_date(tier, after=at)
    assert (due.year - 2026) * 12 + due.month - 8 == months


def test_editor_since_last_review_cannot_review(cards):
    revision = cards.saved()
    card = revision.card
    cards.saved(card.artifact_version, by=cards.lena, content={**CONTENT, "users": ["x"]})
    for author in (cards.mei, cards.lena):
        with pytest.raises(SelfReview, match="cannot review your own card"):
            review_model_card(card, revision=2, by=author)
    card.refresh_from_db()
    cards.reviewed(get_current_revision(card))
    cards.saved(card.artifact_version, by=cards.viktor, content=CONTENT)
    assert review_model_card(card, revision=3, by=cards.mei)
    with pytest.raises(SelfReview):
        review_model_card(card, revision=3, by=cards.viktor)


def test_service_account_cannot_review(cards):
    with pytest.raises(NotPermitted, match="Service accounts cannot review model cards"):
        review_model_card(cards.saved().card, revision=1, by=cards.ci)


def test_review_of_outdated_revision_is_rejected(cards):
    card = cards.saved().card
    cards.saved(card.artifact_version, content={**CONTENT, "users": ["x"]})
    with pytest.raises(CardChanged, match="You reviewed revision 1, but the current revision is 2"):
        review_model_card(card, revision=1, by=cards.viktor)


def test_incomplete_card_cannot_be_reviewed(cards):
    with pytest.raises(InvalidState, match="incomplete model card"):
        review_model_card(cards.saved(owner=None).card, revision=1, by=cards.viktor)


def test_later_review_date_requires_reason(cards):
    card, in_a_year = cards.saved().card, timezone.now() + timedelta(days=365)
    with pytest.raises(InvalidInput, match=r"reviewed every 6 months\. Enter a reason"):
        review_model_card(card, revision=1, next_review_at=in_a_year, by=cards.viktor)
    review = review_model_card(
        card,
        revision=1,
        next_review_at=in_a_year,
        reason="It is used once a year.",
        by=cards.viktor,
    )
    assert review.next_review_at == in_a_year


@pytest.mark.parametrize("days", [-1, 4000])
def test_next_review_must_be_within_ten_years(cards, days):
    card, next_review = cards.saved().card, timezone.now() + timedelta(days=days)
    with pytest.raises(InvalidInput, match="in the future, and within ten years"):
        review_model_card(card, revision=1, next_review_at=next_review, by=cards.viktor)


def test_edit_resets_review_and_higher_tier_advances_due_date(cards):
    card = cards.reviewed(cards.saved(risk_tier="low"))
    cards.saved(card.artifact_version, risk_tier="critical")
    card.refresh_from_db()
    assert not card.is_reviewed
    assert card.next_review_at < timezone.now() + timedelta(days=93)


def test_overdue_includes_only_latest_and_deployed_versions(cards):
    old, new = cards.reviewed(), cards.reviewed()
    ModelCard.objects.update(next_review_at=timezone.now())
    assert list(ModelCard.objects.overdue()) == [new]
    cards.scene.use_policy(
        cards.staging, gates=[{"name": "any", "expression": "item.kind == 'model'"}]
    )
    serve(cards, old)
    assert set(ModelCard.objects.overdue()) == {old, new}
    serve(cards, new)
    assert list(ModelCard.objects.overdue()) == [new]


def serve(cards, card):
    mark_deployed(cards.scene, card.artifact_version)


# Gates

GATE = {
    "name": "card",
    "applies_to": {"kinds": ["model"]},
    "expression": "card.complete && card.reviewed && !card.overdue",
}


@pytest.fixture
def card_gate(cards):
    """Return a function that evaluates the card gate for a version."""
    cards.scene.use_policy(cards.staging, gates=[GATE])

    def evaluate_card_gate(version, at=None):
        request = cards.scene.request(cards.scene.release(version, tested=False))
        return next(
            finding
            for finding in evaluate(ChangeContext(request, at=at or timezone.now())).gates
            if finding.gate == "card"
        )

    return evaluate_card_gate


def test_gate_passes_for_reviewed_card(cards, card_gate):
    card = cards.reviewed()
    finding = card_gate(card.artifact_version)
    assert finding.outcome.outcome == "pass"
    assert finding.inputs == (get_current_revision(card).digest,)
    assert finding.expires_at == card.next_review_at


@pytest.mark.reasons("gate_inconclusive")
def test_gate_is_inconclusive_without_card(cards, card_gate):
    outcome = card_gate(cards.version()).outcome
    assert outcome.outcome == "inconclusive"
    assert "credit-model 1.1.0 has no model card" in outcome.message
    assert "have another user review it" in outcome.satisfied_by


def test_gate_lists_missing_fields_and_remedy(cards, card_gate):
    card = cards.saved(owner=None, content={**CONTENT, "users": []}).card
    outcome = card_gate(card.artifact_version).outcome
    assert outcome.outcome == "fail"
    assert "Users, Owner are missing; revision 1 has not been reviewed" in outcome.message
    assert outcome.satisfied_by.startswith(
        "Complete the model card. Review the card, unless you wrote it"
    )


def test_gate_fails_for_overdue_card(cards, card_gate):
    card = cards.reviewed()
    later = card.next_review_at + timedelta(days=1)
    outcome = card_gate(card.artifact_version, at=later).outcome
    assert outcome.outcome == "fail"
    assert f"the review was due on {card.next_review_at:%Y-%m-%d}" in outcome.message


def test_edit_triggers_reevaluation_of_open_requests(cards, card_gate):
    card = cards.reviewed()
    request = card_gate(card.artifact_version) and cards.scene.request(
        cards.scene.release(card.artifact_version, tested=False)
    )
    type(request).objects.update(check_again_at=None)
    cards.saved(card.artifact_version, content={**CONTENT, "users": ["x"]})
    request.refresh_from_db()
    assert request.check_again_at is not None


def test_requested_changes_follow_the_content_to_a_reviewed_card(cards):
    version = cards.version()
    copy = factories.version(cards.project, "renamed", kind="model", digest=version.digest)
    card = cards.reviewed(cards.saved(copy))
    cards.reviewed(cards.saved(version), send_back=True, comment="The limits are wrong.")

    def is_reviewed():
        return load_card_states([copy], timezone.now())[copy.pk].gate_input.facts["reviewed"]

    assert not is_reviewed()
    review_model_card(card, revision=card.revision, by=cards.viktor)
    assert is_reviewed()
