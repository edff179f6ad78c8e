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
        seen = self._signed_checkpoint()
        if statement["log"] != {"origin": seen.origin, "size": seen.size, "root": seen.root.hex()}:
            raise Refused("The statement of completeness is about another checkpoint.")
        if {**statement["scope"]} != self.scope:
            raise Refused("The statement of completeness is about another scope.")
        self._same_stamps(statement.get("time_stamps", []))
        self._same_counts(statement)
        if not self.report.is_wrong("statement of completeness"):
            self.report.ok(
                "statement of completeness",
                f"{len(statement['files'])} files have the rows that it says; "
                f"{len(statement['reconciliation'])} counts of tables and log agree.",
            )

    def _same_stamps(self, stated: list[dict[str, Any]]) -> None:
        sizes = [each["size"] for each in stated]
        if sizes != self.stamped:
            raise Refused(
                f"It tells time stamps on {sizes} entries; those in the pack are on {self.stamped}."
            )
        for each in stated:
            at = f"{each['at'][:19].replace('T', ' ')} UTC"
            if self.stamps.get(each["size"]) not in (None, (at, each["sha256"])):
                raise Refused(
                    f"It tells of another time stamp on {each['size']} entries than the pack's."
                )

    def _same_counts(self, statement: dict[str, Any]) -> None:
        for each in statement["files"]:
            counted = self._count(each["path"])
            if counted != each["rows"]:
                self.report.wrong(
                    "statement of completeness",
                    f"{each['path']} has {counted} rows; the statement says {each['rows']}.",
                )
        for each in statement["reconciliation"]:
            if each["result"] != "equal":
                self.report.wrong(
                    "statement of completeness",
                    f"The portal itself says: {each['check']}: expected {each['expected']}, "
                    f"found {each['actual']}.",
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
        """With every entry at hand the population can be drawn anew, by anybody."""
        if self.scope.get("mode") != "full":
            self.report.limit(
                "whole log",
                "The pack holds a part of the log: that nothing in scope was left out of the lists rests on "
                "the numbers of the streams and the portal's counts. A pack in full mode shows more.",
            )
            return
        tree = self._verified_tree()
        listed = {row["change_request"] for row in rows_of(self.source, CHANGES)}
        found = set()
        for index, raw in tree.submitted:
            try:
                change = self._change_in(index, raw)
            except Refused as error:
                self.report.wrong("whole log", f"Entry {index}: {error}")
                continue
            if change is not None and self.story.is_in(change, self.scope):
                found.add(f"CR-{change.number}")
        for label in sorted(found - listed):
            self.report.wrong(
                "whole log", f"{label} is in the log and in scope, and not in the list."
            )
        if not self.report.is_wrong("whole log"):
            self.report.ok(
                "whole log",
                f"Drawn anew from all {tree.entries} entries, the population is the same {len(found)}.",
            )

    def _change_in(self, index: int, raw: bytes) -> Change | None:
        """Return the change that begins with an entry; None if it had no event in the period."""
        tail = _tail_of(raw)
        if tail is None or tail[2] not in self._verified_tree().active:
            return None
        stream, body = tail[2].decode("utf-8", "replace"), entry_of(raw)["body"]
        if body.get("type") != "releases.submitted":
            raise Refused(f"{stream} does not begin with its submission.")
        return Change(number_of(stream.rpartition("/")[2]), index, "", body)
