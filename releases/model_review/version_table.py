"""The score and status of each version, for the model's page."""

from collections.abc import Sequence
from typing import Any

from django.db.models import Exists, OuterRef
from django.utils import timezone

from catalog.models import ArtifactVersion, Environment
from models_registry.models import Finding, ModelVersion, RegisteredModel
from releases.evidence.prompt_evaluations import PARSER_VERSION
from releases.gates.measurements import MetricMeasurement, float_to_decimal
from releases.model_review.comparison.version_data import load_version_data
from releases.model_review.scores import select_scores
from releases.model_review.status import load_version_statuses
from releases.models import Evidence
from releases.policy.baselines.effective import get_effective_policies


def build_version_table(
    model: RegisteredModel, versions: Sequence[ModelVersion]
) -> list[tuple[Any, ...]]:
    """Return each version with its score and statuses. The last environment's gates select the score."""
    drift = Finding.objects.about_live_state(model.artifact.name).filter(environment=OuterRef("pk"))
    in_use = model.registry.project.environments.in_use()
    environments = list(in_use.annotate(has_drift=Exists(drift)).order_by("position"))
    statuses = load_version_statuses(model.artifact_id, environments)
    imported = [row.artifact_version for row in versions if row.artifact_version]
    scores = _load_scores(model, imported, environments)
    rows = []
    for version in versions:
        pk = version.artifact_version_id or 0
        own = statuses.get(pk, {})
        rows.append(
            (version, scores.get(pk), [(row, own[row.pk]) for row in environments if row.pk in own])
        )
    return rows


def _load_scores(
    model: RegisteredModel, versions: Sequence[ArtifactVersion], environments: Sequence[Environment]
) -> dict[int, MetricMeasurement]:
    if model.is_prompt:
        return _load_prompt_scores(versions)
    policies = [row.policy for row in get_effective_policies(environments).values()]
    policy = next(filter(None, reversed(policies)), None)
    return select_scores(list(load_version_data(versions, at=timezone.now()).values()), policy)


def _load_prompt_scores(versions: Sequence[ArtifactVersion]) -> dict[int, MetricMeasurement]:
    """Return the first score of each version's latest evaluation that has any."""
    reports = Evidence.objects.current().filter(
        artifact_version__in=versions, parser_version=PARSER_VERSION
    )
    scores = {}
    for pk, facts in reports.order_by("pk").values_list("artifact_version", "facts"):
        if values := facts["values"]:
            name = min(values)
            value, dataset = float_to_decimal(values[name]), facts.get("dataset", "")
            scores[pk] = MetricMeasurement(name, "", value, "MLflow evaluation", dataset=dataset)
    return scores
