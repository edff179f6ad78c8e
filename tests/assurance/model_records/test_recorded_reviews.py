"""A deployment's record keeps its models' validations and card reviews."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from assurance.derived_tables import CHANGE_FACTS
from catalog.models import ArtifactVersion, Identity
from models_registry.actions.vouch import vouch_for_version
from releases.actions.review_card import review_model_card
from releases.actions.save_card import save_model_card
from releases.approvals.duties.involvement import find_model_authors
from releases.model_review.cards.valid_reviews import find_valid_reviews
from releases.model_review.independence import load_model_involvements
from releases.models import ChangeRecord
from releases.validation.status import load_validation_results
from tests import factories
from tests.assurance.model_records.scenario import NAME, find_exceptions, link_trainer
from tests.factories import person
from tests.releases.model_card_scenario import CONTENT
from tests.releases.validation.helpers import validate


def review_and_validate(bank):
    validate(bank.record, by=person("viktor"))
    bank.review_card()


def find_model_exceptions():
    return [*find_exceptions("models-validated"), *find_exceptions("models-described")]


def get_entry(bank):
    return ChangeRecord.objects.get().model_reviews[str(bank.version(1).pk)]


def test_removing_a_link_does_not_clear_an_exception(bank):
    review_and_validate(bank)
    link_trainer("viktor")
    bank.deploy(1)
    Identity.objects.filter(kind="mlflow").delete()
    assert find_model_exceptions() == [
        f"The validator of {NAME} 1 was not independent.",
        f"{NAME} 1 was deployed without a reviewed model card.",
    ]


def test_issuers_voucher_after_the_deployment_ends_the_review_only_from_then_on(bank):
    review_and_validate(bank)
    bank.deploy(1)
    ArtifactVersion.objects.update(vouched_by=[person("viktor").pk])
    version = bank.version(1)
    state = load_validation_results([version])[version.pk].get_state(timezone.now())
    assert (state, find_valid_reviews([version.pk])) == ("not_independent", {})
    assert find_model_exceptions() == []


def test_reviewer_who_vouches_in_person_later_gets_a_dated_exception(bank):
    review_and_validate(bank)
    bank.deploy(1)
    viktor = factories.member("viktor", bank.project, "data-scientist")
    vouch_for_version(bank.version(1).model_version, by=viktor)
    assert [text.partition(": ")[2] for text in find_model_exceptions()] == [
        f"The {role} of {NAME} 1 was not independent." for role in ("validator", "card reviewer")
    ]


@pytest.mark.parametrize("record", ["written", "vouched", "backfilled"])
@pytest.mark.parametrize("trainer", ["viktor", "tom"])
def test_linking_the_trainer_later_is_a_dated_correction(bank, trainer, record):
    if record == "vouched":
        vouch_for_version(bank.version(1).model_version, by=person("dana"))
    review_and_validate(bank)
    bank.deploy(1)
    if record == "backfilled":
        ChangeRecord.objects.update(model_reviews=None)
        CHANGE_FACTS.prepare([ChangeRecord.objects.get().pk])
    entry = get_entry(bank)
    assert (entry["validation"], entry["is_card_reviewed"]) == ("validated", True)
    link_trainer(trainer)
    exceptions = find_model_exceptions()
    date = ChangeRecord.objects.get().corrections.get().recorded_at.date()
    expected = [
        f"Corrected on {date}: The {role} of {NAME} 1 was not independent."
        for role in ("validator", "card reviewer")
    ]
    assert exceptions == (expected if trainer == "viktor" else [])
    assert get_entry(bank) == entry


@pytest.mark.parametrize("trainer", ["viktor", "tom"])
def test_backfill_agrees_with_the_record_and_is_written_once(bank, trainer):
    review_and_validate(bank)
    link_trainer(trainer)
    bank.deploy(1)
    entry, exceptions = get_entry(bank), find_model_exceptions()
    ChangeRecord.objects.update(model_reviews=None)
    assert find_model_exceptions() == exceptions
    for _ in range(2):
        CHANGE_FACTS.prepare([ChangeRecord.objects.get().pk])
        assert get_entry(bank) == entry
        Identity.objects.filter(kind="mlflow").delete()
    assert find_model_exceptions() == exceptions


def test_reviews_exclude_the_same_people_when_given_and_when_read(bank):
    link_trainer("tom")
    ArtifactVersion.objects.update(vouched_by=[person("dana").pk])
    copy = bank.scenario.model("copy", digest=bank.version(1).digest)
    people = load_model_involvements([copy])[copy.pk].direct.keys()
    assert people == find_model_authors([copy]).keys() >= {person("tom").pk, person("dana").pk}


def test_query_count_does_not_depend_on_the_number_of_projects(bank):
    versions, counts = [], []
    for slug in ("lending", "savings", "cards"):
        project = factories.project(slug)
        ines = factories.member("ines", project, "data-scientist")
        viktor = factories.member("viktor", project, "validator")
        versions.append(factories.version(project, "scorer", "1", kind="model"))
        card = save_model_card(versions[-1], CONTENT, owner=ines, risk_tier="high", by=ines).card
        review_model_card(card, revision=card.revision, by=viktor)
        validate(versions[-1].artifact.inventory_model, by=viktor)
        with CaptureQueriesContext(connection) as queries:
            results = load_validation_results(versions)
            assert find_valid_reviews(list(results)).keys() == results.keys()
        counts.append(len(queries))
    assert len(set(counts)) == 1
