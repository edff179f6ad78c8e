"""Check that a release was verified in earlier environments and ran there for the required soak time.

Only time during which all of its artifacts were live counts. The clock pauses while one is replaced
and resumes when it returns.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import reduce
from typing import TypeAlias

from catalog.models import ArtifactVersion, Environment
from releases.gates import GateOutcome
from releases.gates.violations import Violations
from releases.models import ChangeRequest
from releases.outcomes import GateVerdict
from releases.policy_document import Requires
from releases.present import Span, spans_in
from releases.states import ChangeRequestState


@dataclass(frozen=True)
class VerifiedBefore:
    """The result for one environment, and when it will change with time alone."""

    environment: str
    outcome: GateOutcome
    changes_at: datetime | None = None


def verified_before(
    change_request: ChangeRequest,
    requires: Requires,
    versions: Sequence[ArtifactVersion],
    at: datetime,
) -> list[VerifiedBefore]:
    """Return one result per environment that the policy names; at most two queries."""
    if not requires.verified_in:
        return []
    release = change_request.release
    verified = {
        name: (environment_id, since)
        for today, former, environment_id, since in ChangeRequest.objects.filter(
            environment__in=Environment.objects.called(requires.verified_in),
            project_id=change_request.project_id,
            release__content_digest=release.content_digest,
            state=ChangeRequestState.DEPLOYED,
        )
        .order_by("deployed_at")
        .values_list(
            "environment__name", "environment__former_names", "environment_id", "deployed_at"
        )
        for name in (today, *former)
    }
    required = timedelta(hours=requires.soak_hours or 0)
    spans = (
        spans_in(list({environment_id for environment_id, _ in verified.values()}), versions)
        if required
        else []
    )
    results = []
    for name in requires.verified_in:
        environment_id, since = verified.get(name, (None, None))
        environment_spans = [span for span in spans if span.environment_id == environment_id]
        soak = _Soak(required, _all_at_once(environment_spans, versions, at), at)
        results.append(_answer(release.version, name, since, soak))
    return results


_Time: TypeAlias = tuple[datetime, datetime]


@dataclass(frozen=True)
class _Soak:
    """The required soak time, and the spans during which the release was live."""

    wanted: timedelta
    times: Sequence[_Time]
    at: datetime

    @property
    def ran(self) -> timedelta:
        return sum((end - begin for begin, end in self.times), timedelta())

    @property
    def violations(self) -> Violations:
        missing = (self.wanted - self.ran).total_seconds()
        return {"soak time": missing} if missing > 0 else {}

    @property
    def goes_on(self) -> bool:
        return bool(self.times) and self.times[-1][1] == self.at


def _all_at_once(
    spans: Iterable[Span], versions: Iterable[ArtifactVersion], at: datetime
) -> list[_Time]:
    """Return the spans during which all artifacts of the release were live, oldest first."""
    times: dict[int, list[_Time]] = {version.artifact_id: [] for version in versions}
    for span in spans:
        times[span.artifact_id].append((span.began, span.ended or at))
    return reduce(_overlaps, times.values())


def _overlaps(spans: list[_Time], others: list[_Time]) -> list[_Time]:
    both = [(max(span[0], other[0]), min(span[1], other[1])) for span in spans for other in others]
    return [(begin, end) for begin, end in both if begin < end]


def _answer(version: str, name: str, since: datetime | None, soak: _Soak) -> VerifiedBefore:
    """Build the result. Its message must not change while only time passes."""
    if since is None:
        message = f"Release {version} has not been deployed to {name} and verified there."
        unmet = {f"deployment to {name}": 1, **soak.violations}
        return _not_yet(name, message, f"Promote it to {name} first.", unmet)
    if soak.ran >= soak.wanted:
        message = f"Release {version} was verified in {name} on {since:%Y-%m-%d}."
        return VerifiedBefore(name, GateOutcome(GateVerdict.PASS, message))
    requirement = f"the required {_hours(soak.wanted)}"
    if soak.goes_on:
        ready = soak.at + soak.wanted - soak.ran
        message = f"Release {version} is deployed in {name}, but has not yet run for {requirement}."
        return _not_yet(
            name, message, f"Wait until {ready:%Y-%m-%d %H:%M} UTC.", soak.violations, ready
        )
    ran = soak.ran - soak.ran % timedelta(minutes=1)
    return _not_yet(
        name,
        f"Release {version} ran in {name} for {_hours(ran)} of {requirement}, and is no longer "
        "deployed there.",
        f"Deploy it there again and let it run for another {_hours(soak.wanted - ran)}.",
        soak.violations,
    )


def _not_yet(
    name: str, message: str, remedy: str, unmet: Violations, changes_at: datetime | None = None
) -> VerifiedBefore:
    outcome = GateOutcome(GateVerdict.INCONCLUSIVE, message, remedy, unmet)
    return VerifiedBefore(name, outcome, changes_at)


def _hours(time: timedelta) -> str:
    minutes = int(time.total_seconds() // 60)
    hours = f"{minutes // 60} hours" if minutes // 60 != 1 else "1 hour"
    return f"{hours} {minutes % 60} minutes" if minutes % 60 else hours
