"""Evaluate every gate of a policy on every item of a release. Read-only."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from functools import partial
from itertools import chain
from typing import Any

from django.db.models import Q

from catalog.access.issuers import find_pending_confirmations
from models_registry.inventory.tiers import find_risk_tiers
from models_registry.models.proof import get_digest_proofs
from releases.approvals.duties.involvement import ChangeInvolvement
from releases.approvals.duties.manual_evidence import (
    find_manual_uploaders,
)
from releases.contents.authorship import ReleaseAuthors
from releases.evaluation.expired_evidence import TIME_BEFORE_ANY_EXPIRY, downgrade_expiry_to_warning
from releases.evaluation.gate_finding import GateFinding
from releases.evaluation.known_authors import check_known_authors
from releases.evaluation.model_metrics import require_current_metrics
from releases.evaluation.prior_verification import check_prior_verification
from releases.evaluation.redundant_reports import find_redundant_reports
from releases.evaluation.running_vulnerabilities import (
    SCAN_KIND,
    downgrade_running_to_warning,
    load_running_vulnerabilities,
)
from releases.evaluation.single_gate import (
    GateInputs,
    evaluate_on_items,
    reads_card,
    reads_validation,
)
from releases.evidence.current_reports import CurrentReports, load_current_reports
from releases.evidence.related_reports import load_related_reports
from releases.gates import GateContext, GateItem
from releases.model_review.cards.card_state import ModelCardStateMap, load_card_states
from releases.model_review.comparison.evaluation import (
    build_comparison_evaluator,
)
from releases.models import ChangeKind, ChangeRequest, Evidence, ReleaseItem
from releases.policy.document import Policy
from releases.validation.status import load_validation_statuses


def evaluate_gates(  # noqa: PLR0913 -- optional context
    change_request: ChangeRequest,
    policy: Policy,
    items: Sequence[ReleaseItem],
    authors: ReleaseAuthors,
    at: datetime,
    involvement: ChangeInvolvement | None = None,
    *,
    diff: Mapping[str, Any] | None = None,
    restored: ChangeRequest | None = None,
    before: int | None = None,
) -> list[GateFinding]:
    """Return one finding per gate and item, and those about the release as a whole.

    Args:
        involvement: whose VEX statements do not count.
        diff: the rendered diff, empty while there is none yet; None if the target renders nothing.
        restored: the request that a rollback returns to.
        before: the request's deployment, if it has one, to compare with the champions that it replaced.
    """
    reports = load_current_reports(change_request, items, _get_evidence_kinds(policy))
    judges = build_comparison_evaluator(change_request, policy, items, at, before)
    versions = [item.artifact_version for item in items]
    kinds = {gate.evidence for gate in policy.gates if gate.evidence}
    related = load_related_reports(change_request.release_id, items, kinds, reports)
    rows = [row for of_kind in chain(reports.values(), *related.values()) for row in of_kind.rows]
    sources = [*rows, *(judges.reports if judges else ())]
    uploaders = find_manual_uploaders(sources)
    redundant: set[int] = set()
    if uploaders and restored and restored.deployed_at:
        past = partial(evaluate_gates_in_past, change_request, policy, items)
        redundant = find_redundant_reports(
            change_request, policy, items, uploaders, restored.deployed_at, past
        )
    gate_inputs = GateInputs(
        reports,
        judges,
        _load_model_cards(policy, items, at),
        _build_context(change_request),
        at,
        uploaders={pk: people for pk, people in uploaders.items() if pk not in redundant},
        involvement=involvement or ChangeInvolvement(),
        diff=diff,
        validations=load_validation_statuses(versions)
        if any(map(reads_validation, policy.gates))
        else {},
        related=related,
        pending_confirmations=find_pending_confirmations(
            pk for row in sources for pk in row.confirmation_ids
        ),
    )
    pairs = build_gate_items(policy, items)

    def evaluate_all(inputs: GateInputs) -> list[GateFinding]:
        evaluator = inputs.judges and replace(inputs.judges, manual_reports=inputs.uploaders)
        inputs = replace(inputs, judges=evaluator)
        return [
            require_current_metrics(finding, gate, evaluator)
            for gate in policy.gates
            if not gate.code_review  # see releases.evaluation.code_review
            for finding in evaluate_on_items(gate, pairs, inputs)
        ]

    findings = evaluate_all(gate_inputs)
    if change_request.kind == ChangeKind.ROLLBACK and not all(
        result.is_passing for result in findings
    ):
        judges = build_comparison_evaluator(
            change_request, policy, items, TIME_BEFORE_ANY_EXPIRY, before
        )
        uploaders = {
            **gate_inputs.uploaders,
            **find_manual_uploaders(judges.reports if judges else ()),
        }
        gate_inputs = replace(gate_inputs, judges=judges, uploaders=uploaders, ignores_expiry=True)
        findings = list(map(downgrade_expiry_to_warning, findings, evaluate_all(gate_inputs)))
        if restored and SCAN_KIND in kinds:
            running = load_running_vulnerabilities(change_request.environment_id, items)
            gate_inputs = replace(gate_inputs, ignored_vulnerabilities=running)
            findings = list(map(downgrade_running_to_warning, findings, evaluate_all(gate_inputs)))
    return [
        *findings,
        *_check_prior_verification(change_request, policy, items, at),
        check_known_authors(policy, authors),
    ]


def evaluate_gates_in_past(
    change_request: ChangeRequest, policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> list[GateFinding]:
    """Evaluate the gates on the reports that were current at an earlier time.

    Comparisons, reproducibility checks and validations are left out: their inputs have no history.
    """
    versions = [item.artifact_version_id for item in items]
    readable = Evidence.objects.without_monitoring()
    rows = readable.filter(
        Q(artifact_version__in=versions)
        | Q(release__in={change_request.release_id, *(item.source_id for item in items)}),
        Q(replaced_by=None) | Q(replaced_by__added_at__gt=at),
        kind__in=_get_evidence_kinds(policy),
        added_at__lte=at,
    ).order_by("id")
    reports = {
        (item.artifact_version_id, kind): CurrentReports(
            [
                row
                for row in rows
                if row.kind == kind
                and (
                    row.artifact_version_id == item.artifact_version_id
                    or item.is_covered_by(row.release_id)
                )
            ]
        )
        for item in items
        for kind in _get_evidence_kinds(policy)
    }
    gate_inputs = GateInputs(
        reports, None, _load_model_cards(policy, items, at), _build_context(change_request), at
    )
    pairs = build_gate_items(policy, items)
    gates = [
        gate
        for gate in policy.gates
        if not (gate.compare or gate.reproducibility or gate.code_review or reads_validation(gate))
    ]
    return [finding for gate in gates for finding in evaluate_on_items(gate, pairs, gate_inputs)]


def _get_evidence_kinds(policy: Policy) -> set[str]:
    return {kind for gate in policy.gates for kind in (gate.evidence, gate.excused_by) if kind}


def _build_context(change_request: ChangeRequest) -> GateContext:
    return GateContext(
        project=change_request.project.slug,
        release_version=change_request.release.version,
        environment=change_request.environment.name,
        tier=change_request.environment.tier,
    )


def build_gate_items(
    policy: Policy, items: Sequence[ReleaseItem]
) -> list[tuple[ReleaseItem, GateItem]]:
    """Pair each item with its gate input. Loads digest proofs and risk tiers only if they are read."""
    pairs = [(item, build_gate_item(item)) for item in items]
    if policy.reads_model_tiers:
        tiers = find_risk_tiers([item.artifact_version for item in items])
        pairs = [
            (item, replace(data, risk_tier=tiers[item.artifact_version_id])) for item, data in pairs
        ]
    if not any("digest_proof" in gate.expression for gate in policy.gates):
        return pairs
    proofs = get_digest_proofs([item.artifact_version_id for item in items])
    return [
        (item, replace(data, digest_proof=proofs[item.artifact_version_id].value))
        for item, data in pairs
    ]


def build_gate_item(item: ReleaseItem) -> GateItem:
    """Convert a release item to the ``item`` of gate expressions."""
    version = item.artifact_version
    return GateItem(
        version.artifact.name,
        version.artifact.kind,
        version.version,
        version.digest,
        file_name=version.file_name,
        registry_name=version.artifact.registry_name,
        registry_names=tuple(version.artifact.registry_names),
    )


def _load_model_cards(
    policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> ModelCardStateMap:
    """Return the items' model cards if some gate reads them; one query."""
    if not any(reads_card(gate) for gate in policy.gates):
        return {}
    return load_card_states([item.artifact_version for item in items], at)


def _check_prior_verification(
    change_request: ChangeRequest, policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> list[GateFinding]:
    versions = [item.artifact_version for item in items]
    return [
        GateFinding(
            requires.gate_name(result.environment), None, result.outcome, None, result.changes_at
        )
        for requires in policy.promotion_requirements
        for result in check_prior_verification(change_request, requires, versions, at)
    ]
