"""Open and resolve the findings of a version's integrity check. Call with the version locked."""

from collections.abc import Sequence

from catalog.models import Environment, Tier, get_system_user
from models_registry.models import Finding, FindingKind, ModelVersion, Severity
from models_registry.sync.findings import open_model_finding, resolve_model_findings
from models_registry.sync.serving import get_serving_environments


def update_file_findings(
    version: ModelVersion, difference: str, deployed_to: Sequence[Environment]
) -> None:
    """Keep a finding open in each environment that runs changed files, and resolve it on a match.

    Args:
        version: The version, still with the previous check's result.
        difference: How the files differ now. Empty if they match.
    """
    kind = FindingKind.FILES_CHANGED
    if not difference:
        if version.mismatch:
            resolve_version_findings(version, kind, "The files match the imported version again.")
        return
    environments: Sequence[Environment | None] = deployed_to
    if not environments and difference != version.mismatch:
        environments = [*get_serving_environments(version)] or [None]
    rows = Finding.objects.open().filter(version=version, kind=kind)
    reported = set(rows.values_list("environment_id", flat=True))
    for environment in environments:
        if environment is None:
            if not reported:
                _open(version, kind, difference, None, Severity.MEDIUM)
        elif environment.pk not in reported:
            severity = Severity.CRITICAL if environment.tier == Tier.PRODUCTION else Severity.HIGH
            advice = (
                f"Restore the files, or deploy another version to {environment.name} and then "
                "resolve this finding."
            )
            _open(version, kind, f"{difference} {advice}", environment, severity)


def update_run_findings(
    version: ModelVersion, deployed_to: Sequence[Environment], *, is_deleted: bool
) -> None:
    """Report that the source run was deleted or restored."""
    if not is_deleted:
        resolve_version_findings(version, FindingKind.RUN_DELETED, "The run is available again.")
        return
    message = (
        f"The source run of {version} ({version.run_id}) was deleted in "
        f"{version.model.registry.product.label}, or is hidden from Gatehouse's account. Restore "
        "the run, because purging it can delete the model's files."
    )
    production_first = sorted(deployed_to, key=lambda row: row.tier != Tier.PRODUCTION)
    environment = next(iter(production_first), None)
    _open(version, FindingKind.RUN_DELETED, message, environment, Severity.MEDIUM)


def _open(
    version: ModelVersion,
    kind: FindingKind,
    message: str,
    environment: Environment | None,
    severity: Severity,
) -> None:
    open_model_finding(
        version.model,
        kind,
        message,
        by=get_system_user(),
        version=version,
        environment=environment,
        severity=severity,
    )


def resolve_version_findings(version: ModelVersion, kind: FindingKind, reason: str) -> None:
    """Resolve the version's open findings of this kind."""
    resolve_model_findings(version.model, version.findings.filter(kind=kind), reason)
