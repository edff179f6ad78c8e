"""Reconstruct a change request's approval: statement, approvers, policy and evidence."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from assurance.log.streams import streams_of_environment
from assurance.moment.history import History, data_of, object_id
from audit.models import Event
from audit.parts import part_of
from catalog.models import Environment
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Statement
from releases.statement import digest_of_statement, reports_behind

MOST_REPORTS: Final = 500
LOOK_BACK: Final = 20
"""The number of recent events to search for the latest well-formed one."""

_SIGNED: Final = (
    ReleaseEvent.SUBMITTED,
    ReleaseEvent.APPROVED,
    ReleaseEvent.REJECTED,
    ReleaseEvent.APPROVALS_VOIDED,
    ReleaseEvent.ALL_RULES_MET,
    ReleaseEvent.DEPLOYING,
)


@dataclass(frozen=True)
class Signature:
    """An approval that counted toward a rule.

    Attributes:
        roles: The approver's roles at the time.
        event: The approval event, with the approver's name at the time.
    """

    rule: str
    roles: Sequence[str]
    event: Event


@dataclass(frozen=True)
class GateSeen:
    """A gate result as recorded in the approval statement.

    Attributes:
        evidence: The digest of the latest report evaluated, or empty if there was none.
        event: The event that added that report.
        reports: The digests of all reports evaluated.
    """

    name: str
    item: str
    outcome: str
    evidence: str
    event: Event | None
    reports: Sequence[str] = ()


@dataclass(frozen=True)
class PolicyReference:
    """A policy version, such as `standard v3`, and the audit event that proves it."""

    label: str
    digest: str
    event: Event | None


@dataclass
class Decision:
    """The approval history of one change request.

    Attributes:
        submitted: The submission event.
        rules_met: The last event that recorded all approval rules as met.
        policy: The statement's policy name, version and digest, if any.
        baselines: The baseline policies in the statement.
        signatures: The approvals that counted.
        more_reports: The number of other reports that existed for the release at the time.
        problems: Descriptions of inconsistencies.
    """

    request: ChangeRequest
    submitted: Event | None = None
    rules_met: Event | None = None
    statement_digest: str = ""
    policy: Mapping[str, Any] | None = None
    policy_published: Event | None = None
    baselines: list[PolicyReference] = field(default_factory=list)
    signatures: list[Signature] = field(default_factory=list)
    gates: list[GateSeen] = field(default_factory=list)
    more_reports: int = 0
    problems: list[str] = field(default_factory=list)


def decision_about(request: ChangeRequest, history: History) -> Decision:
    """Reconstruct the approval history from audit events, in a constant number of queries."""
    decision = Decision(request)
    _read_stream(decision, history)
    statement = Statement.objects.filter(
        change_request=request, digest=decision.statement_digest
    ).first()
    document = _document(decision, statement)
    decision.policy = document.get("policy")
    if decision.policy:
        label = f"{decision.policy['name']} v{decision.policy['version']}"
        published = history.events(ReleaseEvent.POLICY_PUBLISHED)
        decision.policy_published = history.keep(
            published.filter(facts__object__label=label).order_by("-pk").first()
        )
    decision.baselines = _stated_baselines(document, history)
    _add_gates(decision, document.get("gates", []), history)
    return decision


def _stated_baselines(document: Mapping[str, Any], history: History) -> list[PolicyReference]:
    digests = {
        f"{entry['name']} v{entry['version']}": entry["digest"]
        for entry in document.get("baselines", ())
    }
    if not digests:
        return []
    events = history.events(ReleaseEvent.POLICY_PUBLISHED).filter(
        facts__object__label__in=list(digests)
    )
    published = {part_of(event.facts, "object").get("label"): event for event in events}
    return [
        PolicyReference(label, digest, history.keep(published.get(label)))
        for label, digest in digests.items()
    ]


def _read_stream(decision: Decision, history: History) -> None:
    """Read the submission and approvals from the request's stream. Runs one query."""
    approvals: dict[int, Event] = {}
    events = history.events(*_SIGNED).of_stream(decision.request.audit_stream)
    for event in history.sound(events):
        if event.type == ReleaseEvent.SUBMITTED:
            decision.submitted = history.keep(event)
        elif event.type == ReleaseEvent.APPROVED:
            approvals[data_of(event)["approval"]] = event
        elif event.type == ReleaseEvent.ALL_RULES_MET:
            decision.rules_met = event
    history.keep(decision.rules_met)
    _count(decision, approvals, history)


