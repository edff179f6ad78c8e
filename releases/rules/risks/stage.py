"""The list of the rules that find risks."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from releases.context.change import ChangeContext
from releases.models import GateResult
from releases.reasons import Reason, Risk
from releases.rules.approvals.conditions import find_skipped_path_rules
from releases.rules.credentials import find_unconfirmed_credentials
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.returning_content import (
    find_location_problems,
    find_refused_commits,
    find_regrouped_releases,
)
from releases.rules.risks.adverse_facts import find_adverse_facts
from releases.rules.risks.authors import find_claimed_history, find_claimed_versions, find_only_bots
from releases.rules.risks.discussion import find_open_comments, find_unmet_conditions
from releases.rules.risks.earlier_requests import find_in_earlier_requests
from releases.rules.risks.gates import (
    find_gate_warnings,
    find_manual_evidence,
    find_replaced_metrics,
    find_unblocked_failures,
    find_unchecked_items,
    find_waived_gates,
)
from releases.rules.risks.models import find_model_risks, find_rejected_models
from releases.rules.risks.scans import find_scan_risks
from releases.rules.risks.target import (
    find_changed_values,
    find_in_diff,
    find_in_dry_run,
    find_moved_images,
    find_not_applied,
    find_side_effects,
)
from releases.rules.risks.versions import (
    find_downgrades,
    find_overtaking,
    find_partial_rollback,
    find_removed_commits,
    find_removed_quarantines,
    find_retired_artifacts,
    find_uncertain_state,
)
from releases.rules.rollback_effects import find_overwritten_changes, find_rolled_back_state
from releases.rules.vulnerabilities import summarize_vulnerabilities

_LAST: Final = (Risk.GATE_WARNING, Risk.MANUAL_EVIDENCE)
"""The gates show these too."""


def find_evaluated_risks(
    context: ChangeContext, gates: Sequence[GateFinding], self_service: Sequence[Reason]
) -> list[Reason]:
    """Return the risks that only an evaluation finds."""
    earlier = list(find_in_earlier_requests(context))
    quoted = {risk.params["change_request"] for risk in earlier if risk.code != Risk.OPEN_OBJECTION}
    return [
        *find_not_applied(context),
        *find_rolled_back_state(context),
        *find_overwritten_changes(context),
        *find_partial_rollback(context),
        *find_retired_artifacts(context),
        *find_skipped_path_rules(context),
        *earlier,
        *(
            row
            for row in find_refused_commits(context)
            if row.params.get("change_request") not in quoted
        ),
        *find_unblocked_failures(context, gates),
        *find_adverse_facts(context),
        *find_rejected_models(context),
        *find_replaced_metrics(gates),
        *find_regrouped_releases(context),
        *find_changed_values(context),
        *find_side_effects(context),
        *find_moved_images(context),
        *find_claimed_versions(context),
        *find_claimed_history(context),
        *find_unchecked_items(context, gates),
        *self_service,
        *find_unconfirmed_credentials(context, gates),
        *find_only_bots(context),
        *find_waived_gates(context, gates),
        *find_in_diff(context),
        *find_in_dry_run(context),
        *find_downgrades(context),
        *find_uncertain_state(context),
        *find_removed_quarantines(context),
        *find_location_problems(context),
        *find_gate_warnings(context, gates),
        *find_manual_evidence(context, gates),
    ]


def add_live_risks(
    context: ChangeContext, evaluated: Iterable[Reason], gates: Sequence[GateResult]
) -> list[Reason]:
    """Return all risks, worst first. The request's page calls this on each load, with the stored risks."""
    live = (
        *find_scan_risks(summarize_vulnerabilities(context, gates)),
        *find_model_risks(context),
        *find_overtaking(context),
        *find_removed_commits(context),
        *find_unmet_conditions(context),
        *find_open_comments(context),
    )
    return merge_risks((risk for risk in evaluated if not risk.is_live), live)


def merge_risks(kept: Iterable[Reason], live: Iterable[Reason]) -> list[Reason]:
    risks = dict.fromkeys([*kept, *(replace(risk, is_live=True) for risk in live)])
    return sorted(risks, key=_rank)


def _rank(risk: Reason) -> tuple[bool, ...]:
    """An unaccepted code review leads the warnings, because it is usually why an approver is needed."""
    return not risk.is_serious, "review_problem" not in risk.params, risk.code in _LAST
