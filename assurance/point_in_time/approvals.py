"""Reconstruct a change request's approval: statement, approvers, policy and evidence."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from assurance.log.streams import select_environment_streams
from assurance.point_in_time.history import EventHistory, get_event_data, get_event_object_id
from audit.models import Event
from audit.parts import get_facts_section
from catalog.models import Environment, User
from releases.approvals.statement import compute_statement_digest, get_gate_report_digests
from releases.audit_events import ReleaseEvent
from releases.models import ChangeRequest, Statement
from releases.records.writing import preview_records

MAX_REPORTS: Final = 500
MAX_LOOKBACK_EVENTS: Final = 20
"""The number of recent events to search for the latest well-formed one."""

_APPROVAL_EVENTS: Final = (
    ReleaseEvent.SUBMITTED,
    ReleaseEvent.APPROVED,
    ReleaseEvent.ENDORSED,
    ReleaseEvent.REJECTED,
    ReleaseEvent.APPROVALS_VOIDED,
    ReleaseEvent.ALL_RULES_MET,
    ReleaseEvent.REPORT_ONLY_QUEUED,
    ReleaseEvent.DEPLOYING,
)


@dataclass(frozen=True)
class CountedApproval:
    """An approval that counted toward a rule.

    Attributes:
        roles: The approver's roles at the time.
        event: The approval event, with the approver's name at the time.
        principals: The users whose delegate the approver was.
    """

    rule: str
    roles: Sequence[str]
    event: Event
    principals: Sequence[User] = ()


@dataclass(frozen=True)
class RecordedGate:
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
class ApprovalHistory:
    """The approval history of one change request.

    Attributes:
        submitted: The submission event.
        rules_met: The last event that recorded all approval rules as met.
        report_only: The event that queued the request without approval instead.
        policy: The statement's policy name, version and digest, if any.
        baselines: The baseline policies in the statement.
        signatures: The approvals that counted.
        endorsements: The endorsements that were valid when the rules were met.
        principals: The users whose delegate each approver or endorser was, by pseudonym.
        more_reports: The number of other reports that existed for the release at the time.
        problems: Descriptions of inconsistencies.
    """

    request: ChangeRequest
    submitted: Event | None = None
    rules_met: Event | None = None
    report_only: Event | None = None
    statement_digest: str = ""
    policy: Mapping[str, Any] | None = None
    policy_published: Event | None = None
    baselines: list[PolicyReference] = field(default_factory=list)
    signatures: list[CountedApproval] = field(default_factory=list)
    endorsements: list[Event] = field(default_factory=list)
    gates: list[RecordedGate] = field(default_factory=list)
    more_reports: int = 0
    problems: list[str] = field(default_factory=list)
    principals: Mapping[str, Sequence[User]] = field(default_factory=dict)

    @property
    def endorsers(self) -> list[tuple[Event, Sequence[User]]]:
        """Each endorsement, with the users whose delegate the endorser was."""
        return [(event, self.principals.get(event.actor, ())) for event in self.endorsements]


def get_approval_history(request: ChangeRequest, history: EventHistory) -> ApprovalHistory:
    """Reconstruct the approval history from audit events, in a constant number of queries."""
    decision = ApprovalHistory(request, principals=_load_principals(request))
    _read_stream(decision, history)
    statement = Statement.objects.filter(
        change_request=request, digest=decision.statement_digest
    ).first()
    document = _get_verified_statement(decision, statement)
    decision.policy = document.get("policy")
    if decision.policy:
        label = f"{decision.policy['name']} v{decision.policy['version']}"
        published = history.events(ReleaseEvent.POLICY_PUBLISHED)
        decision.policy_published = history.cite_optional(
            published.filter(facts__object__label=label).order_by("-pk").first()
        )
    decision.baselines = _get_statement_baselines(document, history)
    _add_gates(decision, document.get("gates", []), history)
    return decision


def _load_principals(request: ChangeRequest) -> dict[str, list[User]]:
    """Read them from the request's record, as the change report does."""
    record = getattr(request, "record", None) or preview_records([request.pk])[0]
    principals = {row["user"]: row["principals"] for row in record.authorship["decisions"]}
    users = User.objects.in_bulk(set(principals).union(*principals.values()))
    return {users[pk].pseudonym: [users[other] for other in ids] for pk, ids in principals.items()}


def _get_statement_baselines(
    document: Mapping[str, Any], history: EventHistory
) -> list[PolicyReference]:
    digests = {
        f"{entry['name']} v{entry['version']}": entry["digest"]
        for entry in document.get("baselines", ())
    }
    if not digests:
        return []
    events = history.events(ReleaseEvent.POLICY_PUBLISHED).filter(
        facts__object__label__in=list(digests)
    )
    published = {get_facts_section(event.facts, "object").get("label"): event for event in events}
    return [
        PolicyReference(label, digest, history.cite_optional(published.get(label)))
        for label, digest in digests.items()
    ]


