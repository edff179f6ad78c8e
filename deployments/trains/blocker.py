"""The start blocker through which a train delays its members.

The message is shown to everyone who can view the member, so it never names another member.
"""

from collections.abc import Iterator, Sequence
from datetime import UTC
from typing import Final

from django.utils import timezone

from deployments.trains.models import TrainMember
from deployments.trains.states import FAILED_MEMBER_STATES, TrainState
from releases.blockers import BlockerSource, StartBlocker
from releases.reasons import Wait
from releases.states import OPEN_STATES

_OPEN: Final = ", ".join(f"'{state}'" for state in sorted(OPEN_STATES))
_FAILED: Final = ", ".join(f"'{state}'" for state in sorted(FAILED_MEMBER_STATES))

# A failed member blocks the others at once, before the sweep has marked the train as stopped. A manual
# deployment that no pipeline has picked up yet waits too, unless the train has ended.
_SQL: Final = f"""
SELECT member.id FROM trains_trainmember member
JOIN trains_releasetrain train ON train.id = member.train_id
JOIN trains_trainstage stage ON stage.id = member.stage_id
JOIN releases_changerequest own ON own.number = member.change_request_id
WHERE member.change_request_id = %(change_request)s AND NOT member.is_started
    AND (own.state IN ({_OPEN}) OR own.state = 'deploying' AND own.run_cleared_at IS NULL
        AND train.state IN ('running', 'paused', 'stopped'))
    AND (train.state <> 'running' OR train.starts_at > %(at)s
        OR EXISTS (
            SELECT FROM trains_trainstage earlier
            WHERE earlier.train_id = train.id AND earlier.position < stage.position
                AND earlier.passed_at IS NULL
        ) OR EXISTS (
            SELECT FROM trains_trainmember other
            JOIN releases_changerequest request ON request.number = other.change_request_id
            WHERE other.train_id = train.id AND NOT other.is_skipped AND request.state IN ({_FAILED})
        ))
"""  # noqa: S608 -- composed of constants


def _build_blockers(member_ids: Sequence[int]) -> Iterator[StartBlocker]:
    for member in TrainMember.objects.filter(pk__in=member_ids).select_related("train", "stage"):
        yield _build_blocker(member)


def _build_blocker(member: TrainMember) -> StartBlocker:
    train, position, until = member.train, member.stage.position, None
    has_failed = train.members.filter(
        is_skipped=False, change_request__state__in=FAILED_MEMBER_STATES
    ).exists()
    if train.state == TrainState.CANCELED:
        status = "was canceled. This request waits until a user who can deploy starts it on the train's page"
    elif has_failed or train.state not in {TrainState.RUNNING, TrainState.PAUSED}:
        status = "has stopped. Resume the train, or withdraw this request and submit a new one"
    elif train.state == TrainState.PAUSED:
        status = "is paused. Resume the train, or withdraw this request and submit a new one"
    elif train.starts_at and train.starts_at > timezone.now():
        status = f"is scheduled to start at {train.starts_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
        until = train.starts_at
    else:
        status = (
            f"deploys this request in stage {position}. It starts after stage {position - 1} is "
            "deployed and has passed its bake time and checks"
        )
    reason = Wait.RELEASE_TRAIN(
        "Release train {train} ({name}) {status}.",
        train=train.label,
        name=train.name,
        status=status,
    )
    return StartBlocker(reason, until)


TRAIN_BLOCKER: Final = BlockerSource(sql=_SQL, build_blockers=_build_blockers)
