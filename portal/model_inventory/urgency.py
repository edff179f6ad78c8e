"""The default order of the model list: what is due comes first."""

from datetime import date
from functools import lru_cache
from typing import Any

from django.db.models import (
    BigIntegerField,
    Case,
    CharField,
    Exists,
    OuterRef,
    Q,
    QuerySet,
    Value,
    When,
)
from django.db.models.expressions import RawSQL
from django.db.models.functions import Cast, Coalesce, Concat, Lower

from catalog.models import RiskTier
from catalog.views.sorting import rank_by
from portal.model_inventory.forms import IN_SERVICE
from portal.model_inventory.summary import EXPIRY_WARNING
from releases.models import Condition, Validation


@lru_cache(maxsize=1)
def build_urgency_order(today: date) -> Concat:
    """Return a sort key of the urgency, the risk tier and the name.

    Overdue conditions and rejected or expired validations come first, then missing and expiring
    validations, then open conditions.
    """
    newer = Validation.objects.filter(
        inventory_model=OuterRef("inventory_model"), pk__gt=OuterRef("pk")
    )
    latest = Validation.objects.filter(~Exists(newer)).values("inventory_model")
    approved = "change_request__release__items__artifact_version__artifact__inventory_model"
    record_id = Coalesce("inventory_model", approved, output_field=BigIntegerField())
    conditions = Condition.objects.open().values(record_id=record_id)
    lapsed = latest.filter(Q(expires_on=None) | Q(expires_on__lt=today))
    ranks = (
        (~IN_SERVICE, "4"),
        (_is_in(conditions.filter(due_on__lt=today)) | _is_in(lapsed), "0"),
        (~_is_in(latest.filter(expires_on__gte=today + EXPIRY_WARNING)), "1"),
        (_is_in(conditions), "2"),
    )
    urgency = Case(*(When(test, then=Value(rank)) for test, rank in ranks), default=Value("3"))
    tier = Cast(rank_by("risk_tier", reversed(RiskTier.values)), CharField())
    return Concat(urgency, tier, Lower("name"), output_field=CharField())


def _is_in(ids: QuerySet[Any, Any]) -> Q:
    """Compile the subquery once, because that takes longer than running it."""
    return Q(pk__in=RawSQL(*ids.order_by().query.sql_with_params()))  # noqa: S611 -- from a queryset
