"""Compare each model in a release with the environment's champion."""

from django.utils import timezone

from deployments.models import DeploymentState
from portal.change_requests.story import Story
from releases.comparing.champion import champions_in
from releases.comparing.comparison import Comparison, compare
from releases.comparing.drawn import Panel, panel_of
from releases.comparing.known import known_of
from releases.comparing.pages import is_compared


def comparisons_of(detail: Story) -> list[Panel]:
    """Return the comparison panels for the page."""
    name = detail.change_request.environment.name
    return [panel_of(comparison, name) for comparison in compared(detail)]


def compared(detail: Story) -> list[Comparison]:
    """Return one comparison per model. Runs three queries, or none if there are no models.

    For a deployed request, the champion is the version that served before it.
    """
    versions = [item.artifact_version for item in detail.items]
    models = [version for version in versions if is_compared(version)]
    if not models:
        return []
    environment = detail.change_request.environment_id
    deployment = detail.deployment
    before = deployment.pk if deployment and deployment.state == DeploymentState.SUCCEEDED else None
    champions = champions_in(
        [environment], [version.artifact_id for version in models], before=before
    )
    champion_versions = [champion.version for champion in champions.values()]
    model_data = known_of([*models, *champion_versions], at=timezone.now())
    comparisons = []
    for version in models:
        serving = champions.get((environment, version.artifact_id))
        champion_data = model_data[serving.version.pk] if serving else None
        comparisons.append(compare(model_data[version.pk], champion_data, serving, detail.policy))
    return comparisons
