"""Check that a release was verified in earlier environments and ran there for the required soak time.

Only time during which all of its artifacts were live counts. The clock pauses while one is replaced
and resumes when it returns.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import reduce
from typing import TypeAlias

from django.db.models import Case, When

from catalog.models import ArtifactVersion, Environment
from releases.contents.deployed_versions import DeployedTimeSpan, spans_in
from releases.contents.locations import find_relocated_labels
from releases.contents.same_releases import find_relocated_releases
from releases.contents.skipped_artifacts import find_skipped_artifacts
from releases.evaluation.gate_finding import GateFinding
from releases.gates import GateOutcome
from releases.gates.violations import Violations
from releases.history.rollbacks import find_source_requests
from releases.hooks import WAS_VERIFIED
from releases.models import ChangeRequest, Release
from releases.policy.document import Policy, PromotionRequirement
from releases.quarantine.lookup import load_release_versions
from releases.states import GateVerdict


@dataclass(frozen=True)
class PriorVerification:
    """The result for one environment, and when it will change with time alone."""

    environment: str
    outcome: GateOutcome
    changes_at: datetime | None = None


def check_prior_verification(
    change_request: ChangeRequest,
    requires: PromotionRequirement,
    versions: Sequence[ArtifactVersion],
    at: datetime,
) -> list[PriorVerification]:
    """Return one result per environment that the policy names.

    A composed release is checked by its source releases, except those that were cleared here already.
    """
    if not requires.verified_in:
        return []
    release = change_request.release
    if not release.sources:
        return _check_release(change_request, release, requires, versions, at)
    requests = find_source_requests(change_request)
    cleared = GateOutcome.not_applicable("The releases that it restores were cleared here.")
    results = {name: PriorVerification(name, cleared) for name in requires.verified_in}
    for source in release.sources:
        own = load_release_versions(source.pk)
        met = _get_met_gates(requests.get(source.pk))
        for result in _check_release(change_request, source, requires, own, at):
            name = result.environment
            if requires.gate_name(name) not in met and results[name].outcome.outcome.is_passing:
                results[name] = result
    return list(results.values())


def _get_met_gates(request: ChangeRequest | None) -> set[str]:
    """Return the gates that did not block an enforced request. An import's prerequisites only warn."""
    if request is None or request.statement is None or request.report_only:
        return set()
    gates = request.statement.document["gates"]
    return {gate["gate"] for gate in gates if GateVerdict(gate["outcome"]).is_passing}


def _check_release(
    change_request: ChangeRequest,
    release: Release,
    requires: PromotionRequirement,
    versions: Sequence[ArtifactVersion],
    at: datetime,
) -> list[PriorVerification]:
    same = Release.objects.filter(project=release.project_id, content_digest=release.content_digest)
    completed = Release.objects.filter(base__in=same)
    rows = list(
        ChangeRequest.objects.fully_deployed()
        .filter(
            environment__in=Environment.objects.with_names(requires.verified_in),
            release__in=same.order_by().values("pk").union(completed.order_by().values("pk")),
        )
        .order_by("deployed_at")
        .values_list(
            Case(
                When(release__content_digest=release.content_digest, then="release"),
                default="release__base",
            ),
            "environment__name",
            "environment__former_names",
            "environment_id",
            "deployed_at",
            WAS_VERIFIED.load()(),
            "report_only",
            "not_applied",
        )
    )
    relocated = find_relocated_releases(release.pk, versions, {row[0] for row in rows})
    rows = [row for row in rows if row[0] not in relocated]
    ignored = [row for row in rows if row[6] and not change_request.is_report_only]
    rows = [row for row in rows if row not in ignored]
    skipped = {pk for row in rows for pk in row[7]}
    if skipped:  # an item that this environment will not apply either needs no verification
        skipped &= find_skipped_artifacts(change_request, versions)
    needed = [version for version in versions if version.artifact_id not in skipped]
    missing = {
        name: [str(version) for version in needed if version.artifact_id in row[7]]
        for row in rows
        for name in (row[1], *row[2])
    }
    rows = [row for row in rows if all(version.artifact_id not in row[7] for version in needed)]
    verified = {row[3] for row in rows if row[5] and needed}
    excused = [str(version) for version in versions if version not in needed]
    versions = needed or versions
    deployed = {
        name: (environment_id, since)
        for _, today, former, environment_id, since, *_ in rows
        for name in (today, *former)
    }
    required = timedelta(hours=requires.soak_hours or 0)
    spans = (
        spans_in(list({environment_id for environment_id, _ in deployed.values()}), versions)
        if required
        else []
    )
    is_ambiguous = bool(spans and find_relocated_labels(change_request.environment_id, versions))
    results = []
    for name in requires.verified_in:
        environment_id, since = deployed.get(name, (None, None))
        has_ignored = any(name in (row[1], *row[2]) for row in ignored)
        environment_spans = [span for span in spans if span.environment_id == environment_id]
        times = _find_common_spans(environment_spans, versions, at)
        # The spans are those of the digests, at any location and in any mode.
        if since and (is_ambiguous or has_ignored):
            first = min(row[4] or at for row in rows if row[3] == environment_id)
            times = _overlaps(times, [(first, at)])
        soak = _Soak(required, times, at)
        if since is None and missing.get(name):
            result = _build_not_applied(missing[name], name, soak)
        elif since is None and has_ignored:
            result = _build_report_only(release.version, name, soak)
        else:
            label = (
                f"{release} without {', '.join(excused)} (not applied)"
                if excused
                else release.version
            )
            result = _build_result(label, name, since, soak, is_verified=environment_id in verified)
        results.append(result)
    return results


