"""Compare each model in a release with the environment's champion."""

from django.utils import timezone

from deployments.models import DeploymentState
from portal.change_requests.detail import ChangeRequestDetail
from releases.model_review.comparison.champion import load_champions
from releases.model_review.comparison.comparison import ModelVersionComparison, compare_versions
from releases.model_review.comparison.pages import is_comparable
from releases.model_review.comparison.panel import ComparisonPanel, build_comparison_panel
from releases.model_review.comparison.version_data import load_version_data


def build_comparison_panels(detail: ChangeRequestDetail) -> list[ComparisonPanel]:
    name = detail.change_request.environment.name
    return [
        build_comparison_panel(comparison, name) for comparison in compare_with_champions(detail)
    ]


def compare_with_champions(detail: ChangeRequestDetail) -> list[ModelVersionComparison]:
    """Return one comparison per model. Runs three queries, or none if there are no models.

    For a deployed request, the champion is the version that served before it.
    """
    versions = [item.artifact_version for item in detail.items]
    models = [version for version in versions if is_comparable(version)]
    if not models:
        return []
    environment = detail.change_request.environment_id
    deployment = detail.deployment
    before = deployment.pk if deployment and deployment.state == DeploymentState.SUCCEEDED else None
    champions = load_champions(
        [environment], [version.artifact_id for version in models], before=before
    )
    champion_versions = [champion.version for champion in champions.values()]
    model_data = load_version_data([*models, *champion_versions], at=timezone.now())
    comparisons = []
    for version in models:
        serving = champions.get((environment, version.artifact_id))
        champion_data = model_data[serving.version.pk] if serving else None
        comparisons.append(
            compare_versions(model_data[version.pk], champion_data, serving, detail.policy)
        )
    return comparisons
