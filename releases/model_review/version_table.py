"""The score and status of each version, for the model's page."""

from collections.abc import Sequence
from typing import Any

from django.db.models import Exists, OuterRef
from django.utils import timezone

from models_registry.models import Finding, ModelVersion, RegisteredModel
from releases.model_review.comparison.version_data import load_version_data
from releases.model_review.scores import select_scores
from releases.model_review.status import load_version_statuses
from releases.policy.baselines.effective import get_effective_policies


def build_version_table(
    model: RegisteredModel, versions: Sequence[ModelVersion]
) -> list[tuple[Any, ...]]:
    """Return each version with its score and statuses. The last environment's gates select the score."""
    drift = Finding.objects.about_live_state(model.artifact.name).filter(environment=OuterRef("pk"))
    in_use = model.registry.project.environments.in_use()
    environments = list(in_use.annotate(has_drift=Exists(drift)).order_by("position"))
    statuses = load_version_statuses(model.artifact_id, environments)
    policies = [row.policy for row in get_effective_policies(environments).values()]
    policy = next(filter(None, reversed(policies)), None)
    imported = [row.artifact_version for row in versions if row.artifact_version]
    scores = select_scores(list(load_version_data(imported, at=timezone.now()).values()), policy)
    rows = []
    for version in versions:
        pk = version.artifact_version_id or 0
        own = statuses.get(pk, {})
        rows.append(
            (version, scores.get(pk), [(row, own[row.pk]) for row in environments if row.pk in own])
        )
    return rows
