"""The comparison section of a model version's page."""

from catalog.models import User
from models_registry.display.sections import ModelVersionSection
from models_registry.models import ModelVersion
from releases.model_review.comparison.pages import compare_in_environment
from releases.model_review.comparison.plots import load_plots, pair_plots


def comparison_section(version: ModelVersion, _caller: User) -> ModelVersionSection | None:
    """Return the comparison with the deployed version, or None until the version's digest is known."""
    artifact_version = version.artifact_version
    if artifact_version is None or version.model.is_prompt:
        return None
    artifact_version.artifact = version.model.artifact
    artifact_version.artifact.project = version.model.registry.project
    against = compare_in_environment(artifact_version)
    champion = against.comparison.champion if against and against.panel.is_compared else None
    record = champion.record if champion else None
    plots = load_plots([version, record])
    context = {
        "against": against,
        "version": version,
        "plots": pair_plots(plots[version], plots[record], None),
    }
    gated = [row.metric for row in against.comparison.metrics if row.is_gated] if against else []
    return ModelVersionSection("releases/comparison/section.html", context, first_metrics=gated)
