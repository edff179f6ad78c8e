"""Accept the risk of a finding, indefinitely or until a date."""

from datetime import UTC, datetime, timedelta

from django.utils import timezone

from audit.recording.record import record
from catalog.access.issuers import get_responsible_user
from catalog.db.locking import lock_row
from catalog.db.validation import check_text
from catalog.errors import InvalidInput, InvalidState
from catalog.models import Environment, User
from catalog.permissions import Permission
from catalog.protection.review import cancel_proposals, require_second_approver, reviewed_action
from common.governance import Safeguard, governed
from deployments.advisories.stale_marks import mark_projects_stale
from deployments.audit_events import DeploymentEvent
from deployments.findings.permissions import get_acceptance_permission, require_finding_permission
from deployments.inventory.acceptance_duties import ACCEPT_ACTION, load_acceptance_duties
from deployments.inventory.acceptances import DEFAULT_ACCEPTANCE_PERIOD, get_same_risks
from models_registry.models import Finding, FindingState
from models_registry.models.finding import VULNERABILITY_KIND
from releases.errors import SelfApproval

MAX_REASON_LENGTH = 2000
MAX_ACCEPTANCE_PERIOD = timedelta(days=365)


@governed(Safeguard.SECOND_PERSON)
@reviewed_action(ACCEPT_ACTION)
def accept_finding(
    finding: Finding, *, reason: str, until: datetime | None = None, by: User
) -> Finding:
    """Accept the finding. It reopens when the acceptance expires or the live state changes.

    A vulnerability is accepted for its package in the whole project, and only for a limited time.

    Raises:
        NotPermitted: without ``deploy_to_environment`` in each environment that has the finding.
            For a vulnerability, ``waive_gate`` is enough.
        SelfApproval: production is protected, and the user's own change deployed the vulnerability.
        ApprovalRequired: the same, under cross review. The acceptance was saved as a proposal.
        InvalidState: the finding is resolved, or is a model registry finding.
        InvalidInput: the reason is empty, or ``until`` is in the past or too far ahead.
    """
    if finding.kind == VULNERABILITY_KIND:
        environments = Environment.objects.filter(project=finding.project_id).order_by("pk")
        list(environments.select_for_update(no_key=True))
    environment = lock_row(finding.environment) if finding.environment else None
    require_finding_permission(finding, get_acceptance_permission(finding, by), by)
    if finding.model_id is not None or environment is None:
        raise InvalidState(
            "Model registry findings cannot be accepted. Resolve the finding with a comment instead."
        )
    row = Finding.objects.select_related("project").get(pk=finding.pk)
    row.environment = environment
    if row.state == FindingState.SETTLED:
        raise InvalidState("Cannot accept the finding because it is already resolved.")
    reason = check_text("reason", reason, max_length=MAX_REASON_LENGTH).strip()
    if not reason:
        raise InvalidInput.for_field("reason", "Enter a reason for accepting the risk.")
    now = timezone.now()
    if until is not None and not now < until <= now + MAX_ACCEPTANCE_PERIOD:
        raise InvalidInput.for_field(
            "until", f"Enter a time within the next {MAX_ACCEPTANCE_PERIOD.days} days."
        )
    if row.kind == VULNERABILITY_KIND:
        _accept_vulnerability(row, reason, until, by)
        mark_projects_stale([environment.project_id])
    else:
        _accept(row, reason, until, by)
    return row


def _accept_vulnerability(finding: Finding, reason: str, until: datetime | None, by: User) -> None:
    """Replace any earlier acceptance in the project, which may have been longer."""
    same_risks = get_same_risks(finding)
    others = list(same_risks.unsettled().select_related("environment__project"))
    for other in others:
        require_finding_permission(other, get_acceptance_permission(other, by), by)
    _require_independence(finding, reason, until, by)
    until = until or timezone.now() + DEFAULT_ACCEPTANCE_PERIOD
    same_risks.filter(state=FindingState.SETTLED).update(accepted_until=None)
    for row in (*others, finding):
        row.accepted_as_exploited = finding.facts["known_exploited"]
        _accept(row, reason, until, by)
        cancel_proposals(ACCEPT_ACTION, row, "The risk has been accepted in the meantime.")


def _require_independence(finding: Finding, reason: str, until: datetime | None, by: User) -> None:
    duties = load_acceptance_duties(finding)
    if duties is None:
        return
    user = get_responsible_user(by) if by.is_person else by
    if denial := duties.get_denial(user):
        raise SelfApproval(f"{denial} {duties.describe_who_can_accept()}")
    if not duties.get_involvement(user):
        return
    facts, expiry = finding.facts, f"{DEFAULT_ACCEPTANCE_PERIOD.days} days after approval"
    require_second_approver(
        summary=f"Accept the risk of {facts['vulnerability']} in {facts['package']}",
        before={},
        after={
            "severity": "malware" if facts["malware"] else facts["severity"],
            "known exploited": "yes" if facts["known_exploited"] else "no",
            "reason": reason,
            "expires": f"{until.astimezone(UTC):%Y-%m-%d %H:%M} UTC" if until else expiry,
        },
        permission=Permission.APPROVE_CHANGE,
        project=finding.project,
        environments=duties.protected,
    )


def _accept(row: Finding, reason: str, until: datetime | None, by: User) -> None:
    row.state, row.settled_at, row.settled_by = FindingState.ACCEPTED, timezone.now(), by
    row.comment, row.accepted_until, row.owner = reason, until, by
    row.save()
    record(
        DeploymentEvent.FINDING_ACCEPTED,
        subject=row.subject,
        by=by,
        private={"reason": reason},
        what=row.sentence,
        until=until.isoformat() if until else None,
        finding=row.pk,
    )
