"""What the registry, the inventory and comparisons say about the models in a release."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from datetime import date, datetime
from typing import Any, NamedTuple

from django.db.models import Exists, OuterRef, QuerySet

from catalog.models import Artifact, ArtifactKind, ArtifactVersion, Definition
from common.db.compiled_query import compiled_query, compiled_values
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.tiers import MODEL_KINDS, find_retired, find_risk_tiers
from models_registry.models import ModelVersion
from releases.changes.auto_promotion import is_unattended
from releases.contents.hosted_models import get_end_of_life
from releases.context.fact import FactGroup, fact
from releases.context.gate_inputs import TIME_BEFORE_ANY_EXPIRY
from releases.context.loaders.combinations import UntestedCombination, find_untested_combinations
from releases.context.loaders.production_floor import MissedFloor, find_missed_floors
from releases.context.loaders.unvouched_models import find_unvouched_models
from releases.hooks import RETRAINING_CAUSES
from releases.model_review.comparison.champion import (
    ChampionVersionMap,
    index_champions,
    load_champions,
)
from releases.model_review.comparison.comparison import ModelVersionComparison, compare_versions
from releases.model_review.comparison.evaluation import ComparisonEvaluator
from releases.model_review.comparison.pages import is_comparable
from releases.model_review.comparison.panel import ComparisonPanel, build_comparison_panel
from releases.model_review.comparison.past_version_data import load_past_version_data
from releases.model_review.comparison.summary import get_decision_time
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.model_review.signatures import CODE_KINDS, SignatureChange, compare_signatures
from releases.models import ChangeRequest, Evidence
from releases.validation.status import ValidationStatus, load_validation_statuses


class ChangedSignature(NamedTuple):
    version: ArtifactVersion
    deployed: ArtifactVersion
    change: SignatureChange


class ModelFacts(FactGroup):
    """``ChangeContext.models``. Without a model or prompt, most facts need no query."""

    @fact
    def versions(self) -> list[ArtifactVersion]:
        return [row for row in self._change.versions if row.artifact.kind in MODEL_KINDS]

    @fact
    def risk_tiers(self) -> Mapping[int, str]:
        """By version ID, for every item."""
        return find_risk_tiers(self._change.versions)

    @fact
    def validations(self) -> Mapping[int, ValidationStatus]:
        """By version ID, for every item."""
        return load_validation_statuses(self._change.versions)

    @fact
    def retired(self) -> list[tuple[ArtifactVersion, InventoryModel]]:
        """The changed versions of retired models."""
        return list(find_retired(self._change.changed))

    @fact
    def records(self) -> dict[int, ModelVersion]:
        """The registry's records of the requested and deployed models and prompts, by version ID."""
        kinds = {ArtifactKind.MODEL, ArtifactKind.PROMPT}
        ids = self._with_deployed(
            row for row in self._change.versions if row.artifact.kind in kinds
        )
        return {row.artifact_version_id or 0: row for row in _load_records(ids)} if ids else {}

    @fact
    def unvouched(self) -> list[ModelVersion]:
        """The records that count as author gaps."""
        return find_unvouched_models(self._change)

    @fact
    def end_of_life_dates(self) -> list[tuple[ArtifactVersion, date]]:
        """The hosted models that have one."""
        versions = self._change.versions
        hosted = {row.pk: row for row in versions if row.artifact.kind == ArtifactKind.HOSTED_MODEL}
        rows = Definition.objects.filter(pk__in=hosted).order_by("pk") if hosted else ()
        return [(hosted[row.pk], day) for row in rows if (day := get_end_of_life(row))]

    @fact
    def champions(self) -> ChampionVersionMap:
        change = self._change
        if change.deployment_id is None:
            return index_champions(change.deployed)
        artifacts = [version.artifact_id for version in change.versions]
        return load_champions([change.environment.pk], artifacts, before=change.deployment_id)

    @fact
    def evaluator(self) -> ComparisonEvaluator | None:
        """For the gates that read metrics or training records; None if there are none."""
        has_models = any(row.artifact.kind == ArtifactKind.MODEL for row in self._change.versions)
        if not any(
            gate.compare or gate.reproducibility or (has_models and gate.reads_model_metrics)
            for gate in self._change.gates.definitions
        ):
            return None
        return ComparisonEvaluator(self._change.change_request, self.champions, self._version_data)

    @fact
    def evaluator_ignoring_expiry(self) -> ComparisonEvaluator | None:
        if self.evaluator is None:
            return None
        return replace(self.evaluator, version_data=self._load_version_data(TIME_BEFORE_ANY_EXPIRY))

    @fact
    def comparisons(self) -> list[ModelVersionComparison]:
        """Each model beside its champion."""
        change, comparisons = self._change, []
        for version in filter(is_comparable, change.versions):
            data = self.compared_data
            serving = self.champions.get((change.environment.pk, version.artifact_id))
            champion = data[serving.version.pk] if serving else None
            is_past = change.deployment_id is not None
            comparisons.append(
                compare_versions(
                    data[version.pk], champion, serving, change.policy, is_past=is_past
                )
            )
        return comparisons

    @fact
    def comparison_panels(self) -> list[ComparisonPanel]:
        name = self._change.environment.name
        return [build_comparison_panel(comparison, name) for comparison in self.comparisons]

    @fact
    def signature_changes(self) -> list[ChangedSignature]:
        changes = []
        for version in filter(is_comparable, self._change.changed):
            champion = self.champions.get((self._change.environment.pk, version.artifact_id))
            if champion is None:
                continue
            old, new = (self._version_data[row.pk].record for row in (champion.version, version))
            if (
                old
                and new
                and (change := compare_signatures(old.signature, new.signature)).description
            ):
                changes.append(ChangedSignature(version, champion.version, change))
        return changes

    @fact
    def incompatible(self) -> list[ChangedSignature]:
        """The changes that break callers, unless code changes too. A rollback restores a known state."""
        change = self._change
        has_code = any(version.artifact.kind in CODE_KINDS for version in change.changed)
        if not self.versions or has_code or change.restored or change.change_request.imported:
            return []
        return [row for row in self.signature_changes if row.change.is_incompatible]

    @fact
    def callers(self) -> list[Artifact]:
        """The project's artifacts that may call its models."""
        return list(self._change.project.artifacts.filter(kind__in=CODE_KINDS).order_by("pk"))

    @fact
    def untested_combinations(self) -> list[UntestedCombination]:
        return find_untested_combinations(self._change)

    @fact
    def is_unattended(self) -> bool:
        return is_unattended(self._change.change_request)

    @fact
    def missed_floors(self) -> list[MissedFloor]:
        return find_missed_floors(self._change)

    @fact
    def lowered_tiers(self) -> list[InventoryModel]:
        """The models whose tier was lowered after they were last deployed to this environment."""
        artifacts = [version.artifact_id for version in self.versions]
        return _load_lowered_tiers(self._change.environment.pk, artifacts)

    @fact
    def has_reclassified_reports(self) -> bool:
        """Whether a compared report has become a monitoring report since the submission."""
        since = self._change.change_request.requested_at
        return bool(_load_reclassified(self._with_deployed(self.versions), since))

    @fact
    def retraining_causes(self) -> Mapping[int, tuple[str, str]]:
        return RETRAINING_CAUSES.load()([version.pk for version in self.versions])

    @fact
    def _version_data(self) -> Mapping[int, ModelVersionData]:
        return self._load_version_data(self._change.at)

    @fact
    def compared_data(self) -> Mapping[int, ModelVersionData]:
        """The requested versions and their champions. A closed request keeps its last values."""
        request = self._change.change_request
        if request.is_final and (ended_at := get_decision_time(request, ())):
            return load_past_version_data(self._with_champions, at=ended_at)
        return self._version_data

    @property
    def _with_champions(self) -> list[ArtifactVersion]:
        return [*self._change.versions, *(row.version for row in self.champions.values())]

    def _load_version_data(self, at: datetime) -> Mapping[int, ModelVersionData]:
        gates = self._change.gates.definitions
        kinds = {gate.evidence for gate in gates if gate.compare and gate.evidence}
        return load_version_data(self._with_champions, at=at, kinds=kinds)

    def _with_deployed(self, versions: Iterable[ArtifactVersion]) -> list[int]:
        deployed = self._change.applied_version_ids
        return [pk for row in versions for pk in (row.pk, deployed.get(row.artifact_id)) if pk]


@compiled_query("model", "model__registry")
def _load_records(artifact_versions: list[int]) -> QuerySet[ModelVersion]:
    return ModelVersion.objects.filter(artifact_version__in=artifact_versions).order_by("pk")


@compiled_query()
def _load_lowered_tiers(environment_id: int, artifacts: list[int]) -> QuerySet[InventoryModel]:
    deployed_since = ChangeRequest.objects.applying(OuterRef("artifact")).filter(
        environment=environment_id,
        release__items__artifact_version__artifact=OuterRef("artifact"),
        deployed_at__gt=OuterRef("lowered_at"),
    )
    lowered = InventoryModel.objects.filter(artifact__in=artifacts).exclude(lowered_from="")
    return lowered.exclude(Exists(deployed_since))


@compiled_values
def _load_reclassified(versions: list[int], since: datetime) -> QuerySet[Evidence, Any]:
    reports = Evidence.objects.about_content(versions).filter(reclassified_at__gt=since)
    return reports.order_by().values_list("pk")