def _count(decision: Decision, approvals: Mapping[int, Event], history: History) -> None:
    """Add the approvals that satisfied the rules."""
    met = decision.rules_met
    if met is None:
        message = f"No audit event shows that the approval rules of {decision.request} were met."
        decision.problems.append(message)
        return
    decision.statement_digest = data_of(met).get("statement_digest") or ""
    for counted in data_of(met).get("counted") or []:
        event = approvals.get(counted["approval"])
        if event is None:
            decision.problems.append("A counted approval has no audit event.")
            continue
        if data_of(event).get("statement_digest") != decision.statement_digest:
            decision.problems.append("A counted approval refers to a different approval statement.")
        roles = data_of(event).get("roles") or []
        decision.signatures.append(Signature(counted["rule"], roles, history.kept(event)))


def _document(decision: Decision, statement: Statement | None) -> Mapping[str, Any]:
    if not decision.statement_digest:
        return {}
    if statement is None:
        decision.problems.append("The approval statement is missing from the database.")
        return {}
    if digest_of_statement(statement.document) != decision.statement_digest:
        decision.problems.append(
            "The stored approval statement does not match the approved digest."
        )
        return {}
    document: Mapping[str, Any] = statement.document
    return document


def _add_gates(decision: Decision, gates: Sequence[Mapping[str, Any]], history: History) -> None:
    release = decision.request.release
    items = [item.artifact_version for item in release.items.all()]
    streams = {str(version): version.audit_stream for version in items}
    reports = history.events(ReleaseEvent.EVIDENCE_ADDED).filter(
        stream__in=[release.audit_stream, *streams.values()]
    )
    report_events = {
        (event.stream, part_of(event.facts, "object").get("digest")): event
        for event in history.sound(reports.order_by("-pk")[:MOST_REPORTS])
    }
    used = set()
    for gate in gates:
        candidate_streams = [streams.get(gate["item"], ""), release.audit_stream]
        digests = reports_behind(gate)
        entries = {}
        for digest in digests:
            keys = [(stream, digest) for stream in candidate_streams]
            entries[digest] = next(
                (report_events[key] for key in keys if key in report_events), None
            )
            used.update(keys)
        if None in entries.values():
            decision.problems.append(
                f"No audit event shows that the evidence for gate {gate['gate']} existed at that time."
            )
        newest = history.keep(entries.get(gate["evidence"]))
        decision.gates.append(_seen(gate, newest, digests))
    decision.more_reports = len(report_events.keys() - used)


def _seen(gate: Mapping[str, Any], report: Event | None, reports: Sequence[str]) -> GateSeen:
    return GateSeen(
        gate["gate"], gate["item"] or "", gate["outcome"], gate["evidence"] or "", report, reports
    )


def policy_in_force(environment: Environment, history: History) -> Event | None:
    """Return the activation event of the policy that was active at the time, if any."""
    activated = history.events(ReleaseEvent.POLICY_ACTIVATED)
    return history.keep(
        activated.filter(stream=environment.audit_stream).order_by("-stream_seq").first()
    )


def under_way(environment: Environment, history: History) -> tuple[int, Event] | None:
    """Return the number and latest event of the change request being deployed, if any."""
    streams = streams_of_environment(environment.name, history.project)
    ends = (
        ReleaseEvent.DEPLOYED,
        ReleaseEvent.FAILED,
        ReleaseEvent.ERRORED,
        ReleaseEvent.ABORTED,
    )
    events = history.events(ReleaseEvent.DEPLOYING, ReleaseEvent.VERIFYING, *ends)
    environment_events = events.filter(project=history.project, stream__in=streams)
    last = next(history.sound(environment_events.order_by("-pk")[:LOOK_BACK]), None)
    if last is None or last.type in {*map(str, ends)}:
        return None
    return object_id(last), history.kept(last)
