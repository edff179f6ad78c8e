"""Select the environment to compare against and build the comparison for a page."""

from collections.abc import Sequence
from dataclasses import dataclass

from django.urls import reverse
from django.utils import timezone

from catalog.models import ArtifactKind, ArtifactVersion, Environment
from releases.model_review.comparison.champion import ChampionModelVersion, load_champions
from releases.model_review.comparison.comparison import ModelVersionComparison, compare_versions
from releases.model_review.comparison.panel import ComparisonPanel, build_comparison_panel
from releases.model_review.comparison.version_data import load_version_data
from releases.policy.baselines.effective import get_effective_policy
from releases.policy.document import Policy


@dataclass(frozen=True, kw_only=True)
class EnvironmentChoice:
    """An option in the environment selector. It includes the version deployed there."""

    name: str
    is_current: bool
    deployed_version: str


@dataclass(frozen=True, kw_only=True)
class EnvironmentComparison:
    """A comparison against one environment, with the other environments as choices."""

    environment: Environment
    comparison: ModelVersionComparison
    panel: ComparisonPanel
    choices: list[EnvironmentChoice]
    url: str
    """The page with the environment selector."""


def compare_in_environment(
    version: ArtifactVersion, environment_name: str = ""
) -> EnvironmentComparison | None:
    """Compare a version with an environment's champion. None if the project has no environments.

    Args:
        version: With its artifact and project loaded.
        environment_name: Defaults to the last environment that runs another version, or else the
            last one.
    """
    environments = list(version.artifact.project.environments.in_use().order_by("position"))
    if not environments:
        return None
    deployed = load_champions([candidate.pk for candidate in environments], [version.artifact_id])
    champions = {environment: champion for (environment, _), champion in deployed.items()}
    environment = _select_environment(environments, champions, version, environment_name)
    comparison = compare_with_champion(
        version, champions.get(environment.pk), get_effective_policy(environment).policy
    )
    return EnvironmentComparison(
        environment=environment,
        comparison=comparison,
        panel=build_comparison_panel(comparison, environment.name),
        url=reverse("releases:artifact-version", args=[version.pk]),
        choices=[
            EnvironmentChoice(
                name=candidate.name,
                is_current=candidate.pk == environment.pk,
                deployed_version=champions[candidate.pk].version.version
                if candidate.pk in champions
                else "",
            )
            for candidate in environments
        ],
    )


def compare_with_champion(
    version: ArtifactVersion, serving: ChampionModelVersion | None, policy: Policy | None
) -> ModelVersionComparison:
    """Compare a version with a champion, in two queries. Expects the artifact to be loaded."""
    versions = [version, serving.version] if serving else [version]
    version_data = load_version_data(versions, at=timezone.now())
    champion_data = version_data[serving.version.pk] if serving else None
    return compare_versions(version_data[version.pk], champion_data, serving, policy)


def is_comparable(version: ArtifactVersion) -> bool:
    """Return whether the version is a model. Other artifacts have no metrics to compare."""
    return version.artifact.kind == ArtifactKind.MODEL


def _select_environment(
    environments: Sequence[Environment],
    champions: dict[int, ChampionModelVersion],
    version: ArtifactVersion,
    environment_name: str,
) -> Environment:
    requested = next(
        (candidate for candidate in environments if environment_name in candidate.names), None
    )
    if requested is not None:
        return requested
    others = [
        candidate
        for candidate in environments
        if candidate.pk in champions and champions[candidate.pk].version.digest != version.digest
    ]
    return others[-1] if others else environments[-1]
