"""Evidence pack checks: population CSV files."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from audit.verify.src.errors import CheckFailed
from audit.verify.src.history import Change, _format_yes_no
from audit.verify.src.pack_files import APPROVALS, CHANGES, EVENTS, PackFiles
from audit.verify.src.parsing import parse_decimal
from audit.verify.src.rows import _CELL_SEPARATOR, COLUMNS, cell_matches, read_csv_rows
from audit.verify.src.rules import OPEN_STATES

FULLY_LOGGED_LISTS = frozenset(
    {
        "approvals",
        "artifact_versions",
        "deployments",
        "deployments_without_approval",
        "evidence",
        "releases",
        "report_only_deployments",
    }
)
"""Population files for which the pack contains every row's entry."""
_UNLOGGED_LISTS = tuple(
    f"population/{name}"
    for name in (
        "check-",
        "gate_results",
        "outside_changes",
        "people",
        "release_items",
        "unwatched_periods",
        "waivers",
    )
)
_IMMUTABLE_COLUMNS = (
    "project", "environment", "kind", "release", "content_digest", "requested_by", "requested_at",
    "sealed_by", "first_leaf",
)  # fmt: skip
"""Columns that never change, even if the change request progressed after the checkpoint."""
_CHANGE_COLUMNS = (
    *_IMMUTABLE_COLUMNS, "tier", "state", "policy", "policy_version", "policy_digest", "statement_digest",
    "approvals_required", "approvals_given", "approved_by", "approver_is_requester", "approver_is_sealer",
    "first_approved_at", "last_approved_at", "rules_met_at", "deployment_started_at", "deployed_at",
    "approval_before_deployment", "events", "unsealed_events", "last_leaf", "confirmed_by",
)  # fmt: skip
"""Change request columns that can be derived from the entries."""


