"""Whether a policy requires a model to be validated. It needs no query of its own."""

from collections.abc import Iterator
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import F, OuterRef, QuerySet
from django.db.models.functions import JSONArray

from catalog.models import ArtifactKind
from models_registry.inventory.models import InventoryModel
from releases.context.gate_inputs import reads_validation
from releases.models import BaselinePolicy, PolicyActivation
from releases.policy.document import Policy

_DOCUMENT: Final = "policy_version__document"
_MAY_VALIDATE: Final = {"ended_at": None, f"{_DOCUMENT}__gates__icontains": "validation"}


def with_validation_policies(records: QuerySet[InventoryModel]) -> QuerySet[InventoryModel]:
    """Add the active policies and baselines that mention validation."""
    own = PolicyActivation.objects.filter(
        environment__project=OuterRef("project"), environment__retired_at=None, **_MAY_VALIDATE
    )
    baselines = BaselinePolicy.objects.filter(**_MAY_VALIDATE).values(
        json=JSONArray("tiers", "risk_tiers", "project_ids", _DOCUMENT)
    )
    return records.annotate(
        own_documents=ArraySubquery(own.values(_DOCUMENT)),
        baseline_values=ArraySubquery(baselines),
        project_risk_tier=F("project__risk_tier"),
    )


def requires_validation(record: InventoryModel) -> bool:
    """Return whether a gate in any environment checks it. Expects ``with_environments``."""
    artifact = vars(record)["artifact_name"] or record.name
    policies = map(Policy.from_document, _list_documents(record))
    selectors = (
        gate.applies_to for row in policies for gate in row.gates if reads_validation(gate)
    )
    return any(
        selector.covers(artifact, ArtifactKind.MODEL, record.name)
        and (not selector.model_risk_tiers or record.risk_tier in selector.model_risk_tiers)
        for selector in selectors
    )


def _list_documents(record: InventoryModel) -> Iterator[dict[str, Any]]:
    values = vars(record)
    yield from values["own_documents"]
    for tiers, risk_tiers, project_ids, document in values["baseline_values"]:
        scope = BaselinePolicy(tiers=tiers, risk_tiers=risk_tiers, project_ids=project_ids).selector
        if any(
            scope.matches(tier, values["project_risk_tier"], record.project_id)
            for _, _, tier in values["environment_values"]
        ):
            yield document
