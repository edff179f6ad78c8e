"""Evaluate any number of checks and controls in a fixed number of queries."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

import orjson
from django.db import connection, transaction

from assurance.controls.catalog import ComplianceControl
from assurance.controls.checks import get_shared_ctes
from assurance.controls.scope import ControlScope
from assurance.controls.stored_outcomes import StoredOutcomes, count_stored_outcomes
from assurance.rules.check import ControlCheck
from releases.protection.older_activations import compare_older_activations

DEFAULT_EXCEPTION_LIMIT: Final = 5
"""Exceptions per check on the overview page."""
MAX_EXCEPTIONS_SHOWN: Final = 200
"""Exceptions per check on a control's page. Evidence packs include all of them."""
WORK_MEMORY: Final = "32MB"
"""Holds the records of one check at 100,000 changes."""


class ControlStatus(StrEnum):
    """A control's status according to the records. It does not assess effectiveness."""

    MET = "met"
    EXCEPTIONS = "exceptions"
    NOTHING = "nothing"
    """Not shown: there are no records, or evidence is missing for some."""
    NOT_COVERED = "not_covered"
    """Gatehouse has no checks for this control."""

    @property
    def label(self) -> str:
        return "Not shown" if self is ControlStatus.NOTHING else self.replace("_", " ").capitalize()


@dataclass(frozen=True, kw_only=True)
class CheckException:
    """A record that a check reports.

    Attributes:
        about: The object type, as used in the audit log.
        id: The object's key.
        label: The object's display name.
        at: An ISO 8601 timestamp in UTC, or empty if there is none.
        why: The reason for the failure.
    """

    about: str
    id: str
    label: str
    at: str
    why: str


@dataclass(frozen=True, kw_only=True)
class CheckResult:
    """The result of one check.

    Attributes:
        cases: The number of records checked.
        exceptions: The number of records that failed.
        shown: The latest exceptions. Empty if the user cannot read them.
        not_shown_count: The number of records for which evidence is missing.
        not_shown: The latest of those records.
        withheld: Whether records are hidden from the user.
        listed_count: The number of records that an informational check lists.
        listed: The latest of those records.
    """

    check: ControlCheck
    cases: int
    exceptions: int
    shown: Sequence[CheckException] = ()
    not_shown_count: int = 0
    not_shown: Sequence[CheckException] = ()
    withheld: bool = False
    listed_count: int = 0
    listed: Sequence[CheckException] = ()

    @property
    def standing(self) -> ControlStatus:
        if self.exceptions:
            return ControlStatus.EXCEPTIONS
        return (
            ControlStatus.MET if self.cases and not self.not_shown_count else ControlStatus.NOTHING
        )


@dataclass(frozen=True, kw_only=True)
class ControlResult:
    """A control and the results of its checks."""

    control: ComplianceControl
    results: Sequence[CheckResult]

    @property
    def standing(self) -> ControlStatus:
        """The overall status. Any exception fails the control, and it is not met without records."""
        states = {result.standing for result in self.results}
        if not states:
            return ControlStatus.NOT_COVERED
        if ControlStatus.EXCEPTIONS in states:
            return ControlStatus.EXCEPTIONS
        return ControlStatus.NOTHING if self.missing or not self.cases else ControlStatus.MET

    @property
    def missing(self) -> list[str]:
        """What is missing to show the control, as sentences."""
        nouns = dict.fromkeys(
            result.check.cases
            for result in self.results
            if result.check.name in self.control.population and not result.cases
        )
        return [
            *(f"No {noun} in this period." for noun in nouns),
            *(
                f"{result.check.title}: not shown for {result.not_shown_count} of {result.cases}."
                for result in self.results
                if result.not_shown_count
            ),
        ]

    @property
    def not_shown_count(self) -> int:
        return sum(result.not_shown_count for result in self.results)

    @property
    def cases(self) -> int:
        return sum(result.cases for result in self.results)

    @property
    def exceptions(self) -> int:
        return sum(result.exceptions for result in self.results)


def evaluate_controls(
    controls: Iterable[ComplianceControl],
    scope: ControlScope,
    *,
    whole: bool,
    shown: int = DEFAULT_EXCEPTION_LIMIT,
) -> list[ControlResult]:
    """Evaluate the controls and return the results in the same order.

    Args:
        whole: Whether the user can read the whole audit log.
        shown: The maximum number of exceptions to return per check.
    """
    control_list = list(controls)
    return build_control_results(
        control_list, run_checks(get_unique_checks(control_list), scope, whole=whole, shown=shown)
    )


def get_unique_checks(controls: Iterable[ComplianceControl]) -> list[ControlCheck]:
    """Return the controls' checks without duplicates."""
    return list({check.name: check for control in controls for check in control.checks}.values())


def build_control_results(
    controls: Iterable[ComplianceControl], by_name: Mapping[str, CheckResult]
) -> list[ControlResult]:
    return [
        ControlResult(control=control, results=[by_name[check.name] for check in control.checks])
        for control in controls
    ]


