"""Add a control to a pack: its requirement, its check results and every checked record."""

from collections.abc import Mapping
from typing import Any, Final

import orjson

from assurance.controls.catalog import find_control, get_frameworks
from assurance.controls.checks import build_check_rows_sql
from assurance.controls.evaluation import (
    ControlResult,
    ControlStatus,
    build_checks_sql,
    parse_check_rows,
)
from assurance.packs.completeness import CompletenessStatement
from assurance.packs.errors import PackBuildError
from assurance.packs.population import AuditPopulation
from assurance.packs.scope import PackScope
from assurance.packs.snapshot import DatabaseSnapshot
from assurance.packs.zip_file import PackZipArchive
from assurance.rules.check import IN_PERIOD_SQL

_COLUMNS: Final = {
    "about": "Type of the checked record",
    "id": "Key of the record",
    "label": "Display name of the record",
    "at": "Time of the record (UTC); empty if it has none",
    "holds": "Y if the record passes the check, N if it is an exception, empty if it is not shown",
    "why": "Reason for the exception, or what is missing; empty if it passes",
    "details": "Why an informational list has the record; it does not affect the control",
    "cases": (
        "Number of cases that the row represents: usually 1, more in aggregated rows, 0 in an "
        "informational list"
    ),
    "change_request": "The record's change request, if the pack lists it",
}
_CHANGE_REQUEST_SQL: Final = f"""CASE WHEN about = 'change-request' AND {IN_PERIOD_SQL.format("at")}
    AND (%(numbers)s::bigint[] IS NULL OR id = ANY(%(numbers)s::bigint[]::text[]))
    THEN label END AS change_request"""


def add_control_to_pack(
    archive: PackZipArchive,
    snapshot: DatabaseSnapshot,
    statement: CompletenessStatement,
    scope: PackScope,
    parameters: dict[str, Any],
) -> None:
    """Add ``control.json`` and one list per check.

    Lists of instance-wide checks are included only in packs that cover all projects.

    Raises:
        PackBuildError: The control was removed from the catalog.
    """
    control = find_control(scope.control or "")
    if control is None:
        raise PackBuildError(f"Control {scope.control} no longer exists.")
    whole = scope.project is None
    rows = snapshot.all(build_checks_sql(control.checks), {**parameters, "shown": 0})
    results = parse_check_rows(control.checks, rows, whole=whole)
    control_result = ControlResult(
        control=control, results=[results[check.name] for check in control.checks]
    )
    statement.control = _serialize_control(control_result)
    archive.add("control.json", _dump_json(statement.control))
    for check in control.checks:
        if whole or not check.is_global:
            details = ["c.why AS details"] if check.informational else []
            population = AuditPopulation(
                name=f"check-{check.name}",
                title=check.title,
                source=tuple(check.source),
                sql=build_check_rows_sql(check, _CHANGE_REQUEST_SQL, *details),
                columns=_COLUMNS,
            )
            statement.add_population(archive, snapshot, population, parameters)


def _serialize_control(control_result: ControlResult) -> dict[str, Any]:
    control = control_result.control
    framework = next(
        candidate for candidate in get_frameworks() if candidate.key == control.framework
    )
    return {
        "control": control.name,
        "framework": framework.title,
        "edition": framework.edition,
        "title": control.title,
        "asks": control.asks,
        "left_to": control.left_to,
        "standing": str(control_result.standing),
        "missing": control_result.missing,
        "checks": [
            {
                "name": result.check.name,
                "title": result.check.title,
                "counted": result.check.cases,
                "cases": result.cases,
                "exceptions": result.exceptions,
                "not_shown_count": result.not_shown_count,
                "standing": str(result.standing),
                **({"listed_count": result.listed_count} if result.check.informational else {}),
            }
            for result in control_result.results
        ],
    }


def describe_control(control: Mapping[str, Any] | None) -> dict[str, Any] | None:
    """Return the content of ``control.json`` as text for the PDF and the viewer."""
    if control is None:
        return None
    return {
        "title": f"{control['framework']} {control['control'].partition('/')[2]}: {control['title']}",
        "asks": control["asks"],
        "status": " ".join(
            [f"Status: {ControlStatus(control['standing']).label}.", *control["missing"]]
        ),
        "left_to": control["left_to"],
        "header": ["Check", "Record type", "Cases", "Exceptions", "Not shown"],
        "checks": [
            [item["title"], item["counted"], str(item["listed_count"]), "for review", ""]
            if "listed_count" in item
            else [
                str(item[name])
                for name in ("title", "counted", "cases", "exceptions", "not_shown_count")
            ]
            for item in control["checks"]
        ],
    }


def _dump_json(document: Any) -> bytes:
    return orjson.dumps(document, option=orjson.OPT_INDENT_2 | orjson.OPT_SORT_KEYS) + b"\n"
