"""The part of a model's page that comes from its inventory record."""

from typing import Any, Final

from django.db.models import Exists, OuterRef, Q

from catalog.display.timeline import build_timeline
from catalog.errors import DomainError
from catalog.models import User
from catalog.permissions import Permission, has_permission
from deployments.findings.display import SEVERITY_ORDER, FindingRow
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.permissions import can_edit_inventory
from models_registry.models import Finding
from portal.model_inventory.required_validation import requires_validation
from portal.model_inventory.summary import (
    ModelSummary,
    build_condition_filter,
    load_deployments,
    with_environments,
    with_validation_states,
)
from releases.models import Condition, Validation
from releases.validation.findings import OVERDUE_KINDS, VALIDATOR_FINDING
from releases.validation.validators import require_validator

_MAX_ROWS: Final = 50


def build_overview(record: InventoryModel, user: User) -> dict[str, Any]:
    """Return the validations, conditions, findings, dependencies and history, in constant queries."""
    related = _load_related_records(record.pk)
    merged = [row for row in related if row.merged_into_id]
    recorded = list(
        Validation.objects.filter(inventory_model__in=[record, *merged])
        .select_related("validated_by", "artifact_version")
        .prefetch_related("documents")[:_MAX_ROWS]
    )
    validations = [row for row in recorded if row.inventory_model_id == record.pk]
    conditions = Condition.objects.filter(
        build_condition_filter(record.pk, record.artifact_id), project=record.project_id
    ).select_related("project", "owner", "set_by", "closed_by", "inventory_model", "change_request")
    open_conditions = [row for row in conditions if row.is_open]
    due_dates = [row.due_on for row in open_conditions]
    own = [row for row in related if row == record]
    dependencies = [row for row in related if vars(row)["is_dependency"]]
    deployments, newest = load_deployments(own)[record.pk], vars(own[0])["newest_version_id"]
    summary = ModelSummary(
        record, validations, due_dates, deployments, newest, requires_validation(own[0])
    )
    can_read_log = has_permission(user, Permission.VIEW_AUDIT, record.project)
    return {
        "record": record,
        "summary": with_validation_states([summary])[0],
        "earlier_validations": [row for row in recorded if row not in validations[:1]],
        "merged_records": merged,
        "open_conditions": open_conditions,
        "closed_conditions": [row for row in conditions if not row.is_open][-_MAX_ROWS:],
        "record_findings": [
            (FindingRow(finding), finding.kind == VALIDATOR_FINDING)
            for finding in _get_distinct_findings(record)
        ],
        "dependencies": dependencies,
        "retired_dependencies": [other.name for other in dependencies if other.is_retired],
        "dependents": [row for row in related if vars(row)["is_dependent"]],
        "history": build_timeline(record.audit_stream, can_read_log=can_read_log),
        "may_export": can_read_log,
        "may_edit": can_edit_inventory(user, record.project),
        "may_validate": _is_validator(record, user),
    }


def _load_related_records(record: int) -> list[InventoryModel]:
    """Return the record itself, its merged duplicates, its dependencies and its dependents."""
    records = InventoryModel.objects
    dependencies, dependents = (
        records.filter(dependents=record),
        records.filter(dependencies=record),
    )
    ids = (
        dependencies.order_by()
        .values("pk")
        .union(
            dependents.order_by().values("pk"),
            records.filter(Q(pk=record) | Q(merged_into=record)).order_by().values("pk"),
        )
    )
    return list(
        with_environments(records.filter(pk__in=ids).select_related("owner")).annotate(
            is_dependency=Exists(dependencies.filter(pk=OuterRef("pk"))),
            is_dependent=Exists(dependents.filter(pk=OuterRef("pk"))),
        )
    )


def _get_distinct_findings(record: InventoryModel) -> list[Finding]:
    """An overdue condition or validation has a finding in each environment. List it once."""
    distinct: dict[object, Finding] = {}
    findings = Finding.objects.unsettled().filter(inventory_model=record)
    for row in findings.select_related("environment").order_by(SEVERITY_ORDER, "-pk"):
        key = (row.kind, row.sentence, row.state) if row.kind in OVERDUE_KINDS else row.pk
        distinct.setdefault(key, row)
    return list(distinct.values())


def _is_validator(record: InventoryModel, user: User) -> bool:
    try:
        require_validator(record, user)
    except DomainError:
        return False
    return True
