"""What an approver must know about the models in a release."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from django.urls import reverse

from catalog.models import ArtifactVersion
from common.text_lists import join_first
from models_registry.models import ModelVersion
from models_registry.models.problems import VersionProblem
from releases.context.change import ChangeContext
from releases.context.models import ModelFacts
from releases.model_review.comparison.panel import ComparisonPanel
from releases.models import ValidationOutcome
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding

_MAX_COLUMNS: Final = 5


def find_model_risks(context: ChangeContext) -> Iterator[Reason]:
    models = context.models
    for panel in models.comparison_panels:
        yield from _find_in_comparison(panel)
    for version in models.versions:
        if record := models.records.get(version.pk):
            deployed = models.records.get(context.applied_ids.get(version.artifact_id, 0))
            for risk in _find_in_registry(version, record, deployed):
                yield risk.with_link(
                    reverse("models_registry:version", args=[record.pk]), "View version"
                )
    if models.versions:
        yield from _find_in_history(models)


def _find_in_history(models: ModelFacts) -> Iterator[Reason]:
    for model in models.lowered_tiers:
        yield Risk.LOWERED_TIER(
            "The risk tier of {model} was lowered from {earlier} to {tier}.",
            model=model,
            earlier=model.lowered_from,
            tier=model.risk_tier,
        ).with_link(model.get_absolute_url(), "View model")
    if models.has_reclassified_reports:
        yield Risk.CHANGED_COMPARISON(
            "The model comparison has changed since this request was opened: it no longer uses production "
            "monitoring reports. Review it again."
        )
    for version in models.versions:
        if cause := models.retraining_causes.get(version.pk):
            finding, url = cause
            yield Risk.RETRAINED(
                "{version} was retrained because of a finding: {finding}",
                version=version,
                finding=finding,
            ).with_link(url, "View finding")


def find_rejected_models(context: ChangeContext) -> Iterator[Reason]:
    for version in context.models.versions:
        validation = context.models.validations[version.pk].validation
        if validation and validation.outcome == ValidationOutcome.REJECTED:
            model = validation.inventory_model
            template = "A validator rejected {version}"
            template += (
                "." if model.artifact_id == version.artifact_id else ", under the name {model}."
            )
            risk = Risk.REJECTED_MODEL(template, version=version, model=model)
            finding = RiskFinding.of(risk.code, validation.pk, since=validation.validated_at)
            risk = risk.with_link(model.get_absolute_url(), "View model")
            yield risk.serious([finding] if version in context.changed else ())


def _find_in_registry(
    version: ArtifactVersion, record: ModelVersion, deployed: ModelVersion | None
) -> Iterator[Reason]:
    if deployed and (change := describe_input_change(deployed.signature, record.signature)):
        yield Risk.INPUT_SCHEMA(
            "The input schema of {version} changed: {change}.", version=version, change=change
        )
    if cause := _explain_unknown_metrics(record):
        yield Risk.UNKNOWN_METRICS(
            "The latest metrics of {version} are unknown: {cause}.", version=version, cause=cause
        )
    for warning in record.metric_remarks:
        yield Risk.METRIC_WARNING("{version}: {warning}", version=version, warning=warning)
    if record.git_dirty:
        yield Risk.UNCOMMITTED_CODE(
            "{version} was trained with uncommitted code changes.", version=version
        )


def _explain_unknown_metrics(record: ModelVersion) -> str:
    if not record.model.registry.is_active:
        return "its registry is disabled" if record.mlflow_model_id else ""
    if record.has_problem(VersionProblem.SOURCE_GONE):
        return "its run is no longer readable"
    return "MLflow could not be read" if record.metrics_error else ""


def describe_input_change(before: Mapping[str, Any], after: Mapping[str, Any]) -> str:
    """Describe how the inputs of two model signatures differ; empty if they do not."""
    old, new = _get_inputs(before), _get_inputs(after)
    if list(old.items()) == list(new.items()):
        return ""
    if not old or not new:
        return f"the {'new' if old else 'deployed'} version declares no inputs to compare"
    changes = [
        *(f"removed {name}" for name in old if name not in new),
        *(f"added {name} ({kind})" for name, kind in new.items() if name not in old),
        *(
            f"{name} from {old[name]} to {kind}"
            for name, kind in new.items()
            if old.get(name, kind) != kind
        ),
    ]
    if len(changes) > _MAX_COLUMNS:
        changes[_MAX_COLUMNS:] = [f"and {len(changes) - _MAX_COLUMNS} more"]
    return ", ".join(changes) or "the columns are in a different order"


def _get_inputs(signature: Mapping[str, Any]) -> dict[str, str]:
    return {
        column["name"] or f"input {position}": column["type"]
        for position, column in enumerate(signature.get("inputs", ()), start=1)
    }


def _find_in_comparison(panel: ComparisonPanel) -> Iterator[Reason]:
    anchor = f"#comparison-title-{panel.id}"
    if lines := panel.on_other_data:
        new, old = (
            join_first(sorted({row.dataset_label or "unnamed data" for row in side if row}))
            for side in ([line.challenger for line in lines], [line.champion for line in lines])
        )
        yield Risk.DIFFERENT_DATA(
            "Different datasets: {version} was measured on {datasets} and {champion} on {champion_datasets}, "
            "so {metrics} cannot be compared.",
            datasets=new,
            champion_datasets=old,
            metrics=join_first(list(dict.fromkeys(line.metric for line in lines))),
            version=panel.challenger,
            champion=panel.champion,
        ).with_link(anchor, "View comparison")
    if worse := panel.regressions:
        yield Risk.WORSE_MODEL(
            "{version} is worse than {champion} in {metrics}.",
            metrics=join_first(worse, 2),
            version=panel.challenger,
            champion=panel.champion,
        ).with_link(anchor, "View comparison")
    if unfair := [
        f"{row.attribute} ({row.percent})" for row in panel.fairness if row.tone == "bad"
    ]:
        yield Risk.UNFAIR_MODEL(
            "{version} misses the four-fifths rule for {attributes}.",
            attributes=unfair,
            version=panel.challenger,
            champion=panel.champion,
        ).with_link(anchor, "View fairness")
