"""Open the change request for a version that was retrained because of a rule's alert.

It is linked to the alert, and is withdrawn if the alert ends before the deployment starts.
"""

from django.db import transaction
from django.db.models import Q

from audit.recording.record import record
from catalog.db.locking import lock_row
from catalog.errors import DomainError, InvalidState
from catalog.models import ArtifactVersion, Environment, get_system_user
from common.governance import Safeguard, governed
from integrations.alerts.models import Signal
from integrations.monitoring.audit_events import MonitoringEvent
from integrations.monitoring.models import MonitoringRule
from integrations.monitoring.queue import has_version_to_submit
from models_registry.models import RetrainingRequest
from releases.actions.release_version import release_version
from releases.actions.submit_automatically import RequestCause, open_automatic_request
from releases.models import ChangeRequest, Release
from releases.policy.baselines.effective import get_effective_policy
from releases.states import ACTIVE_STATES
from releases.workflow.skipped_models import skip_if_incompatible


@governed(Safeguard.AUTHOR_RESPONSIBLE)
def submit_retrained_version(rule_id: int) -> None:
    """Open the request, or record why not. Safe to repeat, also after a crash between the two steps."""
    due = MonitoringRule.objects.active().filter(has_version_to_submit(), pk=rule_id)
    retraining = RetrainingRequest.objects.filter(pk__in=due.values("alert__retraining")).first()
    version = retraining.version.artifact_version if retraining and retraining.version else None
    if retraining is None or version is None:
        return
    release: Release | DomainError
    try:
        release = release_version(
            version, notes=f"Retrained in {retraining.label}.", by=get_system_user()
        )
    except DomainError as error:
        release = error
    _submit(rule_id, retraining, version, release)


@transaction.atomic(durable=True)
def _submit(
    rule_id: int,
    retraining: RetrainingRequest,
    version: ArtifactVersion,
    release: Release | DomainError,
) -> None:
    environment = lock_row(Environment.objects.get(monitoring_rules=rule_id))
    due = MonitoringRule.objects.active().filter(has_version_to_submit(), pk=rule_id)
    rule = due.filter(alert__retraining=retraining).first()
    if rule is None or rule.alert is None:
        return
    alert = lock_row(rule.alert)
    try:
        with transaction.atomic():
            alert.change_request = _open_request(release, environment, rule, alert)
        alert.consequence = (
            f"{version} was retrained and submitted in {alert.change_request.label}."
        )
    except DomainError as error:
        skip_if_incompatible(error)
        why = error.message
        alert.consequence = f"{version} was retrained, but no change request was opened. {why}"
        record(
            MonitoringEvent.SUBMISSION_SKIPPED,
            subject=environment,
            by=get_system_user(),
            rule=rule.name,
            version=str(version),
            why=why,
            finding=alert.finding_id,
        )
    alert.save(update_fields=["change_request", "consequence"])
    rule.is_version_handled = True
    rule.save(update_fields=["is_version_handled"])


def _open_request(
    release: Release | DomainError, environment: Environment, rule: MonitoringRule, alert: Signal
) -> ChangeRequest:
    if isinstance(release, DomainError):
        raise release
    system_user = get_system_user()
    # Several rules can share one retraining request.
    shared = ChangeRequest.objects.filter(
        Q(release=release) | Q(release__base=release),
        environment=environment,
        requested_by=system_user,
        state__in=ACTIVE_STATES,
    ).first()
    if shared is not None:
        return shared
    # Anyone who can tag a version in the registry can supply the retrained version.
    if environment.protected and not get_effective_policy(environment).always_requires_approval:
        raise InvalidState(
            f"{environment.name} is protected and can deploy without approval. Submit it manually."
        )
    cause = RequestCause(alert.caused_by, [*alert.confirmation_ids, *rule.confirmation_ids])
    reason = f"Retrained after a monitoring finding. {alert.title}"
    return open_automatic_request(release, environment, cause, reason=reason)