def run_checks(
    checks: Sequence[ControlCheck],
    scope: ControlScope,
    *,
    whole: bool,
    shown: int = DEFAULT_EXCEPTION_LIMIT,
) -> Mapping[str, CheckResult]:
    return parse_check_rows(
        checks, query_check_rows(checks, scope.parameters, shown=shown), whole=whole
    )


def query_check_rows(
    checks: Sequence[ControlCheck], parameters: Mapping[str, Any], *, shown: int, within: str = ""
) -> list[Sequence[Any]]:
    """Run the checks, with the stored outcomes that are current, and return one raw row per check.

    Args:
        shown: The maximum number of exceptions to return per check.
        within: A PostgreSQL statement timeout such as ``2s``. Empty uses the default.

    Raises:
        OperationalError: The query timed out.
    """
    if not checks:
        return []
    with transaction.atomic(), connection.cursor() as cursor:
        # JIT compilation only slows this query down, because it consists of many short subqueries.
        # With the default work_mem, its shared results and hash tables would spill to disk.
        cursor.execute(f"SET LOCAL jit = off; SET LOCAL work_mem = '{WORK_MEMORY}'")
        if within:
            cursor.execute("SELECT set_config('statement_timeout', %s, true)", [within])
        if any("activations" in check.needs for check in checks):
            compare_older_activations()
        stored = StoredOutcomes([], Counter())
        if any(check.is_about_changes for check in checks):
            stored = count_stored_outcomes(checks, parameters, shown=shown)
        cursor.execute(
            build_checks_sql(checks, is_limited=True),
            {**parameters, "shown": shown, "changes": stored.to_evaluate},
        )
        rows = [_add_stored_counts(checks[row[0]], row, stored) for row in cursor.fetchall()]
        if within:
            cursor.execute("SET LOCAL statement_timeout TO DEFAULT")
    return rows


def _add_stored_counts(
    check: ControlCheck, row: Sequence[Any], stored: StoredOutcomes
) -> Sequence[Any]:
    index, cases, exceptions, reported, not_shown_count, unproven = row
    passed, failed, unknown = (stored.counts[check.name, holds] for holds in (True, False, None))
    cases += passed + failed + unknown
    return index, cases, exceptions + failed, reported, not_shown_count + unknown, unproven


def parse_check_rows(
    checks: Sequence[ControlCheck], rows: Iterable[Sequence[Any]], *, whole: bool
) -> dict[str, CheckResult]:
    """Convert raw rows into results by check name."""
    return {
        checks[index].name: _build_result(checks[index], row, whole=whole) for index, *row in rows
    }


def build_checks_sql(checks: Sequence[ControlCheck], *, is_limited: bool = False) -> str:
    """Build SQL that returns each check's index, counts and latest reported records.

    It reads no stored outcomes. ``is_limited`` is as in ``get_shared_ctes``.
    """
    cases = [f"cases_{n} AS MATERIALIZED ({check.sql})" for n, check in enumerate(checks)]
    counts = [
        _COUNT_SQL.format(n=n, **(_LISTED if check.informational else _EXCEPTIONS))
        for n, check in enumerate(checks)
    ]
    shared = get_shared_ctes(checks, is_limited=is_limited)
    return f"WITH {', '.join([*shared, *cases])}\n{' UNION ALL '.join(counts)}"


_EXCEPTIONS: Final = {"total": "sum(cases)", "reported": "NOT holds"}
_LISTED: Final = {"total": "count(*)", "reported": "true"}
_LATEST_SQL: Final = """(SELECT coalesce(json_agg(e), '[]') FROM (
    SELECT about, id, label, coalesce(to_char(at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'), '')
        AS at, why
    FROM (SELECT * FROM cases_{{n}} WHERE {0} ORDER BY at DESC NULLS LAST, id LIMIT %(shown)s) latest
    ORDER BY latest.at DESC NULLS LAST, id) e)::text"""
_COUNT_SQL: Final = f"""
SELECT {{n}}, coalesce({{total}}, 0)::bigint, coalesce(sum(cases) FILTER (WHERE NOT holds), 0)::bigint,
    {_LATEST_SQL.format("{reported}")}, coalesce(sum(cases) FILTER (WHERE holds IS NULL), 0)::bigint,
    CASE WHEN bool_or(holds IS NULL) THEN {_LATEST_SQL.format("holds IS NULL")} ELSE '[]' END
FROM cases_{{n}}
"""  # noqa: S608 -- constants


def _build_result(check: ControlCheck, row: Sequence[Any], *, whole: bool) -> CheckResult:
    cases, exceptions, reported, not_shown_count, unproven = row
    withheld = check.is_global and not whole and exceptions + not_shown_count > 0
    records, not_shown = (
        [] if withheld else [CheckException(**record) for record in orjson.loads(text)]
        for text in (reported, unproven)
    )
    if check.informational:
        return CheckResult(check=check, cases=0, exceptions=0, listed_count=cases, listed=records)
    return CheckResult(
        check=check,
        cases=cases,
        exceptions=exceptions,
        shown=records,
        not_shown_count=not_shown_count,
        not_shown=not_shown,
        withheld=withheld,
    )
