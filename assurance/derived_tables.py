"""The derived table that keeps ``assurance.change_facts`` current."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from django.db.models import Model

from assurance.change_facts.models import ApprovalFacts, ChangeFacts, DeploymentFacts
from assurance.change_facts.staleness import TABLE_NAME, find_stale_changes, spread_shared_marks
from assurance.controls import stored_outcomes
from assurance.dora_metrics import facts
from catalog.derived.table import DerivedTable
from common.db.raw_sql import fetch_with_custom_plan
from releases.models import ChangeRequest
from releases.records import corrections
from releases.records.model_reviews import backfill_model_reviews

type Rows = dict[tuple[type[Model], int], tuple[Any, ...]]
"""The values of one change request's rows in field order, by model and primary key."""

_MODELS: Final[tuple[type[Any], ...]] = (ChangeFacts, DeploymentFacts, ApprovalFacts)


class ChangeFactsTable(DerivedTable[Rows]):
    """Control outcomes and DORA facts by change request number."""

    name = TABLE_NAME
    title = "Controls and Insights"
    batch_size = corrections.BATCH_SIZE

    def get_keys(self) -> Iterable[int]:
        stored = (model.objects.values_list("number", flat=True) for model in _MODELS)
        return (
            ChangeRequest.objects.order_by()
            .values_list("number", flat=True)
            .union(*stored)
            .order_by()
        )

    def get_outdated_keys(self) -> Iterable[int]:
        return find_stale_changes(controls=stored_outcomes.VERSION, delivery=facts.VERSION)

    def spread_marks(self) -> None:
        spread_shared_marks()

    def prepare(self, keys: Collection[int]) -> None:
        corrections.update_records(keys)
        backfill_model_reviews(keys)

    def derive(self, keys: Collection[int]) -> Mapping[int, Rows]:
        rows: dict[type[Model], Iterable[tuple[Any, ...]]] = {
            model: fetch_with_custom_plan(sql, {"changes": list(keys)})
            for model, sql in facts.DERIVATIONS.items()
        }
        rows[ChangeFacts] = stored_outcomes.derive_outcomes(keys, delivery_version=facts.VERSION)
        return _group(rows)

    def load(self, keys: Collection[int]) -> Mapping[int, Rows]:
        return _group(
            {model: model.objects.filter(number__in=keys).values_list() for model in _MODELS}
        )

    def save(self, keys: Collection[int], answers: Mapping[int, Rows]) -> None:
        for model in _MODELS:
            model.objects.filter(number__in=keys).delete()
            model.objects.bulk_create(
                model(*values)
                for rows in answers.values()
                for (row_model, _), values in rows.items()
                if row_model is model
            )


def _group(rows: Mapping[type[Model], Iterable[tuple[Any, ...]]]) -> Mapping[int, Rows]:
    grouped: defaultdict[int, Rows] = defaultdict(dict)
    for model, model_rows in rows.items():
        number = [field.name for field in model._meta.fields].index("number")
        for values in model_rows:
            grouped[values[number]][model, values[0]] = values
    return grouped


CHANGE_FACTS: Final = ChangeFactsTable()