def _read_stream(decision: ApprovalHistory, history: EventHistory) -> None:
    """Read the submission and approvals from the request's stream. Runs one query."""
    approvals: dict[int, Event] = {}
    endorsements: dict[int, Event] = {}
    events = history.events(*_APPROVAL_EVENTS).for_stream(decision.request.audit_stream)
    for event in history.iter_valid(events):
        if event.type == ReleaseEvent.SUBMITTED:
            decision.submitted = history.cite_optional(event)
        elif event.type == ReleaseEvent.APPROVED:
            approvals[get_event_data(event)["approval"]] = event
        elif event.type == ReleaseEvent.ENDORSED:
            endorsements[get_event_data(event)["approval"]] = event
        elif event.type == ReleaseEvent.ALL_RULES_MET:
            decision.rules_met, decision.report_only = event, None
        elif event.type == ReleaseEvent.REPORT_ONLY_QUEUED:
            decision.rules_met, decision.report_only = None, event
    if decision.report_only:
        data = get_event_data(history.cite(decision.report_only))
        decision.statement_digest = str(data.get("statement_digest", ""))
        return
    history.cite_optional(decision.rules_met)
    _add_counted_approvals(decision, approvals, history)
    _add_endorsements(decision, endorsements, history)


def _add_endorsements(
    decision: ApprovalHistory, endorsements: Mapping[int, Event], history: EventHistory
) -> None:
    met = get_event_data(decision.rules_met) if decision.rules_met else {}
    valid = met.get("confirmations") or ()
    decision.endorsements = [history.cite(endorsements[pk]) for pk in valid if pk in endorsements]
    if len(decision.endorsements) < len(valid):
        decision.problems.append("A counted endorsement has no audit event.")


def _add_counted_approvals(
    decision: ApprovalHistory, approvals: Mapping[int, Event], history: EventHistory
) -> None:
    """Add the approvals that satisfied the rules."""
    met = decision.rules_met
    if met is None:
        message = f"No audit event shows that the approval rules of {decision.request} were met."
        decision.problems.append(message)
        return
    decision.statement_digest = get_event_data(met).get("statement_digest") or ""
    for counted in get_event_data(met).get("counted") or []:
        event = approvals.get(counted["approval"])
        if event is None:
            decision.problems.append("A counted approval has no audit event.")
            continue
        if get_event_data(event).get("statement_digest") != decision.statement_digest:
            decision.problems.append("A counted approval refers to a different approval statement.")
        roles = get_event_data(event).get("roles") or []
        principals = decision.principals.get(event.actor, ())
        decision.signatures.append(
            CountedApproval(counted["rule"], roles, history.cite(event), principals)
        )


def _get_verified_statement(
    decision: ApprovalHistory, statement: Statement | None
) -> Mapping[str, Any]:
    if not decision.statement_digest:
        return {}
    if statement is None:
        decision.problems.append("The approval statement is missing from the database.")
        return {}
    if compute_statement_digest(statement.document) != decision.statement_digest:
        decision.problems.append(
            "The stored approval statement does not match the approved digest."
        )
        return {}
    document: Mapping[str, Any] = statement.document
    return document


def _add_gates(
    decision: ApprovalHistory, gates: Sequence[Mapping[str, Any]], history: EventHistory
) -> None:
    release = decision.request.release
    items = [item.artifact_version for item in release.items.all()]
    streams = {version.reference: version.audit_stream for version in items}
    reports = history.events(ReleaseEvent.EVIDENCE_ADDED).filter(
        stream__in=[release.audit_stream, *streams.values()]
    )
    report_events = {
        (event.stream, get_facts_section(event.facts, "object").get("digest")): event
        for event in history.iter_valid(reports.order_by("-pk")[:MAX_REPORTS])
    }
    used = set()
    for gate in gates:
        candidate_streams = [streams.get(gate["item"], ""), release.audit_stream]
        digests = get_gate_report_digests(gate)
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
        newest = history.cite_optional(entries.get(gate["evidence"]))
        decision.gates.append(_build_recorded_gate(gate, newest, digests))
    decision.more_reports = len(report_events.keys() - used)


def _build_recorded_gate(
    gate: Mapping[str, Any], report: Event | None, reports: Sequence[str]
) -> RecordedGate:
    return RecordedGate(
        gate["gate"], gate["item"] or "", gate["outcome"], gate["evidence"] or "", report, reports
    )


def find_active_policy_event(environment: Environment, history: EventHistory) -> Event | None:
    """Return the activation event of the policy that was active at the time, if any."""
    activated = history.events(ReleaseEvent.POLICY_ACTIVATED)
    return history.cite_optional(
        activated.filter(stream=environment.audit_stream).order_by("-stream_seq").first()
    )


def find_deployment_in_progress(
    environment: Environment, history: EventHistory
) -> tuple[int, Event] | None:
    """Return the number and latest event of the change request being deployed, if any."""
    streams = select_environment_streams(environment.name, history.project)
    ends = (
        ReleaseEvent.DEPLOYED,
        ReleaseEvent.FAILED,
        ReleaseEvent.ERRORED,
        ReleaseEvent.ABORTED,
    )
    events = history.events(ReleaseEvent.DEPLOYING, ReleaseEvent.VERIFYING, *ends)
    environment_events = events.filter(project=history.project, stream__in=streams)
    last = next(history.iter_valid(environment_events.order_by("-pk")[:MAX_LOOKBACK_EVENTS]), None)
    if last is None or last.type in {*map(str, ends)}:
        return None
    return get_event_object_id(last), history.cite(last)