def inherit_prior_verification(
    findings: Sequence[GateFinding],
    policy: Policy,
    change_request: ChangeRequest,
    restored: ChangeRequest | None,
) -> list[GateFinding]:
    """Skip the prerequisites that a rollback's content met, or had waived, when it was deployed there."""
    if restored is None or restored.statement is None or change_request.release.restores_id:
        return list(findings)
    prerequisites = policy.promotion_gate_names
    inherited = prerequisites & {
        gate["gate"]
        for gate in restored.statement.document["gates"]
        if gate["outcome"] in {GateVerdict.PASS, GateVerdict.WAIVED}
    }
    message = f"This rollback returns to the content of {restored.label}, which was cleared here."
    return [
        GateFinding(finding.gate, None, GateOutcome.not_applicable(message), None)
        if finding.gate in inherited and not finding.is_passing
        else finding
        for finding in findings
    ]


_TimeSpan: TypeAlias = tuple[datetime, datetime]


@dataclass(frozen=True)
class _Soak:
    """The required soak time, and the spans during which the release was live."""

    required: timedelta
    times: Sequence[_TimeSpan]
    at: datetime

    @property
    def elapsed(self) -> timedelta:
        return sum((end - begin for begin, end in self.times), timedelta())

    @property
    def violations(self) -> Violations:
        missing = (self.required - self.elapsed).total_seconds()
        return {"soak time": missing} if missing > 0 else {}

    @property
    def is_running(self) -> bool:
        return bool(self.times) and self.times[-1][1] == self.at


def _find_common_spans(
    spans: Iterable[DeployedTimeSpan], versions: Iterable[ArtifactVersion], at: datetime
) -> list[_TimeSpan]:
    """Return the spans during which all artifacts of the release were live, oldest first."""
    times: dict[int, list[_TimeSpan]] = {version.artifact_id: [] for version in versions}
    for span in spans:
        times[span.artifact_id].append((span.began, span.ended or at))
    return reduce(_overlaps, times.values())


def _overlaps(spans: list[_TimeSpan], others: list[_TimeSpan]) -> list[_TimeSpan]:
    both = [(max(span[0], other[0]), min(span[1], other[1])) for span in spans for other in others]
    return [(begin, end) for begin, end in both if begin < end]


def _build_result(
    version: str, name: str, since: datetime | None, soak: _Soak, *, is_verified: bool
) -> PriorVerification:
    """Build the result. Its message must not change while only time passes."""
    if since is None:
        message = f"Release {version} has not been deployed to {name} and verified there."
        unmet = {f"deployment to {name}": 1, **soak.violations}
        return _build_inconclusive(name, message, f"Promote it to {name} first.", unmet)
    if soak.elapsed >= soak.required and not is_verified:
        message = (
            f"Release {version} was deployed to {name} on {since:%Y-%m-%d}, but Gatehouse did not "
            "verify the live state."
        )
        return PriorVerification(name, GateOutcome.not_applicable(message))
    if soak.elapsed >= soak.required:
        message = f"Release {version} was verified in {name} on {since:%Y-%m-%d}."
        return PriorVerification(name, GateOutcome(GateVerdict.PASS, message))
    requirement = f"the required {_format_duration(soak.required)}"
    if soak.is_running:
        ready = soak.at + soak.required - soak.elapsed
        message = f"Release {version} is deployed in {name}, but has not yet run for {requirement}."
        return _build_inconclusive(
            name, message, f"Wait until {ready:%Y-%m-%d %H:%M} UTC.", soak.violations, ready
        )
    ran = soak.elapsed - soak.elapsed % timedelta(minutes=1)
    return _build_inconclusive(
        name,
        f"Release {version} ran in {name} for {_format_duration(ran)} of {requirement}, and is no longer "
        "deployed there.",
        f"Deploy it there again and let it run for another {_format_duration(soak.required - ran)}.",
        soak.violations,
    )


def _build_not_applied(items: Sequence[str], name: str, soak: _Soak) -> PriorVerification:
    return _build_inconclusive(
        name,
        f"The target of {name} did not apply {', '.join(items)}, so the release is not verified there.",
        f"Add the missing binding to the target of {name}, and deploy the release there again.",
        {f"deployment to {name}": 1, **soak.violations},
    )


def _build_report_only(version: str, name: str, soak: _Soak) -> PriorVerification:
    return _build_inconclusive(
        name,
        f"Release {version} was deployed to {name} in report-only mode, which does not count.",
        f"Deploy it to {name} again, with the policy enforced there.",
        {f"deployment to {name}": 1, **soak.violations},
    )


def _build_inconclusive(
    name: str, message: str, remedy: str, unmet: Violations, changes_at: datetime | None = None
) -> PriorVerification:
    outcome = GateOutcome(GateVerdict.INCONCLUSIVE, message, remedy, unmet)
    return PriorVerification(name, outcome, changes_at)


def _format_duration(time: timedelta) -> str:
    minutes = int(time.total_seconds() // 60)
    hours = f"{minutes // 60} hours" if minutes // 60 != 1 else "1 hour"
    return f"{hours} {minutes % 60} minutes" if minutes % 60 else hours
