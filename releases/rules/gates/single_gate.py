"""Evaluate one gate on the items of a release, from inputs that are already loaded."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace

from releases.approvals.duties.manual_evidence import (
    block_manual_evidence,
)
from releases.context.gate_inputs import (
    TIME_BEFORE_ANY_EXPIRY,
    GateInputs,
    reads_card,
    reads_validation,
)
from releases.evidence.current_reports import CurrentReports, is_about_earlier_build
from releases.evidence.related_reports import find_overriding_reports
from releases.gates import Gate as PolicyGate
from releases.gates import GateItem, GateOutcome
from releases.gates.evaluate import combine_outcomes
from releases.gates.violations import find_unwaived_violations
from releases.models import Release, ReleaseItem
from releases.reasons.reason import Actor
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.manifest_gates import evaluate_on_diff, reads_manifest_diff
from releases.rules.gates.prompt_evaluations import ReleaseEvaluations, exclude_unused_evaluations
from releases.rules.gates.report_gate import evaluate_report_gate
from releases.states import GateVerdict


def evaluate_on_items(
    gate: PolicyGate, items: Iterable[tuple[ReleaseItem, GateItem]], gate_inputs: GateInputs
) -> list[GateFinding]:
    applicable = [
        (item, item_data) for item, item_data in items if gate.applies_to.includes(item_data)
    ]
    if applicable and gate.per_release:
        by_source = dict.fromkeys(item.source_id for item, _ in reversed(applicable))
        return [
            _evaluate_on_release(
                gate, [item for item, _ in applicable if item.source_id == source], gate_inputs
            )
            for source in by_source
        ]
    if applicable:
        gate_inputs = exclude_unused_evaluations(gate, gate_inputs)
        return [
            _with_uploaders(
                _with_display_name(
                    _evaluate_with_validation(gate, item, item_data, gate_inputs), item_data
                ),
                gate,
                item_data,
                gate_inputs,
            )
            for item, item_data in applicable
        ]
    return [GateFinding(gate.name, None, GateOutcome.not_applicable(), None)]


def _evaluate_on_release(
    gate: PolicyGate, items: Sequence[ReleaseItem], gate_inputs: GateInputs
) -> GateFinding:
    """Evaluate the gate on the release's own reports, which are among those of each item.

    It also reads the evaluations that Gatehouse imported for the release's prompts.

    A composed release has one result for each source release, attached to an item from it.
    """
    any_item = items[0]
    if any_item.source:
        context = replace(gate_inputs.context, release_version=any_item.source.version)
        gate_inputs = replace(gate_inputs, context=context)
    release = gate_inputs.context.release_item
    own_reports = {
        key: replace(reports, rows=[row for row in reports.rows if row.release_id])
        for key, reports in gate_inputs.reports.items()
    }
    own_key = (any_item.artifact_version_id, gate.evidence or "")
    uploaded = own_reports[own_key]
    versions = [item.artifact_version for item in items]
    evaluations = ReleaseEvaluations(gate, versions, gate_inputs, has_upload=bool(uploaded.rows))
    own_reports[own_key] = replace(uploaded, rows=[*uploaded.rows, *evaluations.rows])
    related = {
        key: [reports for reports in groups if reports.rows[0].release_id]
        for key, groups in gate_inputs.related.items()
    }
    release_inputs = replace(gate_inputs, reports=own_reports, related=related)
    finding = _evaluate_with_related_reports(gate, any_item, release, release_inputs)
    finding = evaluations.explain(finding)
    return _with_uploaders(
        finding._replace(item=any_item if any_item.source else None), gate, release, gate_inputs
    )


def _with_display_name(finding: GateFinding, item: GateItem) -> GateFinding:
    """Waivers compare the message, so only the texts for users get the name from the registry."""
    if not item.registry_name:
        return finding
    outcome = finding.outcome
    name = rf"(?<![\w-]){re.escape(item.artifact)}(?= (?:\d|is deployed|{re.escape(item.version)}))"

    def rename(text: str) -> str:
        return re.sub(name, lambda _: item.registry_name, text)

    renamed = replace(
        outcome,
        explanation=rename(outcome.description),
        satisfied_by=rename(outcome.satisfied_by),
        layout=outcome.layout and outcome.layout.map_texts(rename),
    )
    return finding._replace(outcome=renamed)


def _with_uploaders(
    finding: GateFinding, gate: PolicyGate, item: GateItem, gate_inputs: GateInputs
) -> GateFinding:
    manual = [row for row in finding.sources if row.pk in gate_inputs.uploaders]
    if not manual:
        return finding
    if gate.require_ci:
        pending = gate_inputs.pending_confirmations
        outcome = block_manual_evidence(finding.outcome, item, manual, pending)
        finding = finding._replace(outcome=outcome)
        if (ids := {pk for row in manual for pk in row.confirmation_ids}) and ids <= pending:
            finding = finding.with_params(confirmation=min(ids))
    return finding._replace(uploaders=frozenset(gate_inputs.get_uploaders(manual)))


def _evaluate_with_validation(
    gate: PolicyGate, item: ReleaseItem, item_data: GateItem, gate_inputs: GateInputs
) -> GateFinding:
    if not reads_validation(gate):
        return _evaluate_with_related_reports(gate, item, item_data, gate_inputs)
    status = gate_inputs.validations[item.artifact_version_id]
    at = TIME_BEFORE_ANY_EXPIRY if gate_inputs.ignores_expiry else gate_inputs.at
    item_data = replace(item_data, validation=status.as_gate_input(at))
    finding = _evaluate_with_related_reports(gate, item, item_data, gate_inputs)
    ends = (finding.expires_at, status.get_next_change(gate_inputs.at))
    return finding._replace(
        expires_at=min(filter(None, ends), default=None),
        inputs=(*finding.inputs, *status.inputs),
        reads_validation=True,
        actor=finding.actor or (Actor.VALIDATOR if status.awaits_validator(at) else ""),
    )


def _evaluate_with_related_reports(
    gate: PolicyGate, item: ReleaseItem, item_data: GateItem, gate_inputs: GateInputs
) -> GateFinding:
    """Add the failures that the content has under other artifact and release names, however old."""
    finding = _evaluate_on_item(gate, item, item_data, gate_inputs)
    key = (item.artifact_version_id, gate.evidence or "")
    if gate.compare or gate.reproducibility:
        return finding
    for related in gate_inputs.related.get(key, ()):
        own = gate_inputs.reports[key]
        both = CurrentReports([*own.rows, *related.rows], {**own.ran, **related.ran})
        inputs = replace(gate_inputs, reports={**gate_inputs.reports, key: both})
        outcome = _evaluate_on_item(
            gate, item, item_data, replace(inputs, ignores_expiry=True)
        ).outcome
        is_worse = outcome.outcome != finding.outcome.outcome or find_unwaived_violations(
            outcome.violations, finding.outcome.violations
        )
        if outcome.outcome == gate.failure_verdict and is_worse:
            is_earlier = is_about_earlier_build(related.rows[0])
            relation = "the earlier build" if is_earlier else "the same content as"
            note = f"This includes reports about {relation} {_name_subject(related)}."
            failure = outcome.with_note(after=note)
            is_explained = finding.outcome.outcome == GateVerdict.PASS
            finding = finding._replace(
                outcome=failure if is_explained else combine_outcomes([failure, finding.outcome]),
                evidence=related.newest,
                reports=both,
            )
        # A person who replaced a report there must not shed the consequences here.
        overriding = find_overriding_reports(related)
        manual = [row for row in overriding if row.pk in gate_inputs.uploaders]
        finding = finding._replace(sources=[*finding.sources, *manual])
    return finding


def _name_subject(reports: CurrentReports) -> str:
    subject = reports.rows[0].about
    return f"release {subject}" if isinstance(subject, Release) else subject.reference


def _evaluate_on_item(
    gate: PolicyGate, item: ReleaseItem, item_data: GateItem, gate_inputs: GateInputs
) -> GateFinding:
    if gate_inputs.comparisons is not None and (gate.compare or gate.reproducibility):
        result = gate_inputs.comparisons.evaluate(gate, item_data, item.artifact_version)
        return GateFinding(
            gate.name,
            item,
            result.outcome,
            result.evidence,
            result.expires_at,
            inputs=result.inputs,
            sources=result.sources,
            replaced_failures=result.replaced_failures,
        )
    card = None
    if gate_inputs.cards and reads_card(gate):
        card = gate_inputs.cards.get(item.artifact_version_id)
    if gate_inputs.diff is None or not reads_manifest_diff(gate):
        return evaluate_report_gate(gate, item, item_data, gate_inputs, card)
    card_input = card.gate_input if card else None
    outcome = evaluate_on_diff(
        gate, item_data, gate_inputs.diff, gate_inputs.context, gate_inputs.at, card_input
    )
    return GateFinding(gate.name, item, outcome, None, inputs=(card.digest,) if card else ())
