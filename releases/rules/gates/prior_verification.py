"""Check that a release was verified in earlier environments and ran there for the required soak time.

Only time during which all of its artifacts were live counts. The clock pauses while one is replaced
and resumes when it returns.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from releases.context.change import ChangeContext
from releases.context.loaders.prior_runs import PriorRun, TimeSpan
from releases.gates import GateOutcome
from releases.gates.violations import Violations
from releases.models import ChangeKind, ChangeRequest, Release
from releases.policy.document import Policy
from releases.reasons import Blocker
from releases.rules.gates.gate_finding import GateFinding
from releases.states import GateVerdict


@dataclass(frozen=True)
class PriorVerification:
    """The result for one environment, and when it will change with time alone."""

    outcome: GateOutcome
    changes_at: datetime | None = None


def check_prior_verification(context: ChangeContext, policy: Policy) -> Iterator[GateFinding]:
    """Yield one finding per environment that the policy names.

    A composed release is checked by its source releases, except those that were cleared here already.
    """
    cleared = GateOutcome.not_applicable("The releases that it restores were deployed here.")
    for position, requires in enumerate(policy.promotion_requirements):
        required = timedelta(hours=requires.soak_hours or 0)
        for name in requires.verified_in:
            gate, result = requires.gate_name(name), PriorVerification(cleared)
            for release in context.sources or [context.release]:
                met = _get_met_gates(context.past.source_requests.get(release.pk))
                if gate not in met and result.outcome.outcome.is_passing:
                    run = context.gates.prior_runs[release.pk][position][name]
                    result = _check_run(release, name, run, _Soak(required, run.times, context.at))
            yield GateFinding(
                gate,
                None,
                result.outcome,
                None,
                result.changes_at,
                code=Blocker.NOT_VERIFIED_BEFORE,
            )


def _check_run(release: Release, name: str, run: PriorRun, soak: _Soak) -> PriorVerification:
    if run.since is None and run.not_applied:
        return _build_not_applied(run.not_applied, name, soak)
    if run.since is None and run.was_rolled_back:
        return _build_rolled_back(release.version, name, soak)
    if run.since is None and run.was_report_only:
        return _build_report_only(release.version, name, soak)
    without = f" without {', '.join(run.excused)} (not applied)" if run.excused else ""
    label = f"{release.version}{without}"
    return _build_result(label, name, run.since, soak, is_verified=run.is_verified)


def _get_met_gates(request: ChangeRequest | None) -> set[str]:
    """Return the gates that did not block an enforced request. An import's prerequisites only warn."""
    if request is None or request.statement is None or request.report_only:
        return set()
    gates = request.statement.document["gates"]
    return {gate["gate"] for gate in gates if GateVerdict(gate["outcome"]).is_passing}


def inherit_prior_verification(
    context: ChangeContext, policy: Policy, findings: Sequence[GateFinding]
) -> list[GateFinding]:
    """Skip the prerequisites that a rollback's content met, or had waived, when it was deployed there."""
    restored = None if context.restored_unapproved else context.restored
    if restored is None or restored.statement is None or context.release.restores_id:
        return list(findings)
    prerequisites = policy.promotion_gate_names
    cleared = {GateVerdict.PASS, GateVerdict.WAIVED}
    if restored.kind == ChangeKind.EMERGENCY:
        cleared.add(GateVerdict.WARN)  # an approver let it skip them
    inherited = prerequisites & {
        gate["gate"] for gate in restored.statement.document["gates"] if gate["outcome"] in cleared
    }
    message = f"This rollback returns to the content of {restored.label}, which was deployed here."
    return [
        GateFinding(finding.gate, None, GateOutcome.not_applicable(message), None)
        if finding.gate in inherited and not finding.is_passing
        else finding
        for finding in findings
    ]


@dataclass(frozen=True)
class _Soak:
    """The required soak time, and the spans during which the release was live."""

    required: timedelta
    times: Sequence[TimeSpan]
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


def _build_result(
    version: str, name: str, since: datetime | None, soak: _Soak, *, is_verified: bool
) -> PriorVerification:
    """Build the result. Its message must not change while only time passes."""
    if since is None:
        message = f"Release {version} has not been deployed to {name} and verified there."
        unmet = {f"deployment to {name}": 1, **soak.violations}
        return _build_inconclusive(message, f"Promote it to {name} first.", unmet)
    if soak.elapsed >= soak.required:
        event = "verified in" if is_verified else "deployed to"
        note = "" if is_verified else " Gatehouse did not verify the live state."
        message = f"Release {version} was {event} {name} on {since:%Y-%m-%d}.{note}"
        return PriorVerification(GateOutcome(GateVerdict.PASS, message))
    requirement = f"the required {_format_duration(soak.required)}"
    if soak.is_running:
        ready = soak.at + soak.required - soak.elapsed
        message = f"Release {version} is deployed in {name}, but has not yet run for {requirement}."
        return _build_inconclusive(
            message, f"Wait until {ready:%Y-%m-%d %H:%M} UTC.", soak.violations, ready
        )
    ran = soak.elapsed - soak.elapsed % timedelta(minutes=1)
    return _build_inconclusive(
        f"Release {version} ran in {name} for {_format_duration(ran)} of {requirement}, and is no longer "
        "deployed there.",
        f"Deploy it there again and let it run for another {_format_duration(soak.required - ran)}.",
        soak.violations,
    )


def _build_not_applied(items: Sequence[str], name: str, soak: _Soak) -> PriorVerification:
    return _build_inconclusive(
        f"The target of {name} did not apply {', '.join(items)}, so the release is not verified there.",
        f"Add the missing binding to the target of {name}, and deploy the release there again.",
        {f"deployment to {name}": 1, **soak.violations},
    )


def _build_rolled_back(version: str, name: str, soak: _Soak) -> PriorVerification:
    return _build_inconclusive(
        f"Release {version} was rolled back in {name}.",
        f"Withdraw this request or, if the release was not the cause, deploy it to {name} again.",
        {f"deployment to {name}": 1, **soak.violations},
    )


def _build_report_only(version: str, name: str, soak: _Soak) -> PriorVerification:
    return _build_inconclusive(
        f"Release {version} was deployed to {name} in report-only mode, which does not count.",
        f"Deploy it to {name} again, with the policy enforced there.",
        {f"deployment to {name}": 1, **soak.violations},
    )


def _build_inconclusive(
    message: str, remedy: str, unmet: Violations, changes_at: datetime | None = None
) -> PriorVerification:
    outcome = GateOutcome(GateVerdict.INCONCLUSIVE, message, remedy, unmet)
    return PriorVerification(outcome, changes_at)


def _format_duration(time: timedelta) -> str:
    minutes = int(time.total_seconds() // 60)
    hours = f"{minutes // 60} hours" if minutes // 60 != 1 else "1 hour"
    return f"{hours} {minutes % 60} minutes" if minutes % 60 else hours
