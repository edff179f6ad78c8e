"""Evidence pack checks: completeness."""

from __future__ import annotations

from contextlib import closing
from typing import Any

from audit.verify.src.entries import _tail_of, entry_of
from audit.verify.src.errors import Refused
from audit.verify.src.events import blocks_of
from audit.verify.src.history import Change
from audit.verify.src.pack_files import CHANGES, PackFiles
from audit.verify.src.parsing import json_of, number_of
from audit.verify.src.rows import rows_of
from audit.verify.src.sources import read


class CompletenessChecks(PackFiles):
    """Checks the statement of completeness and, in full mode, the population against the log."""

    def _statement(self) -> None:
        statement = json_of(read(self.source, "ipe_statement.json"))
        checkpoint = self._signed_checkpoint()
        if statement["log"] != {
            "origin": checkpoint.origin,
            "size": checkpoint.size,
            "root": checkpoint.root.hex(),
        }:
            raise Refused("The statement of completeness refers to a different checkpoint.")
        if {**statement["scope"]} != self.scope:
            raise Refused("The statement of completeness refers to a different scope.")
        self._same_stamps(statement.get("time_stamps", []))
        self._same_counts(statement)
        if not self.report.is_wrong("statement of completeness"):
            self.report.ok(
                "statement of completeness",
                f"{len(statement['files'])} files have the stated row counts; "
                f"{len(statement['reconciliation'])} counts match between the tables and the log.",
            )

    def _same_stamps(self, stated: list[dict[str, Any]]) -> None:
        sizes = [item["size"] for item in stated]
        if sizes != self.stamped:
            raise Refused(
                f"The statement lists timestamps at sizes {sizes}, but the pack has them at {self.stamped}."
            )
        for item in stated:
            at = f"{item['at'][:19].replace('T', ' ')} UTC"
            if self.stamps.get(item["size"]) not in (None, (at, item["sha256"])):
                raise Refused(
                    f"The stated timestamp at size {item['size']} differs from the one in the pack."
                )

    def _same_counts(self, statement: dict[str, Any]) -> None:
        for item in statement["files"]:
            counted = self._count(item["path"])
            if counted != item["rows"]:
                self.report.wrong(
                    "statement of completeness",
                    f"{item['path']} has {counted} rows, but the statement lists {item['rows']}.",
                )
        for item in statement["reconciliation"]:
            if item["result"] != "equal":
                self.report.wrong(
                    "statement of completeness",
                    f"Gatehouse reported a mismatch: {item['check']}: expected "
                    f"{item['expected']}, found {item['actual']}.",
                )

    def _count(self, name: str) -> int:
        if name not in self.lines:
            if name.endswith(".csv"):
                self.lines[name] = sum(1 for _ in rows_of(self.source, name))
            else:
                with closing(self.source.open(name)) as stream:
                    self.lines[name] = sum(block.count(b"\n") + 1 for block in blocks_of(stream))
        return self.lines[name]

    def _whole_log(self) -> None:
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
        listed = {row["change_request"] for row in rows_of(self.source, CHANGES)}
        in_scope = set()
        for index, raw in tree.submitted:
            try:
                change = self._change_in(index, raw)
            except Refused as error:
                self.report.wrong("whole log", f"Entry {index}: {error}")
                continue
            if change is not None and self.story.is_in(change, self.scope):
                in_scope.add(f"CR-{change.number}")
        for label in sorted(in_scope - listed):
            self.report.wrong(
                "whole log", f"{label} is in the log and in scope but is missing from the list."
            )
        if not self.report.is_wrong("whole log"):
            self.report.ok(
                "whole log",
                f"The population rebuilt from all {tree.entries} entries has the same "
                f"{len(in_scope)} changes.",
            )

    def _change_in(self, index: int, raw: bytes) -> Change | None:
        """Return the change request that starts with an entry, or None if it has no event in the period."""
        tail = _tail_of(raw)
        if tail is None or tail[2] not in self._verified_tree().active:
            return None
        stream, body = tail[2].decode("utf-8", "replace"), entry_of(raw)["body"]
        if body.get("type") != "releases.submitted":
            raise Refused(f"{stream} does not start with a submission event.")
        return Change(number_of(stream.rpartition("/")[2]), index, "", body)
