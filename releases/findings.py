"""Ask every gate of a policy about every item of a release; reading only."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final, NamedTuple

from django.db.models import Q

from releases.authorship import Authors
from releases.cards.card_state import Cards, cards_of
from releases.comparing.judging import Judges, judges_of
from releases.duties.involvement import Involvement
from releases.duties.manual_evidence import (
    IGNORED_VEX,
    block_manual_evidence,
    find_manual_uploaders,
    without_own_vex,
)
from releases.gates import Context, EvidenceSeen, GateOutcome, evaluate_on_reports
from releases.gates import Gate as PolicyGate
from releases.gates import Item as GateItem
from releases.gates.excusing import in_words, statements_in, without_excused
from releases.gates.references import reads
from releases.gates.violations import UNLISTED, Violations, fingerprint
from releases.history.expired_evidence import BEFORE_ANY_EXPIRY, warn_about_expiry
from releases.models import ChangeKind, ChangeRequest, Evidence, ReleaseItem, Waiver
from releases.outcomes import GateVerdict
from releases.policy_document import Policy, UnknownAuthors
from releases.standing_reports import NO_REPORTS, Reports, reports_on
from releases.verified_before import verified_before

KNOWN_AUTHORS: Final = "known authors"
"""The gate of separation of duties, in every policy."""


class GateFinding(NamedTuple):
    """One gate's answer about one item (or about the release as a whole)."""

    gate: str
    item: ReleaseItem | None
    outcome: GateOutcome
    evidence: Evidence | None
    runs_out_at: datetime | None = None
    reports: Reports = NO_REPORTS
    """All that it was read from."""
    excuses: Reports = NO_REPORTS
    """Those that took something out of it."""
    inputs: tuple[str, ...] = ()
    """Digests of what a comparison or a checklist read besides: the champion, the snapshots of MLflow."""
    waiver: Waiver | None = None
    waived_outcome: GateVerdict | None = None
    """What it would say without the waiver."""
    exceeds_waiver: bool = False
    """Whether it blocks because an active waiver does not cover all of it."""
    sources: Sequence[Evidence] = ()
    """The reports behind the outcome, including those of a comparison; without VEX."""
    uploaders: frozenset[int] = frozenset()
    """The people who uploaded some of them manually."""

    @property
    def violations(self) -> Violations:
        """What a waiver has to cover."""
        violations = dict(self.outcome.violations)
        if violations.pop(UNLISTED, None):
            reports = fingerprint(sorted(row.sha256 for row in self.sources))
            violations[f"{UNLISTED} (reports {reports})"] = 1
        return violations

    @property
    def lets_through(self) -> bool:
        """Only pass, warn and waived do."""
        return self.outcome.outcome.lets_through

    @property
    def as_input(self) -> dict[str, Any]:
        """The gate as it stands in the statement: outcome and the bytes it was read from."""
        stated: dict[str, Any] = {
            "gate": self.gate,
            "item": str(self.item.artifact_version) if self.item else None,
            "outcome": str(self.outcome.outcome),
            "evidence": f"sha256:{self.evidence.sha256}" if self.evidence else None,
        }
        if len(self.reports.rows) > 1:
            stated["reports"] = self.reports.digests
        if self.inputs:
            stated["inputs"] = list(self.inputs)
        if self.waiver is not None:
            until = self.waiver.expires_at.isoformat()
            stated["waiver"] = {
                "id": self.waiver.pk,
                "of": str(self.waived_outcome),
                "until": until,
            }
        return stated


