"""What an approver must know about the models in a release."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from django.db.models import Exists, OuterRef
from django.urls import reverse

from catalog.models import ArtifactVersion
from deployments.findings.display import FindingRow
from integrations.alerts.triggering import find_triggering_findings
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.tiers import MODEL_KINDS
from models_registry.models import ModelVersion
from models_registry.sync.metric_updates import SOURCE_GONE
from portal.change_requests.detail import ChangeRequestDetail
from releases.changes.list_rows import join_first
from releases.model_review.comparison.panel import ComparisonPanel
from releases.models import ChangeRequest, Evidence
from releases.risks.risk import Risk

_MAX_COLUMNS: Final = 5


def find_model_risks(
    detail: ChangeRequestDetail, comparisons: Sequence[ComparisonPanel]
) -> Iterator[Risk]:
    """Yield the risks. Runs four queries if the release has models, and none otherwise."""
    versions = [
        item.artifact_version
        for item in detail.items
        if item.artifact_version.artifact.kind in MODEL_KINDS
    ]
    for panel in comparisons:
        yield from _find_in_comparison(panel)
    if not versions:
        return
    yield from _find_in_registry(detail, versions)
    yield from _find_lowered_tiers(detail, versions)
    yield from _find_corrected_comparisons(detail, versions)
    findings = find_triggering_findings([version.pk for version in versions])
    for version in versions:
        if finding := findings.get(version.pk):
            message = f"{version} was retrained because of a finding: {finding.sentence}"
            yield Risk("retrained", message, FindingRow(finding).url, "View finding")


def _find_in_registry(
    detail: ChangeRequestDetail, versions: Sequence[ArtifactVersion]
) -> Iterator[Risk]:
    deployed = {
        name: running.version_id for name, running in detail.deployed_state.by_artifact.items()
    }
    rows = (
        ModelVersion.objects.filter(
            artifact_version__in=[*deployed.values(), *(version.pk for version in versions)]
        )
        .select_related("model__registry")
        .defer("metrics", "files", "run_tags")
    )
    records = {row.artifact_version_id: row for row in rows}
    for version in versions:
        if (record := records.get(version.pk)) is None:
            continue
        url = reverse("models_registry:version", args=[record.pk])
        before = records.get(deployed.get(version.artifact.name))
        if before and (change := describe_input_change(before.signature, record.signature)):
            yield Risk(
                "input_schema",
                f"The input schema of {version} changed: {change}.",
                url,
                "View version",
            )
        if cause := _explain_unknown_metrics(record):
            yield Risk(
                "unknown_metrics",
                f"The latest metrics of {version} are unknown: {cause}.",
                url,
                "View version",
            )
        for remark in record.metric_remarks:
            yield Risk("metric_warning", f"{version}: {remark}", url, "View version")
        if record.git_dirty:
            message = f"{version} was trained with uncommitted code changes."
            yield Risk("uncommitted_code", message, url, "View version")


def _explain_unknown_metrics(record: ModelVersion) -> str:
    if not record.model.registry.is_active:
        return "its registry is disabled" if record.mlflow_model_id else ""
    if SOURCE_GONE in record.metric_remarks:
        return "its run is no longer readable"
    return "MLflow could not be read" if record.metrics_error else ""


def _find_corrected_comparisons(
    detail: ChangeRequestDetail, versions: Sequence[ArtifactVersion]
) -> Iterator[Risk]:
    deployed = detail.deployed_state.by_artifact
    champions = (deployed.get(version.artifact.name) for version in versions)
    compared = [*(row.pk for row in versions), *(row.version_id for row in champions if row)]
    corrected = Evidence.objects.about_content(compared).filter(
        reclassified_at__gt=detail.change_request.requested_at
    )
    if corrected.exists():
        yield Risk(
            "changed_comparison",
            "The model comparison has changed since this request was opened: it no longer uses "
            "production monitoring reports. Review it again.",
        )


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


def _find_lowered_tiers(
    detail: ChangeRequestDetail, versions: Sequence[ArtifactVersion]
) -> Iterator[Risk]:
    """Report a tier that was lowered after the model was last deployed to this environment."""
    artifacts = [version.artifact_id for version in versions]
    deployed_since = ChangeRequest.objects.applying(OuterRef("artifact")).filter(
        environment=detail.change_request.environment_id,
        release__items__artifact_version__artifact=OuterRef("artifact"),
        deployed_at__gt=OuterRef("lowered_at"),
    )
    lowered = InventoryModel.objects.filter(artifact__in=artifacts).exclude(lowered_from="")
    for record in lowered.exclude(Exists(deployed_since)):
        yield Risk(
            "lowered_tier",
            f"The risk tier of {record} was lowered from {record.lowered_from} to {record.risk_tier}.",
            record.get_absolute_url(),
            "View model",
        )


def _find_in_comparison(panel: ComparisonPanel) -> Iterator[Risk]:
    anchor = f"#comparison-title-{panel.id}"
    if lines := panel.on_other_data:
        new, old = (
            join_first(sorted({row.dataset_label or "unnamed data" for row in side if row}))
            for side in ([line.challenger for line in lines], [line.champion for line in lines])
        )
        names = join_first(list(dict.fromkeys(line.metric for line in lines)))
        message = (
            f"Different datasets: {panel.challenger} was measured on {new} and {panel.champion} on {old}, "
            f"so {names} cannot be compared."
        )
        yield Risk("different_data", message, anchor, "View comparison")
    worse = list(dict.fromkeys(row.name for row in panel.metrics if row.tone == "bad"))
    worse += [chart.title for chart in panel.slices if chart.has_worse]
    if worse:
        message = f"{panel.challenger} is worse than {panel.champion} in {join_first(worse)}."
        yield Risk("worse_model", message, anchor, "View comparison")
    if unfair := [
        f"{row.attribute} ({row.percent})" for row in panel.fairness if row.tone == "bad"
    ]:
        message = f"{panel.challenger} misses the four-fifths rule for {join_first(unfair)}."
        yield Risk("unfair_model", message, anchor, "View fairness")
