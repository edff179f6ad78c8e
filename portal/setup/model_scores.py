"""A model's current scores, which help to choose its floor."""

from collections.abc import Sequence
from typing import NamedTuple

from django.utils import timezone

from catalog.models import ArtifactVersion
from models_registry.models import RegisteredModel
from portal.setup.state import SetupState
from releases.gates.measurements import MetricMeasurement, MetricMeasurementSet
from releases.model_review.comparison.champion import load_champions
from releases.model_review.comparison.version_data import load_version_data
from releases.models.model_subscription import get_releasable_versions


class CurrentScores(NamedTuple):
    """The scores of one version. ``origin`` says which."""

    origin: str
    measures: MetricMeasurementSet

    def describe(self, metric: str) -> str:
        """Return the metric with its score. One from training data would suggest too strict a floor."""
        rows = self.measures.get((metric, ""))
        held_out = [row for row in rows if row.value is not None and row.is_held_out]
        if held_out:
            return f"{metric}: {', '.join(dict.fromkeys(map(_format_score, held_out)))}"
        return f"{metric} (training data only)" if rows else metric


def load_current_scores(state: SetupState, model: RegisteredModel) -> CurrentScores:
    """Return those of the version in the last environment that has one, or else of the newest."""
    rows = get_releasable_versions().filter(model=model).values("artifact_version")
    versions = ArtifactVersion.objects.filter(pk__in=rows).select_related("artifact")
    label, environment = _find_running_version(state, model)
    if version := versions.filter(version=label).first() if label else None:
        origin = f"version {version.version}, which runs in {environment}"
    else:
        version = versions.latest("model_version__number")
        origin = f"the newest version, {version.version}"
    data = load_version_data([version], at=timezone.now())[version.pk]
    return CurrentScores(origin, data.measures)


def _find_running_version(state: SetupState, model: RegisteredModel) -> tuple[str, str]:
    """Return its label and environment. Before an import, only the connection test knows it."""
    champions = load_champions([row.pk for row in state.environments], [model.artifact.pk])
    for environment in reversed(state.environments):
        if champion := champions.get((environment.pk, model.artifact.pk)):
            return champion.version.version, environment.name
        test = getattr(getattr(environment, "target", None), "last_test", None)
        live: Sequence[dict[str, str]] = (test.inventory or {}).get("models", ()) if test else ()
        for row in live:
            if row["artifact"] == model.artifact.name and row["version"]:
                return row["version"], environment.name
    return "", ""


def _format_score(row: MetricMeasurement) -> str:
    value = float(row.value or 0)
    number = f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.4g}"  # noqa: PLR2004 -- four digits
    return f"{number} on {row.dataset_label or 'an unnamed dataset'}"
