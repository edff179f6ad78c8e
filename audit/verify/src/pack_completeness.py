"""Evidence pack checks: completeness."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from audit.verify.src.entries import _match_entry_tail, parse_entry
from audit.verify.src.errors import CheckFailed
from audit.verify.src.events import iter_line_blocks
from audit.verify.src.history import Change
from audit.verify.src.pack_files import CHANGES, PackFiles
from audit.verify.src.parsing import parse_decimal, parse_json
from audit.verify.src.rows import read_csv_rows
from audit.verify.src.sources import read_file


class CompletenessChecks(PackFiles):
    """Checks the statement of completeness and, in full mode, the population against the log."""

    def _check_statement(self) -> None:
        statement = parse_json(read_file(self.source, "ipe_statement.json"))
        checkpoint = self._signed_checkpoint()
        if statement["log"] != {
            "origin": checkpoint.origin,
            "size": checkpoint.size,
            "root": checkpoint.root.hex(),
        }:
            raise CheckFailed("The statement of completeness refers to a different checkpoint.")
        if {**statement["scope"]} != self.scope:
            raise CheckFailed("The statement of completeness refers to a different scope.")
        self._compare_timestamps(statement.get("time_stamps", []))
        self._compare_counts(statement)
        if not self.report.has_failed("statement of completeness"):
            self.report.ok(
                "statement of completeness",
                f"{len(statement['files'])} files have the stated row counts; "
                f"{len(statement['reconciliation'])} counts match between the tables and the log.",
            )

    def _compare_timestamps(self, stated: list[dict[str, Any]]) -> None:
        sizes = [item["size"] for item in stated]
        if sizes != self.stamped:
            raise CheckFailed(
                f"The statement lists timestamps at sizes {sizes}, but the pack has them at {self.stamped}."
            )
        for item in stated:
            at = f"{item['at'][:19].replace('T', ' ')} UTC"
            if self.stamps.get(item["size"]) not in (None, (at, item["sha256"])):
                raise CheckFailed(
                    f"The stated timestamp at size {item['size']} differs from the one in the pack."
                )

    def _compare_counts(self, statement: dict[str, Any]) -> None:
        for item in statement["files"]:
            counted = self._count_rows(item["path"])
            if counted != item["rows"]:
                self.report.fail(
                    "statement of completeness",
                    f"{item['path']} has {counted} rows, but the statement lists {item['rows']}.",
                )
        for item in statement["reconciliation"]:
            if item["result"] != "equal":
                self.report.fail(
                    "statement of completeness",
                    f"Gatehouse reported a mismatch: {item['check']}: expected "
                    f"{item['expected']}, found {item['actual']}.",
                )

    def _count_rows(self, name: str) -> int:
        if name not in self.lines:
            if name.endswith(".csv"):
                self.lines[name] = sum(1 for _ in read_csv_rows(self.source, name))
            else:
                with closing(self.source.open(name)) as stream:
                    self.lines[name] = sum(
                        block.count(b"\n") + 1 for block in iter_line_blocks(stream)
                    )
        return self.lines[name]

    def _check_full_log(self) -> None:
        """In full mode, rebuild the population from all entries and compare it with the pack's."""
        if self.scope.get("mode") != "full":
            self.report.limit(
                "whole log",
                "The pack contains only part of the log, so completeness relies on sequence "
                "numbers and on counts reported by Gatehouse. Use a pack in full mode to verify "
                "it independently.",
            )
            return
        tree = self._verified_tree()
        listed = {row["change_request"] for row in read_csv_rows(self.source, CHANGES)}
        in_scope = set()
        for index, raw in tree.submitted:
            try:
                change = self._parse_submission(index, raw)
            except CheckFailed as error:
                self.report.fail("whole log", f"Entry {index}: {error}")
                continue
            if change is not None and self.history.is_in_scope(change, self.filters):
                in_scope.add(f"CR-{change.number}")
        for label in sorted(in_scope - listed):
            self.report.fail(
                "whole log", f"{label} is in the log and in scope but is missing from the list."
            )
        if not self.report.has_failed("whole log"):
            self.report.ok(
                "whole log",
                f"The population rebuilt from all {tree.entries} entries has the same "
                f"{len(in_scope)} changes.",
            )

    def _parse_submission(self, index: int, raw: bytes) -> Change | None:
        """Return the change request that starts with an entry, or None if it has no event in the period."""
        tail = _match_entry_tail(raw)
        if tail is None or tail[2] not in self._verified_tree().active:
            return None
        stream, body = tail[2].decode("utf-8", "replace"), parse_entry(raw)["body"]
        if body.get("type") != "releases.submitted":
            raise CheckFailed(f"{stream} does not start with a submission event.")
        return Change(parse_decimal(stream.rpartition("/")[2]), index, "", body)
