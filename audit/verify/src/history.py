"""Replaying the history of each change request from its audit events."""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

from audit.verify.src.events import Event
from audit.verify.src.report import Report
from audit.verify.src.rules import BEGAN, EMERGENCY, OVER, REVIEWED, RULES, RULES_MET, RULES_NOT_MET

_REQUIRED = re.compile(r"([0-9]+) of [a-z0-9]")
"""Of "1 of engineering, 2 of security"."""


def _yes(holds: object) -> str:
    return "Y" if holds else "N"


@dataclass
class Change:
    """What the entries say about one change request."""

    number: int
    index: int
    at: str
    body: dict[str, Any]
    active: bool = False
    events: int = 0
    last: int = 0
    state: Any = None
    granted: bool = False
    reviewed: bool = False
    statement: Any = None
    required: int | None = None
    met_at: str = ""
    began_at: str = ""
    deployed_at: str = ""
    approvals: dict[Any, tuple[Any, Any, str]] = field(default_factory=dict)
    """Those that stand: by whom, on which statement, when."""
    signed: dict[Any, tuple[str, str]] = field(default_factory=dict)
    counted: set[Any] = field(default_factory=set)
    deployments: dict[Any, bool] = field(default_factory=dict)
    endings: dict[Any, tuple[str, str]] = field(default_factory=dict)

    @property
    def requester(self) -> Any:
        """The pseudonym of who asked."""
        return self.body["actor"]["id"]

    @property
    def is_over(self) -> bool:
        """Whether nobody signs it or carries it out any more; it may still be rolled back or reviewed."""
        return self.state in OVER and self.deployments.keys() <= self.endings.keys()

    @property
    def data(self) -> dict[str, Any]:
        """What was asked for."""
        found: dict[str, Any] = self.body.get("data") or {}
        return found

    def is_void(self, approval: str) -> bool:
        """Return whether a yes was taken back, by its number as a list has it."""
        said_yes = {
            str(key) for key, (_, decision) in self.signed.items() if decision == "approved"
        }
        return approval in said_yes and approval not in map(str, self.approvals)


