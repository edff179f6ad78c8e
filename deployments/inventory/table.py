"""Store what runs, by project. Any change to an input marks the whole project as stale.

A trigger cannot tell which environments run a version, because a concurrent transaction may be
deploying it.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, Final

from django.db.models import Model, Q, QuerySet
from django.db.models.functions import Now
from django.utils import timezone

from catalog.derived.table import DerivedTable
from catalog.models import Environment, Project
from catalog.workers.enqueue import enqueue_task
from common.db.compiled_query import compiled_values
from deployments.inventory.derivation import (
    SUMMARY_FORMAT,
    EnvironmentRows,
    Fields,
    derive_environments,
)
from deployments.models import (
    EnvironmentSummary,
    EnvironmentVulnerability,
    InventoryEntry,
    RunningReport,
)

SYNC_FINDINGS_TASK: Final = "deployments.sync_vulnerability_findings"

_Rows = Mapping[int, Mapping[int, EnvironmentRows]]
_INSERT_BATCH_SIZE: Final = 2000


def is_outdated(now: datetime | Now) -> Q:
    """Return the condition that an environment's summary is missing, expired or in an older format."""
    return (
        Q(summary=None)
        | Q(summary__valid_until__lte=now)
        | Q(summary__index_format__lt=SUMMARY_FORMAT)
    )


class InventoryTable(DerivedTable[Mapping[int, EnvironmentRows]]):
    name = "inventory"
    title = "Inventory and environment health"
    batch_size = 50

    def get_keys(self) -> Iterable[int]:
        return Project.objects.values_list("pk", flat=True)

    def get_outdated_keys(self) -> Iterable[int]:
        return [pk for (pk,) in _load_outdated(timezone.now())]

    def derive(self, keys: Collection[int]) -> _Rows:
        return derive_environments(keys)

    def load(self, keys: Collection[int]) -> _Rows:
        entries, vulnerabilities, reports = defaultdict(list), defaultdict(list), defaultdict(list)
        links = RunningReport.objects.filter(project__in=keys).order_by("pk")
        for entry, evidence in links.values_list("entry", "evidence_id"):
            reports[entry].append(evidence)
        for _, environment, row in _iter_rows(InventoryEntry, keys):
            entries[environment].append({"report_ids": reports[row.pop("id")], **row})
        for _, environment, row in _iter_rows(EnvironmentVulnerability, keys):
            del row["id"]
            vulnerabilities[environment].append(row)
        stored: dict[int, dict[int, EnvironmentRows]] = defaultdict(dict)
        for project, pk, row in _iter_rows(EnvironmentSummary, keys):
            stored[project][pk] = EnvironmentRows(row, entries[pk], vulnerabilities[pk])
        return stored

    def save(self, keys: Collection[int], answers: _Rows) -> None:
        """Write only the environments that changed, because most uploads are about new versions."""
        stored = self.load(keys)
        unchanged, changed = [], []
        for project, environments in answers.items():
            if any(rows.summary["has_outdated_findings"] for rows in environments.values()):
                enqueue_task(SYNC_FINDINGS_TASK, project)
            for pk, rows in environments.items():
                if rows == stored.get(project, {}).get(pk):
                    unchanged.append(pk)
                else:
                    changed.append(({"project_id": project, "environment_id": pk}, rows))
        if not changed and len(unchanged) == sum(map(len, stored.values())):
            return
        for model in (EnvironmentSummary, InventoryEntry, RunningReport, EnvironmentVulnerability):
            model.objects.filter(project__in=keys).exclude(environment__in=unchanged).delete()
        _insert(changed)


INVENTORY: Final = InventoryTable()


@compiled_values
def _load_outdated(now: datetime) -> QuerySet[Environment, Any]:
    return Environment.objects.filter(is_outdated(now)).order_by().values_list("project")


def _iter_rows(model: type[Model], projects: Collection[int]) -> Iterator[tuple[int, int, Fields]]:
    for row in model._default_manager.filter(project__in=projects).order_by("pk").values():
        yield row.pop("project_id"), row.pop("environment_id"), row


def _insert(environments: Collection[tuple[Fields, EnvironmentRows]]) -> None:
    EnvironmentSummary.objects.bulk_create(
        EnvironmentSummary(**keys, **rows.summary) for keys, rows in environments
    )
    entries: list[InventoryEntry] = []
    reports: list[RunningReport] = []
    for keys, rows in environments:
        for row in rows.entries:
            fields: dict[str, Any] = {**keys, **row}
            report_ids = fields.pop("report_ids")
            entries.append(entry := InventoryEntry(**fields))
            reports += [
                RunningReport(**keys, tier=entry.tier, entry=entry, evidence_id=pk)
                for pk in report_ids
            ]
    InventoryEntry.objects.bulk_create(entries, _INSERT_BATCH_SIZE)
    RunningReport.objects.bulk_create(reports, _INSERT_BATCH_SIZE)
    EnvironmentVulnerability.objects.bulk_create(
        (
            EnvironmentVulnerability(**keys, **row)
            for keys, rows in environments
            for row in rows.vulnerabilities
        ),
        _INSERT_BATCH_SIZE,
    )
