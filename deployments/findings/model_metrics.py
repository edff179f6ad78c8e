"""Findings about deployed models that do not pass their gates with the metrics known today."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from django.db.models import Q

from catalog.models import Tier, get_system_user
from deployments.models import Deployment, DeploymentState
from models_registry.models import FindingKind, ModelVersion, Severity
from models_registry.sync.findings import open_model_finding, resolve_model_findings
from releases.contents.deployed_versions import present_in
from releases.context.change import ChangeContext
from releases.gates.violations import fingerprint
from releases.policy.baselines.effective import get_evaluated_policy
from releases.rules.gates.gate_finding import GateFinding
from releases.rules.gates.policy_gates import evaluate_policy_gates
from releases.rules.gates.waivers import apply_waivers
from releases.states import GateVerdict


def find_current_deployments(version: ModelVersion) -> list[Deployment]:
    """Return the deployment of the version to each environment that runs it."""
    environments = version.model.registry.project.environments.in_use().values_list("pk", flat=True)
    numbers = [
        deployed.number
        for deployed in present_in(list(environments), [version.model.artifact_id])
        if deployed.version.pk == version.artifact_version_id
    ]
    rows = Deployment.objects.filter(change_request__in=numbers, state=DeploymentState.SUCCEEDED)
    return list(rows.select_related("change_request", "environment").order_by("pk"))


def update_metric_findings(version: ModelVersion) -> None:
    """Open or resolve one finding per environment. Call from inside an action."""
    for deployment in find_current_deployments(version):
        _update_finding(deployment, version)


def _update_finding(deployment: Deployment, version: ModelVersion) -> None:
    environment, request = deployment.environment, deployment.change_request
    results = list(_find_failures(deployment, version))
    failures = " ".join(f"Gate {row.gate}: {row.outcome.description}" for row in results)
    message = (
        f"{version} runs in {environment.name}, but {request.label} would not have "
        f"passed with the metrics that MLflow has for this model. {failures}"
    )[:2000]
    key = fingerprint([request.pk, *(row.statement_entry for row in results)])
    existing = version.findings.filter(kind=FindingKind.FAILS_GATES, environment=environment)
    is_same_legacy = Q(facts__gate_results__isnull=True, sentence=message)
    same = existing.filter(Q(facts__gate_results=key) | is_same_legacy)
    reason = "The metrics changed again." if results else "The gates pass with the latest metrics."
    resolve_model_findings(version.model, existing.exclude(pk__in=same), reason)
    last = existing.order_by("pk").last()
    is_known = last and same.contains(last) and last.settled_by != get_system_user()
    if results and not is_known:
        open_model_finding(
            version.model,
            FindingKind.FAILS_GATES,
            message,
            by=get_system_user(),
            version=version,
            environment=environment,
            severity=_get_severity(results, environment.tier),
            change_request=request.pk,
            gate_results=key,
        )


def _get_severity(results: Sequence[GateFinding], tier: str) -> Severity:
    if all(row.outcome.outcome != GateVerdict.FAIL for row in results):
        return Severity.MEDIUM  # a value is missing, so the model may be fine
    return Severity.CRITICAL if tier == Tier.PRODUCTION else Severity.HIGH


def _find_failures(deployment: Deployment, version: ModelVersion) -> Iterator[GateFinding]:
    """Evaluate the metric gates with the policy, champion and waivers of the deployment."""
    request = deployment.change_request
    policy = get_evaluated_policy(request)
    if policy is None or request.imported:
        return
    gates = {gate.name: gate for gate in policy.gates if gate.reads_model_metrics}
    rows = request.release.items.filter(artifact_version=version.artifact_version_id)
    context = ChangeContext.for_recheck(
        request,
        replace(policy, gates=tuple(gates.values())),
        list(rows.select_related("artifact_version__artifact")),
        at=deployment.started_at,
    )
    context.deployment_id = deployment.pk
    results = evaluate_policy_gates(context)
    for result in apply_waivers(context, results, context.people.involvement, lambda _: ()):
        if not result.is_passing:
            yield result
