"""Evaluate one gate on the items of a release, from inputs that are already loaded."""

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial

from catalog.models import ArtifactKind
from releases.approvals.duties.manual_evidence import (
    IGNORED_VEX_MESSAGE,
    block_manual_evidence,
    exclude_self_uploaded_vex,
)
from releases.context.gate_inputs import (
    SCANNER_KINDS,
    TIME_BEFORE_ANY_EXPIRY,
    GateInputs,
    reads_card,
    reads_validation,
)
from releases.evidence.current_reports import NO_REPORTS, CurrentReports, is_about_earlier_build
from releases.evidence.related_reports import find_overriding_reports
from releases.gates import Gate as PolicyGate
from releases.gates import GateItem, GateOutcome, GateReport, evaluate_on_reports
from releases.gates.evaluate import combine_outcomes
from releases.gates.multi_report import select_reports
from releases.gates.vex import describe_suppressed, get_vex_statements, suppress_findings
from releases.gates.violations import find_unwaived_violations
from releases.models import Release, ReleaseItem
from releases.reasons.params import GateParams
from releases.reasons.reason import Actor
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.manifest_gates import evaluate_on_diff, reads_manifest_diff
from releases.rules.gates.model_metrics import add_registry_metrics
from releases.rules.gates.prompt_evaluations import ReleaseEvaluations, exclude_unused_evaluations
from releases.rules.gates.running_vulnerabilities import ignore_vulnerabilities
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
    version = item.artifact_version_id
    card = gate_inputs.cards.get(version) if gate_inputs.cards and reads_card(gate) else None
    if gate_inputs.diff is not None and reads_manifest_diff(gate):
        outcome = evaluate_on_diff(
            gate,
            item_data,
            gate_inputs.diff,
            gate_inputs.context,
            gate_inputs.at,
            card.gate_input if card else None,
        )
        return GateFinding(gate.name, item, outcome, None, inputs=(card.digest,) if card else ())
    reports = gate_inputs.reports[version, gate.evidence] if gate.evidence else NO_REPORTS
    gate_reports, vex_note, vex_reports = reports.gate_inputs, "", NO_REPORTS
    ends, inputs, params = [reports.get_expiry(gate)], [], GateParams()
    if card:
        ends.append(card.next_review_at)
        inputs.append(card.digest)
    if gate.excused_by:
        vex_reports = gate_inputs.reports[version, gate.excused_by]
        involvement = gate_inputs.involvement.with_uploaders(
            gate_inputs.get_uploaders(reports.rows)
        )
        vex = exclude_self_uploaded_vex(vex_reports, gate_inputs.uploaders, involvement)
        gate_reports, vex_note = _apply_vex(gate_reports, vex, item_data, gate_inputs.at)
        if vex != vex_reports.gate_inputs:
            vex_note = f"{vex_note} {IGNORED_VEX_MESSAGE}".strip()
            params["has_ignored_vex"] = True
        ends += [row.valid_until for row in vex_reports.rows]
        inputs += vex_reports.digests
    ignored = gate_inputs.ignored_vulnerabilities.get(item.artifact_version.artifact_id)
    if ignored and gate.evidence in SCANNER_KINDS:
        gate_reports = [ignore_vulnerabilities(report, ignored) for report in gate_reports]
    evaluate = partial(
        evaluate_on_reports,
        gate,
        item_data,
        context=gate_inputs.context,
        now=TIME_BEFORE_ANY_EXPIRY if gate_inputs.ignores_expiry else gate_inputs.at,
        card=card.gate_input if card else None,
        missing=reports.missing,
    )
    outcome = evaluate(gate_reports).with_note(after=vex_note)
    needs_card = reads_card(gate) and item_data.kind == ArtifactKind.MODEL
    finding = GateFinding(
        gate.name,
        item,
        outcome,
        reports.newest,
        min(filter(None, ends), default=None),
        reports,
        vex_reports=vex_reports if vex_note else NO_REPORTS,
        inputs=tuple(inputs),
        sources=reports.rows,
        params=params,
        actor=card.actor if card else Actor.CARD_AUTHOR if needs_card else "",
    )
    if gate_inputs.comparisons is None or not gate.reads_model_metrics:
        return finding
    own_reports = select_reports(gate, gate_reports)
    return add_registry_metrics(
        finding, gate, item_data, own_reports, gate_inputs.comparisons, evaluate
    )


def _apply_vex(
    reports: Sequence[GateReport], vex: Sequence[GateReport], item: GateItem, at: datetime
) -> tuple[Sequence[GateReport], str]:
    """Return the reports without the findings suppressed by VEX, and a message that lists those."""
    statements = get_vex_statements(vex, at)
    if not statements:
        return reports, ""
    read = [suppress_findings(report, statements, item) for report in reports]
    return [report for report, _ in read], describe_suppressed(
        [result for _, suppressed in read for result in suppressed]
    )
