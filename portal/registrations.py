"""What this app provides to lower layers. See ``common.hooks``."""

from catalog.accounts.invitations import INVITATION_ASSIGNMENTS, AssignmentHandler
from catalog.protection.activity import CREDENTIAL_ACTIVITY, ActivityFinder
from deployments.models.outcome_hook import OUTCOME_SELECTOR, OutcomeSelector
from models_registry.inventory.hooks import MODEL_OVERVIEW, OverviewBuilder
from releases.hooks import RETRAINING_CAUSES, RetrainingCauseFinder


@CREDENTIAL_ACTIVITY.register
def _load_credential_activity() -> ActivityFinder:
    from portal.views.credential_activity import find_credential_activity

    return find_credential_activity


@MODEL_OVERVIEW.register
def _load_model_overview() -> OverviewBuilder:
    from portal.model_inventory.overview import build_overview

    return build_overview


@RETRAINING_CAUSES.register
def _load_retraining_causes() -> RetrainingCauseFinder:
    from integrations.alerts.triggering import describe_triggering_findings

    return describe_triggering_findings


@OUTCOME_SELECTOR.register
def _load_outcome_selector() -> OutcomeSelector:
    from assurance.dora_metrics.outcomes import select_outcome_ids

    return select_outcome_ids


@INVITATION_ASSIGNMENTS.register
def _load_invitation_assignments() -> AssignmentHandler:
    from portal.setup.assignments import apply_assignments

    return apply_assignments
