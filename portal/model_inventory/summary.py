"""A model's validation status, open conditions and deployments, for the list and the detail page."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from typing import Any, Final

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import F, OuterRef, Q, QuerySet, Subquery
from django.db.models.functions import JSONArray
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment, RiskTier, Tier
from deployments.live_state.deployed_state import DeployedArtifact
from deployments.live_state.deployed_versions import get_deployed_states
from deployments.live_state.verification import DigestVerificationStatus
from models_registry.inventory.models import InventoryModel
from models_registry.models import Finding
from portal.model_inventory.required_validation import requires_validation, with_validation_policies
from releases.models import Condition, ReleaseItem, Validation
from releases.models.validation import ValidationOutcome, ValidationState, get_end_of_day
from releases.validation.status import load_validation_results

EXPIRY_WARNING: Final = timedelta(days=30)
_HIGH_TIERS: Final = frozenset({RiskTier.HIGH, RiskTier.CRITICAL})


@dataclass(frozen=True)
class ModelDeployment:
    """A version in an environment. ``is_unknown`` is set if a deployment left it in doubt."""

    environment: Environment
    version: DeployedArtifact
    is_unknown: bool
    is_drifted: bool = False

    @property
    def is_applied(self) -> bool:
        return self.version.verification != DigestVerificationStatus.NOT_APPLIED


@dataclass(frozen=True)
class ModelSummary:
    """What needs attention for one model.

    Attributes:
        validations: newest first.
        due_dates: those of the open conditions.
        is_required: whether a policy requires a validation.
        items: the deployed versions, and those that a target did not apply.
        states: the ``ValidationState`` by version ID, from ``with_validation_states``.
    """

    record: InventoryModel
    validations: Sequence[Validation]
    due_dates: Sequence[date]
    items: Sequence[ModelDeployment]
    newest_version_id: int | None
    is_required: bool
    states: Mapping[int, str] = field(default_factory=dict)

    @property
    def deployments(self) -> list[ModelDeployment]:
        return [item for item in self.items if item.is_applied]

    @property
    def validated_version_id(self) -> int | None:
        """The newest version that the latest validation covers, or else the newest version."""
        return (self.latest.artifact_version_id if self.latest else None) or self.newest_version_id

    @property
    def latest(self) -> Validation | None:
        return self.validations[0] if self.validations else None

    @property
    def overdue_count(self) -> int:
        now = timezone.now()
        return sum(get_end_of_day(day) <= now for day in self.due_dates)

    @property
    def next_due_on(self) -> date | None:
        return min(self.due_dates, default=None)

    @property
    def status(self) -> str:
        """The validation status for the ``status`` tag. Empty for a model that is out of service."""
        if self.record.is_retired and not self.deployments:
            return ""
        latest = self.latest
        state = self.states.get(self.validated_version_id or 0)
        if ValidationOutcome.REJECTED in {
            latest and latest.outcome,
            state,
        }:  # a copy has no own rejection
            return "rejected"
        if latest and latest.is_expired:
            return "validation_expired"
        if latest is None or self.unvalidated_deployments:
            return self._unvalidated_status
        if (
            state == ValidationState.NOT_INDEPENDENT
            or latest.validated_by_id in self.record.owner_ids
        ):
            return "not_independent"
        is_expiring = latest.is_expired_at(timezone.now() + EXPIRY_WARNING)
        return "validation_expiring" if is_expiring else "validated"

    @property
    def _unvalidated_status(self) -> str:
        if not (self.is_required or self.latest):
            return "validation_not_required"
        is_urgent = self.unvalidated_deployments and self.record.risk_tier in _HIGH_TIERS
        return "not_validated_in_production" if is_urgent else "not_validated"

    @property
    def unvalidated_deployments(self) -> list[ModelDeployment]:
        """The production deployments whose version has no current validation."""
        return [
            deployment
            for deployment in self.deployments
            if deployment.environment.tier == Tier.PRODUCTION
            and self.states.get(deployment.version.version_id) != ValidationState.CURRENT
        ]


def with_validation_states(summaries: Sequence[ModelSummary]) -> list[ModelSummary]:
    """Add what a gate would find for the validated and deployed versions, in constant queries."""
    ids = {pk for summary in summaries if (pk := summary.validated_version_id)}
    ids |= {row.version.version_id for summary in summaries for row in summary.deployments}
    versions = ArtifactVersion.objects.filter(pk__in=ids).select_related("artifact")
    results, now = load_validation_results(list(versions)), timezone.now()
    states = {pk: result.get_state(now) for pk, result in results.items()}
    return [replace(summary, states=states) for summary in summaries]


def load_summaries(ids: list[int]) -> list[ModelSummary]:
    """Return the summaries of these records in the same order, in a constant number of queries."""
    records = sorted(_load_records(ids), key=lambda row: ids.index(row.pk))
    deployments = load_deployments(records)
    summaries = [
        ModelSummary(
            row,
            [_build_validation(*values) for values in vars(row)["validation_values"]],
            vars(row)["due_dates"],
            deployments[row.pk],
            vars(row)["newest_version_id"],
            requires_validation(row),
        )
        for row in records
    ]
    return with_validation_states(summaries)


def _load_records(ids: list[int]) -> list[InventoryModel]:
    validations = Validation.objects.filter(inventory_model=OuterRef("pk")).values(
        json=JSONArray("outcome", "expires_on", "validated_by", "artifact_version")
    )
    conditions = Condition.objects.open().filter(
        build_condition_filter(OuterRef("pk"), OuterRef(OuterRef("artifact"))),
        project=OuterRef("project"),
    )
    return list(
        with_environments(InventoryModel.objects.filter(pk__in=ids))
        .annotate(
            validation_values=ArraySubquery(validations),
            due_dates=ArraySubquery(conditions.values("due_on")),
        )
        .select_related("project", "owner")
    )


def _build_validation(
    outcome: str, expires_on: str | None, validated_by: int, version_id: int | None
) -> Validation:
    return Validation(
        outcome=outcome,
        expires_on=date.fromisoformat(expires_on) if expires_on else None,
        validated_by_id=validated_by,
        artifact_version_id=version_id,
    )


def build_condition_filter(record: Any, artifact: Any) -> Q:
    """Match the conditions of a model's validations, and of approvals that shipped it."""
    items = ReleaseItem.objects.filter(artifact_version__artifact=artifact)
    return Q(inventory_model=record) | Q(change_request__release__in=items.values("release"))


