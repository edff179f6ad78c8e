"""Metric gates for past requests: the champion of that time, with today's values of both versions."""

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property

from catalog.models import ArtifactVersion
from releases.contents.deployed_versions import DeployedVersion
from releases.context.change import ChangeContext
from releases.gates import Gate, GateItem
from releases.model_review.comparison.champion import index_champions
from releases.model_review.comparison.evaluation import ComparisonEvaluator
from releases.model_review.comparison.version_data import ModelVersionData, load_version_data
from releases.models import ReleaseItem
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.single_gate import evaluate_on_items


class PastComparisons:
    """Loads the metrics of a batch of requests together, when a gate first needs them."""

    def __init__(self, contexts: Sequence[ChangeContext]) -> None:
        self._contexts = contexts

    def evaluate(
        self, context: ChangeContext, gate: Gate, item: ReleaseItem, data: GateItem
    ) -> GateFinding | None:
        """Return None if the gate needs anything but metrics, or the champion was not recorded."""
        request = context.change_request
        if (
            not (gate.compare and gate.reads_model_metrics)
            or gate.require_ci
            or request.running is None
        ):
            return None
        rows = [row for row in request.running if row["artifact"] == data.artifact]
        champions = index_champions(
            DeployedVersion(
                environment_id=request.environment_id,
                version=self._versions[row["artifact"], row["version"]],
                release="",
                number=row["change_request"],
                since=None,
                is_certain=row["is_certain"],
            )
            for row in rows
        )
        evaluator = ComparisonEvaluator(request, champions, self._data)
        inputs = replace(context.gates.inputs, comparisons=evaluator)
        return evaluate_on_items(gate, [(item, data)], inputs)[0]

    @cached_property
    def _versions(self) -> dict[tuple[str, str], ArtifactVersion]:
        requested = [version for context in self._contexts for version in context.versions]
        labels = {
            row["version"]
            for context in self._contexts
            for row in context.change_request.running or ()
        }
        versions = ArtifactVersion.objects.select_related("artifact").filter(
            artifact__in={row.artifact_id for row in requested},
            version__in=labels.union(row.version for row in requested),
        )
        return {(row.artifact.name, row.version): row for row in versions}

    @cached_property
    def _data(self) -> dict[int, ModelVersionData]:
        return load_version_data(list(self._versions.values()), at=None)