class Story:
    """Takes events in the order of the log and says what must not have happened."""

    def __init__(self, report: Report) -> None:
        self._report = report
        self.changes: dict[int, Change] = {}
        self.streams: dict[str, int] = {}
        self.cut: set[str] = set()
        self._sealers: dict[Any, Any] = {}
        self._models: dict[Any, Any] = {}
        self._contents: dict[Any, list[Any]] = {}
        self._places: dict[Any, dict[str, Any]] = defaultdict(dict)
        self.flawed: set[str] = set()
        self._unsealed = 0
        self.period = ("", "~")
        self._then = {
            "catalog.artifact_version_registered": self._registered,
            "catalog.environment_changed": self._place_changed,
            "catalog.environment_created": self._place_created,
            "deployments.errored": self._ended,
            "deployments.failed": self._ended,
            BEGAN: self._started,
            "deployments.succeeded": self._ended,
            RULES_MET: self._all_rules_met,
            "releases.approvals_voided": self._voided,
            "releases.approved": self._signed,
            "releases.awaiting_approval": self._asked,
            RULES_NOT_MET: self._checking,
            "releases.deployed": self._deployed,
            "releases.deploying": self._deploying,
            "releases.policy_activated": self._activated,
            "releases.rejected": self._signed,
            REVIEWED: self._reviewed,
            "releases.sealed": self._sealed,
        }

    def tell(self, event: Event) -> None:
        """Take the next event."""
        self._count(event)
        if event.flaw:
            self.flawed.add(event.stream)
        if event.stream in self.flawed:
            return  # a story with a hole would blame what is whole
        change = self._change_of(event)
        if change is not None:
            self._step(change, event)
        then = self._then.get(event.type)
        if then is None or event.body is None:
            return
        try:
            then(change, event, event.body, event.body.get("data") or {})
        except (AttributeError, LookupError, TypeError) as error:
            # Whoever records past the portal may give it any shape, and keeps nobody from telling the rest.
            self._wrong(
                "events",
                f"Entry {event.index} ({event.type}) has another shape than the portal gives it: "
                f"{error!r:.80}.",
            )

    def _count(self, event: Event) -> None:
        last = self.streams.get(event.stream)
        if last is None and event.seq != 1:
            self.cut.add(event.stream)
            if event.stream.startswith("change-request/"):
                self._wrong("streams", f"{event.stream} begins with its event {event.seq}, not 1.")
        elif last is not None and event.seq != last + 1:
            self._wrong("streams", f"{event.stream} goes from {last} to {event.seq}.")
        self.streams[event.stream] = event.seq

    def _change_of(self, event: Event) -> Change | None:
        kind, _, key = event.stream.partition("/")
        if kind != "change-request" or not key.isascii() or not key.isdigit():
            return None
        number = int(key)
        if event.type == "releases.submitted" and event.body is not None:
            if number in self.changes:
                self._wrong("streams", f"CR-{number} was submitted twice.")
                return None
            change = self.changes[number] = Change(number, event.index, event.at, event.body)
            return change
        return self.changes.get(number)

    def _step(self, change: Change, event: Event) -> None:
        change.events += 1
        change.last = event.index
        change.active = change.active or self.period[0] <= event.at < self.period[1]
        if event.body is not None and change is not None:
            facts = event.body.get("data")
            change.statement = (facts if isinstance(facts, dict) else {}).get(
                "statement_digest", change.statement
            )
        before, after = event.step
        if after is None:
            return
        if change.state is not None and before != change.state:
            self._wrong(
                "life cycle", f"CR-{change.number} was {change.state}, and then left {before}."
            )
        change.state = after

    def _wrong(self, check: str, sentence: str) -> None:
        self._report.wrong(check, sentence)

    def _registered(self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]) -> None:
        if data.get("kind") == "model":
            self._models[data.get("digest")] = body["actor"]["id"]

    def _sealed(self, _c: Any, _e: Event, body: dict[str, Any], data: dict[str, Any]) -> None:
        label = body["object"]["label"]
        self._sealers[label] = body["actor"]["id"]
        self._contents[label] = data.get("digests") or []

    def _signed(self, change: Change | None, e: Event, body: dict[str, Any], data: Any) -> None:
        if change is None:
            return
        actor = body["actor"]["id"]
        decision = e.type.rpartition(".")[2]
        change.signed[data.get("approval")] = (actor, decision)
        # Whoever rejects takes back what they approved before.
        for approval, (signer, *_) in list(change.approvals.items()):
            if signer == actor:
                del change.approvals[approval]
        if decision == "approved":
            change.approvals[data.get("approval")] = (actor, data.get("statement_digest"), e.at)

    def _voided(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            for approval in data.get("approvals") or []:
                change.approvals.pop(approval, None)

    def _checking(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            change.granted, change.required = False, None
            change.statement = data.get("statement_digest")  # older entries do not name the new one

    def _asked(self, change: Change | None, _e: Event, _b: Any, data: dict[str, Any]) -> None:
        if change is not None:
            change.required = sum(map(int, _REQUIRED.findall(data["rules"])))

    def _deploying(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.began_at = change.began_at or event.at

    def _deployed(self, change: Change | None, event: Event, *_: Any) -> None:
        if change is not None:
            change.deployed_at = event.at

    def _ended(self, change: Change | None, event: Event, body: dict[str, Any], _d: Any) -> None:
        if change is not None:
            change.endings[body["object"]["id"]] = (event.type.rpartition(".")[2], event.at)

    def _place_created(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        self._places[body["object"]["label"]]["tier"] = data["tier"]

    def _place_changed(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        place = body["object"]["label"]
        if "name" in data["changed"]:
            project = place.rpartition("/")[0]
            self._places[place] = self._places.pop(f"{project}/{data['changed']['name'][0]}", {})
            for former in data.get("former_names", ()):
                self._places[f"{project}/{former}"] = self._places[place]
        if "tier" in data["changed"]:
            self._places[place]["tier"] = data["changed"]["tier"][1]

    def _activated(self, _c: Any, _e: Event, body: dict[str, Any], data: Any) -> None:
        policies = self._places[body["object"]["label"]].setdefault("policies", set())
        policies.add((data["policy"], data["digest"]))

    def _all_rules_met(self, change: Change | None, event: Event, _b: Any, data: Any) -> None:
        if change is None:
            return
        change.granted, change.met_at = True, event.at
        change.counted = set()
        for each in data.get("counted") or []:
            approval = each.get("approval")
            actor, statement, _ = change.approvals.get(approval, (None, None, ""))
            if actor is None or statement != data.get("statement_digest"):
                self._wrong(
                    "approvals",
                    f"CR-{change.number} counted the approval {approval}, which does not stand "
                    "in the entries before it, or is of another statement.",
                )
                continue
            change.counted.add(actor)
            self._refuse_own(change, actor)

    def _refuse_own(self, change: Change, actor: Any) -> None:
        label = f"{change.body.get('project')} {change.data.get('release')}"
        if label not in self._sealers:
            self._unsealed += 1
        models = {self._models.get(digest) for digest in self._contents.get(label, [])}
        for what, who in (("asked for", {change.requester}), ("sealed", {self._sealers.get(label)}),
                          ("registered a model in", models)):  # fmt: skip
            if actor in who:
                self._wrong(
                    "separation of duties", f"{actor} {what} CR-{change.number} and signed it."
                )

    def _started(self, change: Change | None, _e: Event, body: dict[str, Any], _d: Any) -> None:
        if change is None:
            return
        change.deployments[body["object"]["id"]] = change.granted
        if not change.granted:
            self._wrong(
                "approval before deployment",
                f"CR-{change.number} was deployed before every approval rule was met.",
            )

    def _reviewed(self, change: Change | None, *_: Any) -> None:
        if change is not None:
            change.reviewed = True

    def cells_of(self, change: Change) -> dict[str, Any]:
        """Return what the entries say of a change's row; None where they say nothing."""
        label = f"{change.body.get('project')} {change.data.get('release')}"
        place = self._places.get(
            f"{change.body.get('project')}/{change.data.get('environment')}", {}
        )
        sealer = self._sealers.get(label)
        people = {who for who, *_ in change.approvals.values()}
        times = [at for *_, at in change.approvals.values()]
        begun = change.deployments.values()
        return {
            "project": change.body.get("project"),
            "environment": change.data.get("environment"),
            "tier": place.get("tier"),
            "kind": change.data.get("kind"),
            "release": change.data.get("release"),
            "content_digest": change.data.get("content_digest"),
            "requested_by": change.requester,
            "requested_at": change.at,
            "sealed_by": sealer,
            "state": change.state,
            "statement_digest": change.statement,
            "approvals_required": change.required,
            "approvals_given": len(change.approvals),
            "approved_by": " ".join(sorted(map(str, people))),
            "approver_is_requester": _yes(change.requester in people) if people else "",
            "approver_is_sealer": (_yes(sealer in people) if people else "") if sealer else None,
            "first_approved_at": min(times, default=""),
            "last_approved_at": max(times, default=""),
            "rules_met_at": change.met_at,
            "deployment_started_at": change.began_at,
            "deployed_at": change.deployed_at,
            "approval_before_deployment": _yes(all(begun)) if begun else "",
            "first_leaf": change.index,
            "last_leaf": change.last,
        }

    def is_in(self, change: Change, scope: dict[str, Any]) -> bool:
        """Return whether the scope of a pack takes it in, under any name that its environment had."""
        project, wanted = change.body.get("project"), scope.get("change_requests")
        asked, then = scope.get("environment"), change.data.get("environment")
        is_same = self._places[f"{project}/{asked}"] is self._places[f"{project}/{then}"]
        return (
            scope.get("project") in (None, project)
            and (asked is None or is_same)
            and (wanted is None or change.number in wanted)
        )

    def policies_of(self, change: Change) -> set[tuple[Any, Any]]:
        """Return each policy that was ever in force where the change went, with its digest."""
        place = f"{change.body.get('project')}/{change.data.get('environment')}"
        found: set[tuple[Any, Any]] = self._places.get(place, {}).get("policies", set())
        return found

    def conclude(self) -> None:
        """Say what held."""
        report = self._report
        approved = sum(1 for change in self.changes.values() if change.counted)
        deployed = sum(1 for change in self.changes.values() if change.deployments)
        if not report.is_wrong("streams"):
            report.ok("streams", f"{len(self.streams)} streams count up without a gap.")
        if not report.is_wrong("life cycle"):
            report.ok("life cycle", "Every change left the state that it had entered.")
        if not (report.is_wrong("separation of duties") or report.is_wrong("approvals")):
            report.ok(
                "separation of duties",
                f"{RULES['separation of duties']}: of {len(self.changes)} changes, {approved} counted "
                "signatures; every one stood, and none was by who registered a model in it either.",
            )
        if not report.is_wrong("approval before deployment"):
            report.ok(
                "approval before deployment",
                f"{RULES['approval before deployment']}: {deployed} changes, in the order of the log.",
            )
        self._conclude_limits()

    def _conclude_limits(self) -> None:
        report = self._report
        emergencies = [
            change
            for change in self.changes.values()
            if change.deployments and change.data.get("kind") == EMERGENCY
        ]
        owed = [f"CR-{change.number}" for change in emergencies if not change.reviewed]
        if owed:
            report.limit(
                "emergency changes",
                f"The entries tell of no review afterwards of {len(owed)} of {len(emergencies)}: "
                f"{', '.join(owed[:20])}.",
            )
        elif emergencies:
            report.ok("emergency changes", f"{RULES['emergency changes']}: {len(emergencies)}.")
        if self._unsealed:
            report.limit(
                "separation of duties",
                f"For {self._unsealed} signatures the event that sealed the release is not in the pack.",
            )
        if self.cut:
            report.limit(
                "streams",
                f"{len(self.cut)} streams begin before the period; what was earlier is not here.",
            )
        report.limit(
            "separation of duties",
            "The authors of commits are personal data and not in the entries: that no author signed is the "
            "portal's word. So is that each pseudonym is the person who is named.",
        )