def with_environments(records: QuerySet[InventoryModel]) -> QuerySet[InventoryModel]:
    """Add the annotations that summaries and ``load_deployments`` read."""
    environments = Environment.objects.in_use().filter(project=OuterRef("project"))
    values = environments.order_by("position").values(json=JSONArray("pk", "name", "tier"))
    versions = ArtifactVersion.objects.filter(artifact=OuterRef("artifact")).order_by("-pk")
    drift = Finding.objects.about_live_state(OuterRef("artifact__name")).filter(
        project=OuterRef("project")
    )
    return with_validation_policies(records).annotate(
        drifted_environments=ArraySubquery(drift.order_by().values("environment")),
        newest_version_id=Subquery(versions.values("pk")[:1]),
        environment_values=ArraySubquery(values),
        artifact_name=F("artifact__name"),
    )


def load_deployments(records: Sequence[InventoryModel]) -> dict[int, list[ModelDeployment]]:
    """Return the deployments of records from ``with_environments``, by ID. Runs one query."""
    ids = {
        (row.project_id, vars(row)["artifact_name"]): row.pk for row in records if row.artifact_id
    }
    environments = {
        pk: Environment(pk=pk, name=name, tier=tier, project_id=row.project_id)
        for row in records
        if row.artifact_id
        for pk, name, tier in vars(row)["environment_values"]
    }
    drifted = {row.pk: vars(row)["drifted_environments"] for row in records}
    deployments = defaultdict(list)
    for environment, state in get_deployed_states(environments.values()):
        unknown = {name for doubt in state.doubts for name in doubt.artifacts}
        for version in state.items:
            if record_id := ids.get((environment.project_id, version.artifact)):
                deployment = ModelDeployment(
                    environment,
                    version,
                    version.artifact in unknown,
                    environment.pk in drifted[record_id],
                )
                deployments[record_id].append(deployment)
    return deployments
