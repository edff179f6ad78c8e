"""Verified in other environments before, and run there long enough, as the policy asks.

Only time counts in which all of the release ran there: none while something else was in its place, and more
again from its return on.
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
    """The answer for one environment, and when it will be another one by itself."""

    environment: str
    outcome: GateOutcome
    changes_at: datetime | None = None


def verified_before(
    change_request: ChangeRequest,
    requires: Requires,
    versions: Sequence[ArtifactVersion],
    at: datetime,
) -> list[VerifiedBefore]:
    """Return one answer per environment that the policy names; two queries at most."""
    if not requires.verified_in:
        return []
    release = change_request.release
    verified = {
        name: (place, since)
        for today, former, place, since in ChangeRequest.objects.filter(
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
    wanted = timedelta(hours=requires.soak_hours or 0)
    spans = spans_in(list({place for place, _ in verified.values()}), versions) if wanted else []
    answers = []
    for name in requires.verified_in:
        place, since = verified.get(name, (None, None))
        there = [span for span in spans if span.environment_id == place]
        soak = _Soak(wanted, _all_at_once(there, versions, at), at)
        answers.append(_answer(release.version, name, since, soak))
    return answers


_Time: TypeAlias = tuple[datetime, datetime]


@dataclass(frozen=True)
class _Soak:
    """How long it has to run, and when it did."""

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
    """Return when all artifacts of the release ran, oldest first."""
    times: dict[int, list[_Time]] = {version.artifact_id: [] for version in versions}
    for span in spans:
        times[span.artifact_id].append((span.began, span.ended or at))
    return reduce(_overlaps, times.values())


def _overlaps(ones: list[_Time], others: list[_Time]) -> list[_Time]:
    both = [(max(one[0], other[0]), min(one[1], other[1])) for one in ones for other in others]
    return [(begin, end) for begin, end in both if begin < end]


def _answer(version: str, name: str, since: datetime | None, soak: _Soak) -> VerifiedBefore:
    """Say it in words that stay the same while nothing but the clock moves."""
    if since is None:
        sentence = f"Release {version} has not been deployed to {name} and verified there."
        unmet = {f"deployment to {name}": 1, **soak.violations}
        return _not_yet(name, sentence, f"Promote it to {name} first.", unmet)
    if soak.ran >= soak.wanted:
        sentence = f"Release {version} was verified in {name} on {since:%Y-%m-%d}."
        return VerifiedBefore(name, GateOutcome(GateVerdict.PASS, sentence))
    wants = f"the {_hours(soak.wanted)} that the policy wants"
    if soak.goes_on:
        ready = soak.at + soak.wanted - soak.ran
        sentence = f"Release {version} runs in {name}, but not yet for {wants}."
        return _not_yet(
            name, sentence, f"Wait until {ready:%Y-%m-%d %H:%M} UTC.", soak.violations, ready
        )
    ran = soak.ran - soak.ran % timedelta(minutes=1)
    return _not_yet(
        name,
        f"Release {version} ran in {name} for {_hours(ran)} of {wants}, and does not run there now.",
        f"Put it there again, and let it run for {_hours(soak.wanted - ran)} more.",
        soak.violations,
    )


def _not_yet(
    name: str, sentence: str, remedy: str, unmet: Violations, changes_at: datetime | None = None
) -> VerifiedBefore:
    outcome = GateOutcome(GateVerdict.INCONCLUSIVE, sentence, remedy, unmet)
    return VerifiedBefore(name, outcome, changes_at)


def _hours(time: timedelta) -> str:
    minutes = int(time.total_seconds() // 60)
    hours = f"{minutes // 60} hours" if minutes // 60 != 1 else "1 hour"
    return f"{hours} {minutes % 60} minutes" if minutes % 60 else hours