class PopulationChecks(PackFiles):
    """Compares the population files with the audit events."""

    def _check_changes(self) -> None:
        listed: set[int] = set()
        for row in read_csv_rows(self.source, CHANGES):
            number = parse_decimal(row["change_request"].removeprefix("CR-"))
            if number in listed:
                raise CheckFailed(f"CR-{number} is listed twice.")
            listed.add(number)
            if int(row["unsealed_events"] or 0):
                self.changed_after_checkpoint.add(row["change_request"])
            if f"change-request/{number}" not in self.history.flawed:
                self._compare(number, row)
        self._check_none_missing(listed)
        self._note_unverified_columns("change_requests", {"change_request", *_CHANGE_COLUMNS})
        if not self.report.has_failed("change requests"):
            self.report.ok(
                "change requests",
                f"{len(listed)} rows match the entries, and none is missing.",
            )
        if self.changed_after_checkpoint:
            self.report.limit(
                "change requests",
                f"{len(self.changed_after_checkpoint)} change requests changed after the "
                "checkpoint, and those "
                f"changes cannot be verified: {', '.join(sorted(self.changed_after_checkpoint)[:20])}.",
            )

    def _check_none_missing(self, listed: set[int]) -> None:
        for number, change in self.history.changes.items():
            if (
                number not in listed
                and change.active
                and self.history.is_in_scope(change, self.filters)
            ):
                self.report.fail(
                    "change requests", f"CR-{number} is in the log but is missing from the list."
                )

    def _compare(self, number: int, row: dict[str, str]) -> None:
        """Compare a change request's row with its entries."""
        change = self.history.changes.get(number)
        sealed = int(row["events"] or 0) - int(row["unsealed_events"] or 0)
        if change is None:
            if sealed > 0:
                self._report_mismatch(number, f"its {sealed} entries are not in the pack")
            elif not int(row["unsealed_events"] or 0):
                self._report_mismatch(number, "the row has no audit events")
            return
        if sealed != change.events:
            self._report_mismatch(
                number, f"the row lists {sealed} entries, but the pack has {change.events}"
            )
        expected = self.history.get_expected_cells(change)
        row = {"confirmed_by": expected["confirmed_by"], **row}  # packs of 0.4.0 lack the column
        may_have_progressed = self._may_have_progressed(row["change_request"])
        if may_have_progressed:
            expected = {column: expected[column] for column in _IMMUTABLE_COLUMNS}
        elif row["change_request"] in self.changed_after_checkpoint:
            del expected["state"], expected["last_leaf"]
        self._compare_cells("change requests", f"CR-{number}", row, expected)
        if not may_have_progressed:
            self._compare_policy(number, row, change)

    def _compare_policy(self, number: int, row: dict[str, str], change: Change) -> None:
        policy = (f"{row['policy']} v{row['policy_version']}", row["policy_digest"])
        policies = self.history.get_policies(change)
        if row["policy"] and policies and policy not in policies:
            self._report_mismatch(
                number,
                f"its policy, policy_version and policy_digest are {' '.join(policy)!r:.160}, but "
                "no entry activated that policy in the environment",
            )

    def _compare_cells(
        self, check: str, label: str, row: dict[str, str], expected: dict[str, Any]
    ) -> None:
        for column, value in expected.items():
            cell = " ".join(row.get(part, "") for part in column.split(" "))
            if value is not None and not cell_matches(column, cell, str(value)):
                self.report.fail(
                    check, f"{label}: {column} is {cell!r:.80}, but the entries have {value!r:.80}."
                )

    def _report_mismatch(self, number: int, message: str) -> None:
        self.report.fail("change requests", f"CR-{number}: {message}.")

    def _check_approvals(self) -> None:
        logged = {
            (str(approval), f"CR-{change.number}")
            for change in self.history.changes.values()
            for approval in change.signed
        }
        number = len(logged)
        for row in read_csv_rows(self.source, APPROVALS):
            logged.discard((row["approval"], row["change_request"]))
            change = self._get_row_change(row)
            if change is not None and change.is_invalidated(row["approval"]) != bool(
                row["voided_at"]
            ):
                self.report.fail(
                    "approvals",
                    f"Approval {row['approval']}: voided_at does not match the entries.",
                )
        self._report_unlisted("approvals", logged)
        self._compare_list("approvals", "voided_at")
        if not self.report.has_failed("approvals"):
            self.report.ok("approvals", f"The {number} approvals in the entries match the list.")

    def _check_deployments(self) -> None:
        logged = {
            (str(deployment), f"CR-{change.number}"): granted
            for change in self.history.changes.values()
            for deployment, granted in change.deployments.items()
        }
        early = {key for key, granted in logged.items() if not granted}
        report_only = {
            (str(deployment), f"CR-{change.number}")
            for change in self.history.changes.values()
            for deployment in change.report_only
        }
        for name, unlisted in (
            ("deployments", set(logged)),
            ("deployments_without_approval", early),
            ("report_only_deployments", report_only),
        ):
            columns = (
                "change_request",
                "environment",
                "state",
                "finished_at",
                "approved_before",
                "kind",
            )
            for row in self._rows(name):
                unlisted.discard((row["deployment"], row["change_request"]))
                change = self._get_row_change(row)
                if change is not None:
                    self._compare_deployment(name, row, change)
            self._report_unlisted("deployments", unlisted)
            self._compare_list(name, *columns)
        if not self.report.has_failed("deployments"):
            self.report.ok(
                "deployments", f"The {len(logged)} deployments in the entries match the list."
            )

    def _compare_deployment(self, name: str, row: dict[str, str], change: Change) -> None:
        granted = {str(key): value for key, value in change.deployments.items()}
        ended = {str(key): value for key, value in change.endings.items()}
        key, open_states = row["deployment"], ("running", "waiting")
        state, at = ended.get(key, (row["state"] if row["state"] in open_states else "running", ""))
        expected = {
            "environment": change.data.get("environment"),
            "state": state,
            "finished_at": at,
            "approved_before": _format_yes_no(granted.get(key)),
            "kind": change.data.get("kind"),
        }
        label = f"Deployment {key}"
        self._compare_cells(
            "deployments", label, row, {k: v for k, v in expected.items() if k in row}
        )

    def _may_have_progressed(self, label: str) -> bool:
        """Return whether a change may have been approved or deployed after the checkpoint."""
        change = self.history.changes.get(int(label[3:])) if label[3:].isdecimal() else None
        return label in self.changed_after_checkpoint and (change is None or not change.is_over)

    def _get_row_change(self, row: dict[str, str]) -> Change | None:
        """Return a row's change request, or None if its history is incomplete."""
        label = row.get("change_request", "")
        if self._may_have_progressed(label) or f"change-request/{label[3:]}" in self.history.flawed:
            return None
        return self.history.changes.get(int(label[3:])) if label[3:].isdecimal() else None

    def _check_lists(self) -> None:
        """Check the remaining population files and report the columns that cannot be verified."""
        self._check_undeployed()
        for name in COLUMNS:
            if name not in self.unverified_columns:
                self._compare_list(name)
        for path in self.source.names():
            if path.startswith(_UNLOGGED_LISTS):
                self._note_unverified_columns(path[len("population/") : -len(".csv")], set())
        unverified = [
            f"{name} ({', '.join(columns)})"
            for name, columns in self.unverified_columns.items()
            if columns
        ]
        if unverified:
            self.report.limit(
                "lists",
                f"These columns cannot be verified against the entries: {'; '.join(unverified)}.",
            )
        self.report.limit(
            "lists",
            "Derived files (change_report.csv, report.pdf, index.html, sample timelines and "
            "summaries, and formats/ "
            f"except {EVENTS}) are covered by the pack's signature but were not compared with the "
            "entries.",
        )

    def _check_undeployed(self) -> None:
        name = "approvals_without_deployment"
        logged = {
            f"CR-{change.number}"
            for change in self.history.changes.values()
            if change.met_at and not change.deployments
        }
        columns = ("project", "environment", "kind", "release", "rules_met_at", "state")
        for row in self._rows(name):
            change = self._get_row_change(row)
            if change is None:
                continue
            logged.discard(row["change_request"])
            cells = self.history.get_expected_cells(change)
            expected = {column: cells[column] for column in columns}
            expected["may_still_be_deployed"] = _format_yes_no(change.state in OPEN_STATES)
            self._compare_cells("lists", f"{name}, {row['change_request']}", row, expected)
        self._report_unlisted("lists", {(label, label) for label in logged})
        self._note_unverified_columns(name, {"change_request", *columns, "may_still_be_deployed"})

    def _compare_list(self, name: str, *more: str) -> None:
        """Compare a population file with its entries. ``more`` names columns that are checked elsewhere."""
        columns = COLUMNS.get(name, COLUMNS["deployments"])
        check = name if name in {"approvals", "deployments"} else "lists"
        entry_list = "deployments" if name.startswith("deployments") else name
        unknown = 0
        for number, row in enumerate(self._rows(name), start=1):
            key = row["event"] if "event" in row else row["membership"]
            cells = self.cells.get((entry_list, key))
            if cells is not None:
                expected = dict(zip(("leaf_index", *columns), cells.split(_CELL_SEPARATOR)))
                expected = {
                    column: value
                    for column, value in expected.items()
                    if column.split(" ")[0] in row
                }
                self._compare_cells(check, f"{name}, row {number}", row, expected)
            elif key in self.flawed:
                continue
            elif self._get_row_change(row) or (
                row.get("leaf_index") and name in FULLY_LOGGED_LISTS
            ):
                self.report.fail(check, f"{name}, row {number}: its entry is not in the pack.")
            else:
                unknown += 1
        if unknown:
            self.report.limit(
                "lists",
                f"{unknown} rows of {name} have no entry in the pack and cannot be verified.",
            )
        compared = {part for column in columns for part in column.split(" ")}
        self._note_unverified_columns(name, {"event", "leaf_index", *compared, *more})

    def _note_unverified_columns(self, name: str, compared: set[str]) -> None:
        for row in self._rows(name):
            self.unverified_columns[name] = [column for column in row if column not in compared]
            return

    def _rows(self, name: str) -> Iterator[dict[str, str]]:
        """Yield the rows of a population file, which older packs may lack."""
        path = f"population/{name}.csv"
        return read_csv_rows(self.source, path) if self.source.has(path) else iter(())

    def _report_unlisted(self, check: str, unlisted: set[tuple[str, str]]) -> None:
        in_list = (
            {row["change_request"] for row in read_csv_rows(self.source, CHANGES)}
            if unlisted
            else set()
        )
        for key, label in sorted(unlisted):
            is_flawed = f"change-request/{label[3:]}" in self.history.flawed
            if label in in_list and not self._may_have_progressed(label) and not is_flawed:
                self.report.fail(
                    check, f"{check[:-1].title()} {key} of {label} is not in the list."
                )
