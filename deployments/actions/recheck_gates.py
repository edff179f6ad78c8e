"""Open a finding when a deployed version fails a gate, and resolve it when the gate passes again."""

from django.db import transaction
from django.utils import timezone

from catalog.models import Environment, Tier
from common.governance import Safeguard, governed
from deployments.findings.kinds.gate_regression import KIND
from deployments.findings.retired_models import sync_retired_model_findings
from deployments.findings.transitions import close_finding, open_finding, reopen_finding
from deployments.live_state.gate_recheck import find_failing_gates
from deployments.models import Deployment
from models_registry.models import Finding, Severity


@governed(Safeguard.SYSTEM_ONLY)
@transaction.atomic(durable=True)
def recheck_gates(environment_id: int) -> None:
    """Recheck one environment's gates and retired models. Skipped while a deployment is in progress."""
    environment = (
        Environment.objects.in_use()
        .select_for_update(of=("self",), no_key=True)
        .select_related("project")
        .filter(pk=environment_id)
        .first()
    )
    if (
        environment is None
        or Deployment.objects.unfinished().filter(environment=environment).exists()
    ):
        return
    now = timezone.now()
    sync_retired_model_findings(environment, now)
    failing = {gate.location: gate for gate in find_failing_gates(environment, now)}
    rows = Finding.objects.unsettled().filter(environment=environment, kind=KIND.name)
    unresolved = {row.place: row for row in rows}
    for location, finding in list(unresolved.items()):
        gate = failing.get(location)
        if gate is None:
            close_finding(finding, "The gate passes again, or the version is no longer deployed.")
        elif gate.has_failed and gate.has_changed_since(finding):
            close_finding(unresolved.pop(location), "The gate's result has changed.")
        elif finding.accepted_until is not None and finding.accepted_until <= now:
            reopen_finding(finding)
    for location, gate in failing.items():
        if gate.has_failed and location not in unresolved:
            open_finding(
                environment,
                KIND.name,
                place=location,
                sentence=gate.description,
                severity=Severity.HIGH if environment.tier == Tier.PRODUCTION else Severity.MEDIUM,
                facts={
                    "gate": gate.gate,
                    "change_request": gate.number,
                    "says": gate.message,
                    "violations": gate.violations,
                },
            )