def findings_of(
    change_request: ChangeRequest,
    policy: Policy,
    items: Sequence[ReleaseItem],
    authors: Authors,
    at: datetime,
    involvement: Involvement | None = None,
) -> list[GateFinding]:
    """Return one finding per gate and item, and those about the release as a whole.

    Args:
        involvement: whose VEX statements do not count.
    """
    reports = reports_on(change_request, items, _kinds(policy))
    judges = judges_of(change_request, policy, items, at)
    rows = [row for of_kind in reports.values() for row in of_kind.rows]
    seen = _Seen(
        reports,
        judges,
        _cards(policy, items, at),
        _context(change_request),
        at,
        people=find_manual_uploaders([*rows, *(judges.reports if judges else ())]),
        involvement=involvement or Involvement(),
    )
    named = [(item, gate_item(item)) for item in items]
    asked = [finding for gate in policy.gates for finding in _ask_all(gate, named, seen)]
    if change_request.kind == ChangeKind.ROLLBACK and not all(one.lets_through for one in asked):
        judges = judges_of(change_request, policy, items, BEFORE_ANY_EXPIRY)
        people = seen.people | find_manual_uploaders(judges.reports if judges else ())
        seen = replace(seen, judges=judges, people=people, ignores_expiry=True)
        again = [finding for gate in policy.gates for finding in _ask_all(gate, named, seen)]
        asked = [warn_about_expiry(*pair) for pair in zip(asked, again, strict=True)]
    return [
        *asked,
        *_verified_before(change_request, policy, items, at),
        _known_authors(policy, authors),
    ]


