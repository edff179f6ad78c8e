"""Evidence pack checks: the change requests that the scope of a tier or a model lists."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from audit.verify.src.entries import parse_entry
from audit.verify.src.errors import CheckFailed
from audit.verify.src.history import Change
from audit.verify.src.pack_files import CHANGES, PackFiles
from audit.verify.src.parsing import parse_decimal
from audit.verify.src.rows import read_csv_rows

_SCOPE_LIST = "scope list"
_MEMBERS = {
    "model": "whose release has a version of the model",
    "tier": "whose environment has the tier, or had it at submission and deployment",
}
_TIER_EVENTS = re.compile(
    rb'"type":"(?:catalog\.environment_(?:created|changed)|releases\.(?:submitted|deploying))"'
)
_MODEL_EVENTS = re.compile(
    rb'"type":"(?:catalog\.artifact_version_registered|releases\.(?:sealed|submitted))"'
)


class TierReplay:
    """Follows the tiers of environments, and of the changes to them, through the log."""

    def __init__(self) -> None:
        self._streams: dict[str, str] = {}
        """Environment streams by current and former label."""
        self._tiers: dict[str, str] = {}
        self._changes: dict[str, tuple[Change, str, str]] = {}
        """Each change with its environment's stream and its tier at submission."""
        self._deployed_in: dict[str, str] = {}

    def replay(self, entry: dict[str, Any]) -> None:
        """Process the next entry."""
        stream, body = entry["s"], entry["body"]
        kind, data = body["type"], body["data"]
        if kind == "releases.submitted":
            change = Change(parse_decimal(stream.rpartition("/")[2]), 0, entry["at"], body)
            environment = self._streams[f"{body['project']}/{data['environment']}"]
            self._changes[stream] = (change, environment, self._tiers[environment])
        elif kind == "releases.deploying":
            _, environment, tier = self._changes[stream]
            if tier == self._tiers[environment]:
                self._deployed_in[stream] = tier
        elif kind == "catalog.environment_created":
            self._streams[body["object"]["label"]], self._tiers[stream] = stream, data["tier"]
        elif kind == "catalog.environment_changed":
            self._streams[body["object"]["label"]] = stream
            if "tier" in data["changed"]:
                self._tiers[stream] = data["changed"]["tier"][1]

    def find_changes(self, tier: str) -> Iterator[Change]:
        """Yield the changes whose environment has the tier, or had it at submission and deployment."""
        for stream, (change, environment, _) in self._changes.items():
            if tier in (self._tiers[environment], self._deployed_in.get(stream)):
                yield change

    def count_unknown(self, total: int) -> int:
        """Return how many of the log's changes have no known tier."""
        return total - len(self._changes)


class ModelReplay:
    """Follows an artifact's versions into releases and changes. A release's entry has only digests."""

    def __init__(self, project: str, artifact: str | None) -> None:
        self._project, self._artifact = project, artifact
        self._artifacts: dict[str, set[str]] = defaultdict(set)
        """The artifacts that have each digest."""
        self._releases: dict[str, list[set[str]]] = {}
        """For each digest of the artifact in a release, the artifacts that had it at the time."""
        self.changes: set[int] = set()
        self.others: set[int] = set()
        self.unclear: set[int] = set()
        """The changes whose digest also belongs to another artifact, such as a copy of the model."""

    def replay(self, entry: dict[str, Any]) -> None:
        """Process the next entry."""
        body = entry["body"]
        kind, data, label = body["type"], body["data"], body["object"]["label"]
        if body["project"] != self._project:
            return
        if kind == "catalog.artifact_version_registered":
            self._artifacts[data["digest"]].add(label.partition(" ")[0])
        elif kind == "releases.sealed":
            owners = (self._artifacts[digest] for digest in data["digests"])
            self._releases[label] = [set(names) for names in owners if self._artifact in names]
        elif kind == "releases.submitted":
            items = self._releases[f"{self._project} {data['release']}"]
            number = parse_decimal(entry["s"].rpartition("/")[2])
            if {self._artifact} in items:
                self.changes.add(number)
            else:
                (self.unclear if items else self.others).add(number)


class ScopeChecks(PackFiles):
    """Checks that the server left nothing out when it turned a tier or a model into a list."""

    def _check_scope_list(self) -> None:
        subject = next((name for name in ("model", "tier") if self.scope.get(name)), None)
        if subject is None:
            return
        if self.scope["change_requests"] is None:
            raise CheckFailed(f"scope.json does not list the change requests of the {subject}.")
        listed = set(self.scope["change_requests"])
        rows = {
            parse_decimal(row["change_request"][3:]) for row in read_csv_rows(self.source, CHANGES)
        }
        for number in sorted(listed - rows):
            self.report.fail(_SCOPE_LIST, f"CR-{number} is in scope.json but not in {CHANGES}.")
        expected, has_log = {*rows, *self.history.changes}, self.scope.get("mode") == "full"
        if has_log:
            expected.update(
                self._find_tier_changes() if subject == "tier" else self._find_model_changes(listed)
            )
        for number in sorted(expected - listed):
            self.report.fail(
                _SCOPE_LIST, f"CR-{number} belongs to the {subject} but is missing from scope.json."
            )
        if self.report.has_failed(_SCOPE_LIST):
            return
        if has_log:
            self.report.ok(
                _SCOPE_LIST,
                f"The {len(listed)} listed changes include every change in the log {_MEMBERS[subject]}.",
            )
            return
        self.report.ok(
            _SCOPE_LIST, f"The {len(listed)} listed changes match the pack's rows and entries."
        )
        self.report.limit(
            _SCOPE_LIST,
            f"A change of the {subject} that was omitted with all its entries cannot be detected. "
            "Use a pack in full mode to rule that out.",
        )

    def _replay_log(self, events: re.Pattern[bytes], replay: TierReplay | ModelReplay) -> int:
        """Read the log itself, because the server chose the pack's events. Count unreadable entries."""
        tiles, unreadable = self._verified_tree().tiles, 0
        for index in range(tiles.count(0)):
            for raw in filter(events.search, tiles.bundle(index) or ()):
                try:
                    replay.replay(parse_entry(raw))
                except (AttributeError, CheckFailed, LookupError, TypeError):
                    unreadable += 1
        return unreadable

    def _find_model_changes(self, listed: set[int]) -> set[int]:
        model = ModelReplay(self.scope["project"], self.scope.get("artifact"))
        if unknown := self._replay_log(_MODEL_EVENTS, model) + len(model.unclear - listed):
            self.report.limit(
                _SCOPE_LIST,
                f"For {unknown} entries, the log does not show whether they concern the model. "
                "A copy of a model has the same digest.",
            )
        for number in sorted(listed & model.others):
            self.report.fail(_SCOPE_LIST, f"The log shows no version of the model in CR-{number}.")
        return model.changes

    def _find_tier_changes(self) -> Iterator[int]:
        tree, tiers = self._verified_tree(), TierReplay()
        self._replay_log(_TIER_EVENTS, tiers)
        if unknown := tiers.count_unknown(len(tree.submitted)):
            self.report.limit(_SCOPE_LIST, f"The log does not show the tier of {unknown} changes.")
        for change in tiers.find_changes(self.scope["tier"]):
            is_active = b"change-request/%d" % change.number in tree.active
            if is_active and self.history.is_in_scope(
                change, {**self.scope, "change_requests": None}
            ):
                yield change.number
