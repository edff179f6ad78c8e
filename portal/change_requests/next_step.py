"""The one thing that comes next: a sentence for everybody, and a way to do it for whoever may."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlencode

from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment
from catalog.permissions import Permission
from catalog.zones import in_words
from deployments.models import DeploymentState
from deployments.pipeline_runs import is_deployed_manually
from portal.change_requests.decision import may_attest
from portal.change_requests.holding import Hold, holds_of
from portal.change_requests.story import Story
from releases.clearance.turn import find_blocker
from releases.dry_run import DryRunResult
from releases.models import ChangeKind
from releases.rows import address_of, waits_for
from releases.states import ChangeRequestState

_S = ChangeRequestState
_AGAIN: Final = frozenset(
    {_S.REJECTED, _S.EXPIRED, _S.FAILED, _S.ERRORED, _S.WITHDRAWN, _S.ABORTED_BY_FREEZE}
)


@dataclass(frozen=True, kw_only=True)
class NextStep:
    """A notice, and perhaps a button."""

    tone: str
    title: str
    text: str = ""
    sentences: list[str] = field(default_factory=list)
    holds: list[Hold] = field(default_factory=list)
    action_url: str = ""
    action_label: str = ""


def next_step(story: Story) -> NextStep:
    """Return what comes next for this reader."""
    state = ChangeRequestState(story.change_request.state)
    step = _STEPS.get(state)
    return step(story) if step else _checking(story)


def _checking(story: Story) -> NextStep:
    if story.change_request.dry_run.get("result") == DryRunResult.WAITING:
        return NextStep(
            tone="active",
            title="The target is asked whether it would take this",
            text="Without any effect, and before anybody is asked to sign.",
        )
    return NextStep(tone="active", title="The gates are being checked", text="This takes a moment.")


def _blocked(story: Story) -> NextStep:
    holds = holds_of(story)
    count = len(holds)
    title = "One thing holds this up" if count == 1 else f"{count} things hold this up"
    return NextStep(tone="bad", title=title, holds=holds)


def _awaiting(story: Story) -> NextStep:
    if story.reader.pk in story.change_request.waiting_for:
        text = f"{waits_for(story.change_request, story.reader)} Read what changes, then decide."
        return NextStep(
            tone="warn", title="Your signature is next", text=text,
            action_url="#decision", action_label="Decide",
        )  # fmt: skip
    waiting = [_who(rule) for rule in story.rules if rule["missing"]]
    return NextStep(tone="warn", title="Waits for signatures", sentences=waiting)


def _who(rule: dict[str, object]) -> str:
    eligible = rule["eligible"] if isinstance(rule["eligible"], list) else []
    names = [str(each["name"]) for each in eligible]
    shown = f"{', '.join(names[:4])}{' or others' if len(names) > len(names[:4]) else ''}"
    people = " or ".join(shown.rsplit(", ", 1)) if shown else "nobody holds the role now"
    return f"{rule['title']} needs {rule['missing']} more: {people}."


def _scheduled(story: Story) -> NextStep:
    when, held_by = story.change_request.held_until, story.change_request.held_by
    if when is None:
        return NextStep(tone="active", title="Everybody has signed", sentences=held_by)
    text = f"It begins on {in_words(when)}."
    others = held_by if when != story.change_request.not_before else []
    return NextStep(tone="active", title="Everybody has signed", text=text, sentences=others)


def _queued(story: Story) -> NextStep:
    where = story.change_request.environment.name
    if blocker := find_blocker(story.change_request, at=timezone.now()):
        text = f"{where} takes one deployment at a time. Rollbacks and emergency changes go first."
        if is_deployed_manually(story.change_request):
            text += f" If CR-{blocker} has started and will not finish, report it as failed on its page."
        return NextStep(
            tone="active",
            title=f"Queued behind CR-{blocker}",
            text=text,
            action_url=address_of(blocker),
            action_label=f"View CR-{blocker}",
        )
    return NextStep(
        tone="active",
        title="Everybody has signed",
        text=f"It is in the queue of {where}. A worker begins by itself, one change at a time.",
    )


def _barred(story: Story) -> NextStep | None:
    """What was found to be bad after it had begun."""
    found, where = story.parts.barred, story.change_request.environment
    if not found or story.replaced_by is not None:
        return None
    if story.change_request.state == _S.DEPLOYED:
        place = [story.change_request.project.slug, where.name]
        return NextStep(
            tone="bad", title=f"What runs on {where.name} was barred since", sentences=found,
            action_url=reverse("deployments:environment", args=place), action_label="Find the way back",
        )  # fmt: skip
    if story.deployment is None or story.deployment.state != DeploymentState.WAITING:
        return None  # a worker puts back what ran before
    undo = "Do not carry it out. If that was done already, undo it, and say that it failed."
    return NextStep(tone="bad", title="It was barred since", sentences=[*found, undo])


def _asked(story: Story) -> NextStep | None:
    """A check that a person has to answer."""
    if story.asked_check is None:
        return None
    may = may_attest(story)
    return NextStep(
        tone="warn",
        title=f"{story.asked_check.title.removeprefix('Check: ')}: is it good?",
        text="It has arrived. Without a yes in time, what ran before is put back.",
        action_url="#attest-title" if may else "",
        action_label="Say whether it is good" if may else "",
    )


def _restricted_or_in_pipeline(story: Story) -> NextStep | None:
    request, can_attest = story.change_request, may_attest(story)
    if request.held_by:
        advice = "It holds the environment's queue until it is deployed or reported as failed."
        return NextStep(tone="bad", title="Do not deploy now", sentences=[*request.held_by, advice])
    if request.run_cleared_at is None:
        return None
    return NextStep(
        tone="active",
        title="A pipeline run is deploying it",
        text="The run passed the CI gate and has not reported its result yet.",
        action_url="#attest-title" if can_attest else "",
        action_label="Report the result" if can_attest else "",
    )


def _carried_out(story: Story) -> NextStep:
    if first := _barred(story) or _asked(story) or _restricted_or_in_pipeline(story):
        return first
    deployment = story.deployment
    if may_attest(story):
        return NextStep(
            tone="warn",
            title="It is yours to carry out by hand",
            text="Everybody has signed. Do it, and say how it went.",
            action_url="#attest-title",
            action_label="Say how it went",
        )
    if deployment is not None and deployment.state == DeploymentState.WAITING:
        return NextStep(
            tone="warn",
            title="Waits for word from outside",
            text="Whoever carries it out says how it went; the executor reports, or a person attests.",
        )
    if deployment is not None and deployment.reason:
        return NextStep(tone="bad", title="It is being put back", text=deployment.reason)
    if deployment is not None and deployment.tries:
        return NextStep(
            tone="unknown",
            title="The target does not answer",
            text=f"It was asked {deployment.tries} times and is asked again by itself.",
        )
    where = story.change_request.environment.name
    return NextStep(
        tone="active", title=f"On its way to {where}", text="Nothing to do: watch it arrive."
    )


def _deployed(story: Story) -> NextStep:
    if barred := _barred(story):
        return barred
    request = story.change_request
    where = request.environment.name
    if story.replaced_by is not None:
        return NextStep(
            tone="neutral",
            title=f"It ran on {where}",
            text=f"CR-{story.replaced_by} was carried out there since.",
            action_url=address_of(story.replaced_by),
            action_label=f"See CR-{story.replaced_by}",
        )
    title = f"{request.release.version} runs on {where}"
    return _promote(story, title) or NextStep(
        tone="good", title=title, text="Nothing is left to do."
    )


def _promote(story: Story, title: str) -> NextStep | None:
    request = story.change_request
    onward = next_environment(story.path, request.environment)
    if onward is None or request.kind == ChangeKind.ROLLBACK:
        return None
    if story.parts.asked_onward:
        return NextStep(
            tone="good", title=title, text=f"It is on its way to {onward.name} already.",
            action_url=address_of(story.parts.asked_onward),
            action_label=f"See CR-{story.parts.asked_onward}",
        )  # fmt: skip
    if not leads_on(request.release_id, story.parts.runs_onward):
        return None
    text = f"The next place on its way is {onward.name}."
    if not story.permissions.may(Permission.SUBMIT_CHANGE, onward.pk):
        return NextStep(tone="good", title=title, text=text)
    return NextStep(
        tone="good", title=title, text=text, action_label=f"Promote to {onward.name}",
        action_url=ask_for(story, release=request.release_id, environment=onward.pk),
    )  # fmt: skip


def next_environment(path: list[Environment], here: Environment) -> Environment | None:
    """Return the environment after this one on the promotion path."""
    return next((each for each in path if each.position > here.position), None)


def leads_on(release: int, there: int | None) -> bool:
    """Return whether a release is news to the place on which ``there`` was put last: sealed after it."""
    return there is None or release > there


def ask_for(story: Story, **wish: object) -> str:
    """Return the form that opens a change request, filled in."""
    page = reverse("releases:new-change-request", args=[story.change_request.project.slug])
    return f"{page}?{urlencode(wish)}"


def _ended(story: Story) -> NextStep:
    request = story.change_request
    state = ChangeRequestState(request.state)
    tone, title, text = _ENDINGS[state](story)
    may = state in _AGAIN and story.permissions.may(
        Permission.SUBMIT_CHANGE, request.environment_id
    )
    return NextStep(
        tone=tone,
        title=title,
        text=text,
        action_url=ask_for(story, again=request.number) if may else "",
        action_label="Clone as new" if may else "",
    )


def _rejected(story: Story) -> tuple[str, str, str]:
    no = next((each for each in reversed(story.approvals) if each.decision == "rejected"), None)
    title = f"{no.person_name} rejected it" if no else "It was rejected"
    said = f"“{no.comment}” " if no else ""
    return "bad", title, f"{said}A rejection is final; a new request can be made from it."


def _failed(story: Story) -> tuple[str, str, str]:
    reason = story.deployment.reason if story.deployment else ""
    return "bad", "It failed: a definite no", reason


def _errored(story: Story) -> tuple[str, str, str]:
    reason = story.deployment.reason if story.deployment else ""
    return "unknown", "It ended without a result", f"Nobody could tell how it went. {reason}"


def _why_it_ended(story: Story) -> str:
    return story.deployment.reason if story.deployment else ""


_ENDINGS: Final[dict[ChangeRequestState, Callable[[Story], tuple[str, str, str]]]] = {
    _S.REJECTED: _rejected,
    _S.FAILED: _failed,
    _S.ERRORED: _errored,
    _S.ROLLED_BACK: lambda _: (
        "warn", "It was rolled back", "A release that was verified here before was put back.",
    ),
    _S.EXPIRED: lambda _: (
        "neutral", "It ran out", "Nobody rejected it: its time was over before everybody had signed.",
    ),
    _S.WITHDRAWN: lambda _: ("neutral", "It was withdrawn", "Nothing was carried out."),
    _S.SUPERSEDED: lambda _: ("neutral", "A newer request took its place", ""),
    _S.ABORTED_BY_FREEZE: lambda story: ("warn", "A freeze stopped it", _why_it_ended(story)),
}  # fmt: skip

_STEPS: Final[dict[ChangeRequestState, Callable[[Story], NextStep]]] = {
    _S.BLOCKED: _blocked,
    _S.AWAITING_APPROVAL: _awaiting,
    _S.APPROVED: _queued,
    _S.SCHEDULED: _scheduled,
    _S.QUEUED: _queued,
    _S.DEPLOYING: _carried_out,
    _S.VERIFYING: _carried_out,
    _S.DEPLOYED: _deployed,
    **dict.fromkeys(_ENDINGS, _ended),
}
