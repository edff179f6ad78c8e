"""Gates that read a model's metrics from its registry."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta

from models_registry.models import ModelVersion
from models_registry.models.problems import VersionProblem
from releases.gates import Gate, GateItem, GateOutcome, GateReport
from releases.gates.evaluate import combine_outcomes
from releases.gates.measurements import digest_values
from releases.gates.messages import suggest_logging
from releases.gates.registry_metrics import Evaluate, RegistryMetricCheck
from releases.model_review.comparison.evaluation import ComparisonEvaluator
from releases.reasons import Blocker
from releases.rules.gates.gate_finding import GateFinding
from releases.states import OPEN_STATES, RETRY_HINT, GateVerdict


def add_registry_metrics(
    finding: GateFinding,
    gate: Gate,
    item: GateItem,
    reports: Sequence[GateReport],
    evaluator: ComparisonEvaluator,
    evaluate: Evaluate,
) -> GateFinding:
    """Evaluate an expression gate again with the registry's metrics, and with replaced values."""
    data = evaluator.version_data[finding.item.artifact_version_id] if finding.item else None
    if data is None or not (data.record or data.replaced_metrics):
        return finding
    check = RegistryMetricCheck(
        gate, item, reports, data.measures, evaluator.has_manual_reports(data)
    )
    outcome = check.evaluate(evaluate) if check.measurements else finding.outcome
    if outcome.outcome == GateVerdict.PASS:
        finding = finding._replace(replaced_failures=tuple(check.find_replaced_failures(evaluate)))
    if not check.measurements:
        is_refreshable = data.record and data.record.is_refreshable
        if reports or gate.needs_uploaded_report or not is_refreshable:
            return finding
        remedy = (
            f"{finding.outcome.satisfied_by} {suggest_logging('the values', is_alternative=True)}"
        )
        return finding._replace(outcome=replace(finding.outcome, satisfied_by=remedy))
    digest = digest_values(check.measurements)
    # Before 0.5.0 the gate read only the reports, and approvals from then must stay valid.
    imported = digest_values(replace(check, measures=data.as_imported.measures).measurements)
    ends = [finding.expires_at]
    if hours := gate.max_age_hours:
        ends += [
            row.measured_at + timedelta(hours=hours)
            for row in check.measurements
            if row.measured_at
        ]
    return finding._replace(
        outcome=outcome,
        expires_at=min(filter(None, ends), default=None),
        inputs=finding.inputs if reports and digest == imported else (*finding.inputs, digest),
    )


def require_current_metrics(
    finding: GateFinding, gate: Gate, evaluator: ComparisonEvaluator | None
) -> GateFinding:
    """Make the result unknown until the metrics have been read once since the submission.

    A later outage changes no result, so it invalidates no approval. A lost privilege does, because
    it can hide a failing value for any length of time. In both cases, a model that the request does not
    change is judged on its stored values.
    """
    if evaluator is None or finding.item is None or not gate.reads_model_metrics:
        return finding
    request = evaluator.change_request
    if not request.needs_current_metrics or request.state not in OPEN_STATES:
        return finding
    for record in evaluator.get_records(gate, finding.item.artifact_version):
        read_at, checked_at = record.metrics_read_at, record.metrics_checked_at
        is_denied = record.has_problem(VersionProblem.ACCESS_DENIED)
        is_current = read_at and read_at >= request.requested_at and not is_denied
        if is_current or not record.is_refreshable:
            continue
        is_pending = checked_at is None or checked_at < request.requested_at
        if read_at and not is_pending and evaluator.is_deployed(finding.item.artifact_version):
            continue
        cause = "they are being read from MLflow" if is_pending else explain_failed_read(record)
        outcome = GateOutcome(
            GateVerdict.INCONCLUSIVE,
            f"The latest metrics of {record} are unknown: {cause}.",
            "" if is_pending else f"{RETRY_HINT} The version's page shows the error.",
        )
        if not is_pending and not finding.is_passing:  # a waiver must cover the known failure too
            outcome = combine_outcomes([finding.outcome, outcome])
        return finding._replace(
            outcome=outcome, is_pending=is_pending, code=Blocker.GATE_SOURCE_UNAVAILABLE
        )
    return finding


def explain_failed_read(record: ModelVersion) -> str:
    """Return why the last read of the version's metrics failed, as a clause."""
    if record.has_problem(VersionProblem.ACCESS_DENIED):
        return "the registry's account may not read them"
    return "MLflow could not be read"
