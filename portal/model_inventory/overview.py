"""The part of a model's page that comes from its inventory record."""

from typing import Any, Final

from django.db.models import Exists, OuterRef, QuerySet, prefetch_related_objects

from catalog.display.timeline import build_timeline
from catalog.errors import DomainError
from catalog.models import User
from catalog.permissions import Permission, has_permission
from common.db.compiled_query import compiled_query
from deployments.findings.display import SEVERITY_ORDER, FindingRow
from models_registry.inventory.models import InventoryModel
from models_registry.inventory.permissions import can_edit_inventory
from models_registry.models import Finding
from portal.model_inventory.summary import (
    ModelSummary,
    build_condition_filter,
    load_deployments,
    with_environments,
)
from releases.models import Condition, Validation
from releases.validation.findings import OVERDUE_KINDS, VALIDATOR_FINDING
from releases.validation.validators import require_validator

_MAX_ROWS: Final = 50


def build_overview(record: InventoryModel, user: User) -> dict[str, Any]:
    """Return the validations, conditions, findings, dependencies and history, in constant queries."""
    validations = _load_validations(record.pk)[:_MAX_ROWS]
    prefetch_related_objects(validations, "documents")
    conditions = _load_conditions(record.pk, record.artifact_id, record.project_id)
    open_conditions = [row for row in conditions if row.is_open]
    due_dates = [row.due_on for row in open_conditions]
    related = _load_related_records(record.pk)
    own = [row for row in related if row == record]
    dependencies = [row for row in related if vars(row)["is_dependency"]]
    can_read_log = has_permission(user, Permission.VIEW_AUDIT, record.project)
    return {
        "record": record,
        "summary": ModelSummary(record, validations, due_dates, load_deployments(own)[record.pk]),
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
        "may_edit": can_edit_inventory(user, record.project),
        "may_validate": _is_validator(record, user),
    }


@compiled_query("validated_by", "artifact_version")
def _load_validations(record: int) -> QuerySet[Validation]:
    return Validation.objects.filter(inventory_model=record)


@compiled_query("project", "owner", "set_by", "closed_by", "inventory_model", "change_request")
def _load_conditions(record: int, artifact: int | None, project: int) -> QuerySet[Condition]:
    return Condition.objects.filter(build_condition_filter(record, artifact), project=project)


@compiled_query()
def _load_related_records(record: int) -> QuerySet[InventoryModel]:
    """Return the record itself, its dependencies and its dependents."""
    records = InventoryModel.objects
    dependencies, dependents = (
        records.filter(dependents=record),
        records.filter(dependencies=record),
    )
    ids = (
        dependencies.order_by()
        .values("pk")
        .union(
            dependents.order_by().values("pk"), records.filter(pk=record).order_by().values("pk")
        )
    )
    return with_environments(records.filter(pk__in=ids)).annotate(
        is_dependency=Exists(dependencies.filter(pk=OuterRef("pk"))),
        is_dependent=Exists(dependents.filter(pk=OuterRef("pk"))),
    )


@compiled_query("environment")
def _load_findings(record: int) -> QuerySet[Finding]:
    findings = Finding.objects.unsettled().filter(inventory_model=record)
    return findings.order_by(SEVERITY_ORDER, "-pk")


def _get_distinct_findings(record: InventoryModel) -> list[Finding]:
    """An overdue condition or validation has a finding in each environment. List it once."""
    distinct: dict[object, Finding] = {}
    for row in _load_findings(record.pk):
        key = (row.kind, row.sentence, row.state) if row.kind in OVERDUE_KINDS else row.pk
        distinct.setdefault(key, row)
    return list(distinct.values())


def _is_validator(record: InventoryModel, user: User) -> bool:
    try:
        require_validator(record, user)
    except DomainError:
        return False
    return True
