"""The list of the rules that find risks."""

from collections.abc import Sequence
from typing import Final

from releases.context.change import ChangeContext
from releases.context.fact import FactGroup, fact
from releases.reasons import Reason, Risk
from releases.rules.approvals.conditions import find_skipped_path_rules
from releases.rules.credentials import find_unconfirmed_credentials
from releases.rules.gates.gate_finding import GateFinding, build_gate_results
from releases.rules.returning_content import (
    find_location_problems,
    find_refused_commits,
    find_regrouped_releases,
)
from releases.rules.risks.adverse_facts import find_adverse_facts
from releases.rules.risks.advisories import (
    find_advisories,
    find_feed_gaps,
    find_replaced_sboms,
    find_suppressed_advisories,
)
from releases.rules.risks.authors import find_claimed_history, find_claimed_versions, find_only_bots
from releases.rules.risks.compatibility import (
    find_incompatible_models,
    find_signature_changes,
    find_untested_combinations,
)
from releases.rules.risks.discussion import find_open_comments, find_unmet_conditions
from releases.rules.risks.earlier_requests import find_in_earlier_requests, find_rollbacks_elsewhere
from releases.rules.risks.exclusions import find_wider_exclusions
from releases.rules.risks.gates import (
    find_gate_warnings,
    find_manual_evidence,
    find_replaced_metrics,
    find_unblocked_failures,
    find_unchecked_items,
    find_unmet_gates,
    find_waived_gates,
)
from releases.rules.risks.models import (
    find_missing_comparisons,
    find_model_risks,
    find_rejected_models,
)
from releases.rules.risks.scans import (
    find_scan_warnings,
    find_severe_vulnerabilities,
)
from releases.rules.risks.target import (
    find_changed_values,
    find_chart_effects,
    find_in_diff,
    find_in_dry_run,
    find_moved_images,
    find_not_applied,
    find_side_effects,
)
from releases.rules.risks.unrepeated_checks import find_unrepeated_checks
from releases.rules.risks.versions import (
    find_downgrades,
    find_partial_rollback,
    find_removed_commits,
    find_removed_quarantines,
    find_retired_artifacts,
    find_uncertain_state,
)
from releases.rules.rollback_effects import find_overwritten_changes, find_rolled_back_state
from releases.rules.vulnerabilities import VulnerabilitySummary, summarize_vulnerabilities

_LAST: Final = (Risk.GATE_WARNING, Risk.MANUAL_EVIDENCE)
"""The gates show these too."""


class ChangeRisks(FactGroup):
    """The risks of one evaluation. Rules that only warn need more facts, so they run on demand."""

    def __init__(
        self, change: ChangeContext, gates: Sequence[GateFinding], self_service: Sequence[Reason]
    ) -> None:
        super().__init__(change)
        self._gates, self._self_service = gates, self_service

    @fact
    def introduced(self) -> list[Reason]:
        """The serious risks that a person must accept."""
        return [risk for risk in self._possibly_serious if risk.findings]

    @fact
    def all(self) -> list[Reason]:
        """Worst first."""
        risks = [*_merge_refused_commits(self._possibly_serious), *self._find_warnings()]
        return sorted(dict.fromkeys(risks), key=_rank)

    @fact
    def _possibly_serious(self) -> list[Reason]:
        context, gates = self._change, self._gates
        has_scans = context.reports.has_inventory
        return [
            *find_advisories(context, gates),
            *find_rollbacks_elsewhere(context),
            *find_unmet_gates(context, gates),
            *find_not_applied(context),
            *find_incompatible_models(context),
            *find_rolled_back_state(context),
            *find_overwritten_changes(context),
            *find_partial_rollback(context),
            *find_retired_artifacts(context),
            *find_wider_exclusions(context),
            *find_skipped_path_rules(context),
            *find_in_earlier_requests(context),
            *find_refused_commits(context),
            *find_unblocked_failures(context, gates),
            *find_adverse_facts(context, gates),
            *find_unrepeated_checks(context),
            *find_replaced_sboms(context),
            *find_rejected_models(context),
            *find_replaced_metrics(context, gates),
            *find_missing_comparisons(context, gates),
            *find_regrouped_releases(context),
            *find_changed_values(context),
            *find_side_effects(context),
            *find_chart_effects(context),
            *self._self_service,
            *find_waived_gates(context, gates),
            *find_in_diff(context, gates),
            *find_downgrades(context),
            *find_removed_quarantines(context),
            *(find_severe_vulnerabilities(context, gates, self._scans) if has_scans else ()),
            *find_open_comments(context),
        ]

    def _find_warnings(self) -> list[Reason]:
        context, gates = self._change, self._gates
        return [
            *find_moved_images(context),
            *find_claimed_versions(context),
            *find_claimed_history(context),
            *find_unchecked_items(context, gates),
            *find_unconfirmed_credentials(context, gates),
            *find_only_bots(context),
            *find_in_dry_run(context),
            *find_uncertain_state(context),
            *find_location_problems(context),
            *find_gate_warnings(context, gates),
            *find_manual_evidence(context, gates),
            *find_scan_warnings(self._scans),
            *find_suppressed_advisories(context),
            *find_feed_gaps(context),
            *find_untested_combinations(context),
            *find_model_risks(context, gates),
            *find_signature_changes(context),
            *find_removed_commits(context),
            *find_unmet_conditions(context),
        ]

    @fact
    def _scans(self) -> VulnerabilitySummary:
        context = self._change
        return summarize_vulnerabilities(
            context,
            build_gate_results(context, self._gates),
            has_inventory=context.reports.has_inventory,
        )


def _merge_refused_commits(risks: Sequence[Reason]) -> list[Reason]:
    """Show a refused commit as part of the risk that already reports its request's outcome."""
    merged: list[Reason] = []
    positions: dict[int | None, int] = {}
    for risk in risks:
        number = risk.params.get("change_request")
        if risk.code == Risk.REFUSED_COMMIT and number in positions:
            outcome = merged[positions[number]]
            merged[positions[number]] = outcome.serious([*outcome.findings, *risk.findings])
            continue
        if risk.code in {Risk.EARLIER_REJECTION, Risk.FAILED_ATTEMPT}:
            positions[number] = len(merged)
        merged.append(risk)
    return merged


def _rank(risk: Reason) -> tuple[bool, ...]:
    """An unaccepted code review leads the warnings, because it is usually why an approver is needed."""
    return (
        not risk.is_serious,
        not risk.findings,
        not risk.review_problem,
        risk.code in _LAST,
    )
