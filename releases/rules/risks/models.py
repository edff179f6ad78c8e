"""What an approver must know about the models in a release."""

from collections.abc import Iterator, Sequence

from django.urls import reverse

from catalog.models import ArtifactVersion
from common.text_lists import join_first
from models_registry.models import DigestBasis, ModelVersion
from models_registry.models.problems import VersionProblem
from releases.context.change import ChangeContext
from releases.context.models import ModelFacts
from releases.model_review.comparison.panel import ComparisonPanel
from releases.models import ValidationOutcome
from releases.reasons import Reason, Risk
from releases.reasons.findings import RiskFinding
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.model_metrics import explain_failed_read


def find_missing_comparisons(
    context: ChangeContext, gates: Sequence[GateFinding]
) -> Iterator[Reason]:
    for gate in gates:
        missing = gate.outcome.missing_comparison
        if not (missing and gate.item and gate.is_passing):
            continue
        version = gate.item.artifact_version
        risk = Risk.MISSING_COMPARISON(
            "{version} may be worse than the deployed version. {detail}",
            version=version,
            detail=missing.message,
            gate=gate.gate,
        )
        deployed = context.applied_version_ids.get(version.artifact_id)
        finding = RiskFinding.of(
            risk.code, gate.gate, version.digest, deployed, label="the missing comparison"
        )
        yield risk.with_link("#gates-title", "View gates").serious([finding])


def find_model_risks(context: ChangeContext, gates: Sequence[GateFinding]) -> Iterator[Reason]:
    models = context.models
    reported = {
        str(gate.item.artifact_version_id)
        for gate in gates
        if gate.item and gate.outcome.missing_comparison and gate.is_passing
    }
    for panel in models.comparison_panels:
        if panel.id not in reported:
            yield from _find_different_data(panel)
        yield from _find_in_comparison(panel)
    for version in models.versions:
        if record := models.records.get(version.pk):
            for risk in _find_in_registry(version, record):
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


def _find_in_registry(version: ArtifactVersion, record: ModelVersion) -> Iterator[Reason]:
    if cause := _explain_unknown_metrics(record):
        yield Risk.UNKNOWN_METRICS(
            "The latest metrics of {version} are unknown: {cause}.", version=version, cause=cause
        )
    for warning in record.metric_remarks:
        yield Risk.METRIC_WARNING("{version}: {warning}", version=version, warning=warning)
    if record.digest_basis == DigestBasis.RECORD:
        yield Risk.UNHASHED_MODEL(
            "The files of {version} were not hashed, so a change to them would go unnoticed.",
            version=version,
        )
    if record.git_dirty:
        yield Risk.UNCOMMITTED_CODE(
            "{version} was trained with uncommitted code changes.", version=version
        )


def _explain_unknown_metrics(record: ModelVersion) -> str:
    if not record.model.registry.is_active:
        return "its registry is disabled" if record.mlflow_model_id else ""
    if record.has_problem(VersionProblem.SOURCE_GONE):
        return "its run is no longer readable"
    return explain_failed_read(record) if record.metrics_error else ""


def _find_different_data(panel: ComparisonPanel) -> Iterator[Reason]:
    anchor = f"#comparison-title-{panel.id}"
    if lines := panel.on_other_data:
        new, old = (
            join_first(sorted({row.data_label for row in side if row}))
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


def _find_in_comparison(panel: ComparisonPanel) -> Iterator[Reason]:
    anchor = f"#comparison-title-{panel.id}"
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
