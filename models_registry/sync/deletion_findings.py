"""Escalate the findings about deleted versions that are deployed. Call from inside an action."""

from collections.abc import Iterator

from django.db.models import Q

from audit.recording.record import record
from catalog.models import Environment, Tier, User
from models_registry.audit_events import ModelEvent
from models_registry.hooks import VERSION_ENVIRONMENTS
from models_registry.models import (
    AliasOrder,
    Finding,
    FindingKind,
    ModelVersion,
    Registry,
    Severity,
)


def escalate_deletion_findings(registry: Registry, *, by: User) -> None:
    """Make open findings critical if an environment uses the deleted version. Idempotent."""
    deletions = (FindingKind.VERSION_DELETED, FindingKind.MODEL_DELETED, FindingKind.NUMBER_REUSED)
    # Deleting a version also removes its aliases.
    lost_alias = Q(
        kind=FindingKind.ALIAS_REMOVED, environment__isnull=False, version__gone_at__isnull=False
    )
    findings = (
        Finding.objects.open()
        .filter(Q(kind__in=deletions) | lost_alias, model__registry=registry)
        .exclude(severity=Severity.CRITICAL)
    )
    if not findings.exists():
        return
    uses = sorted(_iter_deleted_in_use(registry), key=lambda use: use[1].tier != Tier.PRODUCTION)
    for version, environment in uses:
        affected = findings.filter(
            Q(version=version) | Q(version=None),
            Q(kind__in=deletions) | Q(environment=environment),
            model=version.model_id,
        )
        for finding in affected.select_for_update(of=("self",), no_key=True):
            finding.severity, finding.environment = Severity.CRITICAL, environment
            finding.save(update_fields=["severity", "environment"])
            record(
                ModelEvent.FINDING_ESCALATED,
                subject=finding.subject,
                by=by,
                what=finding.sentence,
                finding=finding.pk,
                environment=environment.name,
            )


def _iter_deleted_in_use(registry: Registry) -> Iterator[tuple[ModelVersion, Environment]]:
    """Yield each deleted version with each environment that runs it or may load it by alias."""
    environments = Environment.objects.in_use().filter(project=registry.project_id)
    deployed = VERSION_ENVIRONMENTS.load()(list(environments.select_related("project")))
    reported = set()
    for version in ModelVersion.objects.filter(
        model__registry=registry, artifact_version__in=deployed
    ):
        for environment in deployed[version.artifact_version_id or 0]:
            reported.add((version.model_id, environment.pk))
            if version.gone_at:
                yield version, environment
    latest_aliases = (
        AliasOrder.objects.filter(model__registry=registry, environment__in=environments)
        .order_by("model_id", "environment_id", "-pk")
        .distinct("model_id", "environment_id")
    )
    for order in latest_aliases.select_related("version", "environment"):
        if order.version.gone_at and (order.model_id, order.environment_id) not in reported:
            yield order.version, order.environment