def past_findings(
    change_request: ChangeRequest, policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> list[GateFinding]:
    """Evaluate the gates on the reports that were current at an earlier time.

    Comparisons and reproducibility checks are left out: their other inputs have no history.
    """
    versions = [item.artifact_version_id for item in items]
    rows = Evidence.objects.filter(
        Q(artifact_version__in=versions) | Q(release=change_request.release_id),
        Q(replaced_by=None) | Q(replaced_by__added_at__gt=at),
        kind__in=_kinds(policy),
        added_at__lte=at,
    ).order_by("id")
    reports = {
        (version, kind): Reports(
            [row for row in rows if row.kind == kind and row.artifact_version_id in {None, version}]
        )
        for version in versions
        for kind in _kinds(policy)
    }
    seen = _Seen(reports, None, _cards(policy, items, at), _context(change_request), at)
    named = [(item, gate_item(item)) for item in items]
    gates = [gate for gate in policy.gates if not (gate.compare or gate.reproducibility)]
    return [finding for gate in gates for finding in _ask_all(gate, named, seen)]


def _kinds(policy: Policy) -> set[str]:
    return {kind for gate in policy.gates for kind in (gate.evidence, gate.excused_by) if kind}


def _context(change_request: ChangeRequest) -> Context:
    return Context(
        project=change_request.project.slug,
        release_version=change_request.release.version,
        environment=change_request.environment.name,
        tier=change_request.environment.tier,
    )


def gate_item(item: ReleaseItem) -> GateItem:
    """Return the item as gate expressions see it."""
    version = item.artifact_version
    return GateItem(version.artifact.name, version.artifact.kind, version.version, version.digest)


@dataclass(frozen=True)
class _Seen:
    """What there is to be judged by."""

    reports: Mapping[tuple[int, str], Reports]
    judges: Judges | None
    cards: Cards
    context: Context
    at: datetime
    ignores_expiry: bool = False
    people: frozenset[int] = frozenset()
    """The uploaders of the reports who are people."""
    involvement: Involvement = field(default_factory=Involvement)


def _ask_all(
    gate: PolicyGate, items: Iterable[tuple[ReleaseItem, GateItem]], seen: _Seen
) -> list[GateFinding]:
    concerned = [(item, named) for item, named in items if gate.applies_to.includes(named)]
    if concerned:
        return [
            _with_uploaders(_ask(gate, item, named, seen), gate, named, seen)
            for item, named in concerned
        ]
    nothing = GateOutcome(GateVerdict.PASS, "This gate applies to no item of the release.")
    return [GateFinding(gate.name, None, nothing, None)]


def _with_uploaders(
    finding: GateFinding, gate: PolicyGate, item: GateItem, seen: _Seen
) -> GateFinding:
    manual = [row for row in finding.sources if row.added_by_id in seen.people]
    if not manual:
        return finding
    if gate.require_ci:
        finding = finding._replace(outcome=block_manual_evidence(finding.outcome, item, manual))
    return finding._replace(uploaders=frozenset(row.added_by_id for row in manual))


def _ask(gate: PolicyGate, item: ReleaseItem, named: GateItem, seen: _Seen) -> GateFinding:
    if seen.judges is not None and (gate.compare or gate.reproducibility):
        judged = seen.judges.judge(gate, named, item.artifact_version)
        return GateFinding(
            gate.name,
            item,
            judged.outcome,
            judged.evidence,
            judged.runs_out_at,
            inputs=judged.inputs,
            sources=judged.sources,
        )
    version = item.artifact_version_id
    reports = seen.reports[version, gate.evidence] if gate.evidence else NO_REPORTS
    read, excused, excuses = reports.seen, "", NO_REPORTS
    ends, inputs = [reports.run_out_at(gate)], []
    card = seen.cards.get(version) if seen.cards and _reads_card(gate) else None
    if card:
        ends.append(card.next_review_at)
        inputs.append(card.digest)
    if gate.excused_by:
        excuses = seen.reports[version, gate.excused_by]
        involvement = seen.involvement.with_uploaders(row.added_by_id for row in reports.rows)
        vex = without_own_vex(excuses, seen.people, involvement)
        read, excused = _without_excused(read, vex, named, seen.at)
        if vex != excuses.seen:
            excused = f"{excused} {IGNORED_VEX}".strip()
        ends += [each.valid_until for each in excuses.rows]
        inputs += excuses.digests
    outcome = evaluate_on_reports(
        gate,
        named,
        read,
        seen.context,
        BEFORE_ANY_EXPIRY if seen.ignores_expiry else seen.at,
        card.seen if card else None,
        missing=reports.missing,
    )
    if excused:
        outcome = replace(outcome, sentence=f"{outcome.sentence} {excused}")
    return GateFinding(
        gate.name,
        item,
        outcome,
        reports.newest,
        min(filter(None, ends), default=None),
        reports,
        excuses=excuses if excused else NO_REPORTS,
        inputs=tuple(inputs),
        sources=reports.rows,
    )


def _without_excused(
    reports: Sequence[EvidenceSeen], vex: Sequence[EvidenceSeen], item: GateItem, at: datetime
) -> tuple[Sequence[EvidenceSeen], str]:
    """Return the reports without what was excused, and a sentence that names it."""
    statements = statements_in(vex, at)
    if not statements:
        return reports, ""
    read = [without_excused(each, statements, item) for each in reports]
    return [report for report, _ in read], in_words([one for _, those in read for one in those])


def _cards(policy: Policy, items: Sequence[ReleaseItem], at: datetime) -> Cards:
    """Return the items' model cards if some gate reads them; one query."""
    if not any(_reads_card(gate) for gate in policy.gates):
        return {}
    return cards_of([item.artifact_version_id for item in items], at)


def _reads_card(gate: PolicyGate) -> bool:
    return bool(gate.expression) and reads(gate.expression, "card")


def _verified_before(
    change_request: ChangeRequest, policy: Policy, items: Sequence[ReleaseItem], at: datetime
) -> list[GateFinding]:
    versions = [item.artifact_version for item in items]
    return [
        GateFinding(requires.gate_name(each.environment), None, each.outcome, None, each.changes_at)
        for requires in policy.promotion_requirements
        for each in verified_before(change_request, requires, versions, at)
    ]


def _known_authors(policy: Policy, authors: Authors) -> GateFinding:
    gate = KNOWN_AUTHORS
    if not authors.unknown:
        since = " since the repository's starting commit" if authors.has_former_authors else ""
        outcome = GateOutcome(GateVerdict.PASS, f"Every commit author{since} has an account here.")
        return GateFinding(gate, None, outcome, None)
    unknown = "; ".join(authors.unknown[:5])
    if policy.unknown_authors is UnknownAuthors.ALLOW:
        outcome = GateOutcome(
            GateVerdict.WARN, f"Not every author is known: {unknown}. The policy allows it."
        )
    else:
        outcome = GateOutcome(
            GateVerdict.FAIL,
            f"Nobody can be kept from signing their own work while an author is unknown: {unknown}.",
            "Add who is missing on the page of the version, and their addresses to their accounts; a "
            "bot's address to a service account.",
        )
    return GateFinding(gate, None, outcome, None)
