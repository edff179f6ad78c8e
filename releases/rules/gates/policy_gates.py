"""Evaluate a policy's gates on every item of a release. Code reviews have their own module."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from functools import partial

from releases.context.change import ChangeContext
from releases.context.gate_inputs import SCAN_KIND, GateInputs, Vulnerabilities, has_input_history
from releases.models import ChangeKind
from releases.rules.gates.expired_evidence import downgrade_expiry_to_warning
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.model_metrics import require_current_metrics
from releases.rules.gates.redundant_reports import find_redundant_reports
from releases.rules.gates.running_vulnerabilities import (
    downgrade_running_to_warning,
    find_running_vulnerabilities,
)
from releases.rules.gates.single_gate import evaluate_on_items


def evaluate_policy_gates(context: ChangeContext) -> list[GateFinding]:
    """Return one finding per gate and item, before exemptions and waivers."""
    inputs = context.gates.inputs
    if redundant := find_redundant_reports(context, partial(evaluate_gates_in_past, context)):
        uploaders = {pk: people for pk, people in inputs.uploaders.items() if pk not in redundant}
        inputs = replace(inputs, uploaders=uploaders)
    findings = _evaluate_all(context, inputs)
    is_rollback = context.change_request.kind == ChangeKind.ROLLBACK
    if is_rollback and not all(finding.is_passing for finding in findings):
        return _relax_for_rollback(context, inputs, findings)
    return findings


def evaluate_gates_in_past(context: ChangeContext, at: datetime) -> list[GateFinding]:
    """Evaluate the gates on the reports that were current at an earlier time, where that is possible."""
    inputs = context.gates.get_past_inputs(at)
    gates = filter(has_input_history, context.gates.definitions)
    return [row for gate in gates for row in evaluate_on_items(gate, context.gates.items, inputs)]


def _evaluate_all(context: ChangeContext, inputs: GateInputs) -> list[GateFinding]:
    if inputs.comparisons:
        comparisons = replace(inputs.comparisons, manual_reports=inputs.uploaders)
        inputs = replace(inputs, comparisons=comparisons)
    return [
        require_current_metrics(finding, gate, inputs.comparisons)
        for gate in context.gates.definitions
        if not gate.code_review
        for finding in evaluate_on_items(gate, context.gates.items, inputs)
    ]


def _relax_for_rollback(
    context: ChangeContext, inputs: GateInputs, findings: list[GateFinding]
) -> list[GateFinding]:
    """Expired evidence and vulnerabilities that already run only warn."""
    inputs = _ignore_expiry(context, inputs)
    unexpired = _evaluate_all(context, inputs)
    findings = list(map(downgrade_expiry_to_warning, findings, unexpired, strict=False))
    if not context.restored or SCAN_KIND not in context.gates.evidence_kinds:
        return findings
    inputs = replace(inputs, ignored_vulnerabilities=find_running_vulnerabilities(context))
    without_running = _evaluate_all(context, inputs)
    return list(map(downgrade_running_to_warning, findings, without_running, strict=False))


def evaluate_ignoring(
    context: ChangeContext, vulnerabilities: Mapping[int, Vulnerabilities]
) -> list[GateFinding]:
    """Evaluate the gates as if no report had expired, and the artifacts lacked these vulnerabilities."""
    inputs = _ignore_expiry(context, context.gates.inputs)
    return _evaluate_all(context, replace(inputs, ignored_vulnerabilities=vulnerabilities))


def _ignore_expiry(context: ChangeContext, inputs: GateInputs) -> GateInputs:
    comparisons = context.models.evaluator_ignoring_expiry
    uploaders = context.people.get_uploaders(comparisons.reports if comparisons else ())
    return replace(
        inputs,
        comparisons=comparisons,
        uploaders={**inputs.uploaders, **uploaders},
        ignores_expiry=True,
    )
