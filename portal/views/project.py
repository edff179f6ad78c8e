"""A project's page: its environments side by side, what runs in each, and what is on its way."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final
from urllib.parse import urlencode

from django.urls import reverse
from django.utils import timezone

from catalog.models import Environment, Project
from catalog.permissions import Permission
from catalog.views.projects import ProjectPage
from deployments.barred import barred_in
from deployments.executors.registry import executor_of
from deployments.models import Target
from deployments.running import Now, what_runs
from deployments.sight import Sight, sight_of, with_sight
from deployments.status.observation import NOT_WATCHED
from portal.change_requests.next_step import leads_on, next_environment
from releases.bars import BarOn
from releases.calendar.environment_calendar import calendars_of
from releases.models import ChangeKind, ChangeRequest, Release
from releases.rows import address_of, held_up_by, kind_of, row_of
from releases.start_holds import StartHold
from releases.start_holds.calendar import of_calendar
from releases.states import UNDER_WAY, ChangeRequestState

RECENT: Final = 6
MOST_UNDER_WAY: Final = 100
WAITING_SHOWN: Final = 3
"""Change requests on the card of an environment."""


def _shown_requests(project: Project) -> list[ChangeRequest]:
    """The newest ones, what goes on, and emergencies to be reviewed."""
    newest = ChangeRequest.objects.filter(project=project).order_by("-number").values("pk")
    shown = newest[:RECENT].union(
        newest.filter(state__in=UNDER_WAY)[:MOST_UNDER_WAY],
        newest.filter(review__isnull=False, review__reviewed_at=None)[:RECENT],
        all=True,
    )
    found = ChangeRequest.objects.filter(pk__in=shown).order_by("-number")
    return list(found.select_related("release", "requested_by", "review__owner"))


@dataclass(kw_only=True)
class Card:
    """What ``components/environment_card.html`` draws."""

    name: str
    tier: str
    url: str
    verdict: str
    release: str = ""
    release_url: str = ""
    since: datetime | None = None
    runs: list[dict[str, Any]] = field(default_factory=list)
    notices: list[dict[str, str]] = field(default_factory=list)
    waiting: list[dict[str, str]] = field(default_factory=list)
    more: int = 0
    more_url: str = ""
    action_url: str = ""
    action_label: str = ""


class OverviewPage(ProjectPage):
    """``/projects/<slug>/``."""

    template_name = "portal/project.html"
    tab = "portal:project"

    @property
    def crumbs(self) -> list[tuple[str, str]]:
        """The way here."""
        return super().crumbs[:-1]

    def context(self) -> dict[str, Any]:
        """Show the environments, and what happened lately."""
        environments = Environment.objects.filter(project=self.project).order_by("position")
        everywhere = list(with_sight(environments.select_related("target")))
        standing = what_runs(each for each in everywhere if each.retired_at is None)
        requests, barred = self._requests(everywhere), barred_in(standing)
        waiting = _waiting(requests)
        now = timezone.now()
        calendars = calendars_of([environment for environment, _ in standing], at=now)
        releases = Release.objects.filter(project=self.project).select_related("sealed_by")
        return {
            **super().context(),
            "environments": [
                with_holds(
                    with_bars(
                        seen(
                            self._card(environment, standing, runs, waiting), sight_of(environment)
                        ),
                        barred[environment.pk],
                    ),
                    of_calendar(calendars[environment.pk], now),
                )
                for environment, runs in standing
            ],
            "is_being_set_up": self.permissions.may(Permission.MANAGE_PROJECT)
            and self.project.archived_at is None
            and not any(runs.release_id for _, runs in standing),
            "retired": [each for each in everywhere if each.retired_at is not None],
            "emergencies": _emergencies(requests),
            "recent": [
                row_of(each, ask=held_up_by(each), with_risk=False) for each in requests[:RECENT]
            ],
            "releases": [
                {
                    "release": each,
                    "by": each.sealed_by.display_name,
                    "kind": kind_of(each.sealed_by),
                }
                for each in releases.order_by("-id")[:RECENT]
            ],
            "may_audit": self.permissions.may(Permission.VIEW_AUDIT),
            "may_manage": self.permissions.may(Permission.MANAGE_PROJECT),
            "may_submit": self.permissions.anywhere(Permission.SUBMIT_CHANGE),
            "may_seal": self.permissions.may(Permission.SEAL_RELEASE),
            "may_register": self.permissions.may(Permission.REGISTER_ARTIFACT),
        }

    def _requests(self, everywhere: Iterable[Environment]) -> list[ChangeRequest]:
        """Return those that the page shows, with what it knows already; one query."""
        requests = _shown_requests(self.project)
        environments = {each.pk: each for each in everywhere}
        for request in requests:
            request.project = self.project
            request.environment = environments[request.environment_id]
        return requests

    def _card(
        self,
        environment: Environment,
        standing: Sequence[tuple[Environment, Now]],
        now: Now,
        waiting: dict[int, list[dict[str, str]]],
    ) -> Card:
        slug = self.project.slug
        on_its_way = {"project": slug, "environment": environment.name, "state": "open"}
        card = Card(
            name=environment.name,
            tier=environment.get_tier_display(),
            url=reverse("deployments:environment", args=[slug, environment.name]),
            verdict=verdict_of(now),
            release=now.release,
            release_url=reverse("releases:release", args=[slug, now.release])
            if now.release
            else "",
            since=now.since,
            runs=runs_of(now),
            notices=notices_of(environment, now),
            waiting=waiting[environment.pk][:WAITING_SHOWN],
            more=max(0, len(waiting[environment.pk]) - WAITING_SHOWN),
            more_url=f"{reverse('portal:changes')}?{urlencode(on_its_way)}",
        )
        self._offer(card, environment, standing, now, waiting)
        return card

    def _offer(
        self,
        card: Card,
        environment: Environment,
        standing: Sequence[tuple[Environment, Now]],
        now: Now,
        waiting: dict[int, list[dict[str, str]]],
    ) -> None:
        """Put the one next step on the card, if there is one for whoever looks.

        What is in doubt is made certain before anything goes on from there.
        """
        path = [each for each, _ in standing]
        place = environment if now.doubts else next_environment(path, environment)
        if place is None or now.release_id is None:
            return
        there = next(each.release_id for where, each in standing if where == place)
        if not now.doubts and not leads_on(now.release_id, there):
            return
        if any(each["release"] == now.release for each in waiting[place.pk]):
            return  # it has been asked for, and the card over there says so
        if self.permissions.may(Permission.SUBMIT_CHANGE, place.pk):
            wish = urlencode({"release": now.release_id, "environment": place.pk})
            page = reverse("releases:new-change-request", args=[self.project.slug])
            card.action_url = f"{page}?{wish}"
            card.action_label = (
                f"Deploy {now.release} again"
                if now.doubts
                else f"Promote {now.release} to {place.name}"
            )


def _emergencies(requests: Sequence[ChangeRequest]) -> list[dict[str, str]]:
    """Return the emergency changes that go on or were not reviewed yet."""
    return [
        {
            "title": f"Emergency change on {each.environment.name}",
            "text": _urgent(each),
            "url": address_of(each.number),
            "label": each.label,
        }
        for each in requests
        if each.kind == ChangeKind.EMERGENCY and (each.state in UNDER_WAY or _is_owed(each))
    ]


def _is_owed(request: ChangeRequest) -> bool:
    """Return whether somebody has still to review it."""
    review = getattr(request, "review", None)
    return review is not None and review.reviewed_at is None


def _waiting(requests: Sequence[ChangeRequest]) -> dict[int, list[dict[str, str]]]:
    """Return what goes on, by environment."""
    waiting: dict[int, list[dict[str, str]]] = defaultdict(list)
    for each in requests:
        if each.state in UNDER_WAY:
            waiting[each.environment_id].append(
                {
                    "label": f"{each.label} to {each.release.version}",
                    "url": address_of(each.number),
                    "state": each.state,
                    "release": each.release.version,
                }
            )
    return waiting


def _urgent(request: ChangeRequest) -> str:
    what = f"{request.release.version}{f' for {request.incident}' if request.incident else ''}"
    review = getattr(request, "review", None)
    if review is None:
        return f"{what} is {ChangeRequestState(request.state).label.lower()}."
    who = review.owner.display_name if review.owner else "somebody who had no part in it"
    late = ", which is over: no normal change begins before" if review.is_overdue else ""
    return f"{what} is to be reviewed by {who} until {review.due_at:%Y-%m-%d %H:%M} UTC{late}."


def verdict_of(now: Now) -> str:
    """Return what is known of an environment: verified by digest, vouched for, in doubt, or nothing there."""
    if now.doubts:
        return "in_doubt"
    if not now.release:
        return "empty"
    if not now.verified:
        return "not_seen"
    is_complete = all(run.verification.is_verified for run in now.runs)
    return "as_approved" if is_complete else "partly_verified"


def runs_of(now: Now) -> list[dict[str, Any]]:
    """Return the artifacts that run, as the environment's card draws them."""
    return [
        {
            "name": each.artifact,
            "version": each.version,
            "digest": each.digest,
            "is_approved": each.verification.is_verified,
            "is_unseen": not each.verification.is_verified,
            "url": reverse("releases:artifact-version", args=[each.version_id]),
        }
        for each in now.applied
    ]


def seen(card: Card, sight: Sight | None) -> Card:
    """Let the card say what is seen to run now, where somebody looks: more than what was carried out."""
    sight = sight or Sight(NOT_WATCHED, ())
    names = set() if sight.why_not else {each["artifact"] for each in sight.astray}
    for run in card.runs:
        run["is_approved"] = run["is_approved"] and not sight.why_not and run["name"] not in names
        run["is_unseen"] = not run["is_approved"] and run["name"] not in names
    if card.verdict not in {"as_approved", "partly_verified"}:
        return card
    if sight.why_not:
        card.verdict = "not_seen"
        card.notices.append({"tone": "unknown", "text": sight.why_not})
    elif sight.astray:
        card.verdict = "astray"
        card.notices += [
            {
                "tone": "bad",
                "text": each["sentence"],
                "url": reverse("deployments:finding", args=[each["pk"]]),
                "label": "What to do about it",
            }
            for each in sight.astray
        ]
    return card


def with_bars(card: Card, barred: Sequence[BarOn]) -> Card:
    """Let the card say what runs there and was found to be bad; from there nothing goes on."""
    if barred:
        card.action_url = ""
        title = "Something barred runs here"
        card.notices[:0] = [
            {"tone": "bad", "title": title, "text": each.sentence} for each in barred
        ]
    return card


def with_holds(card: Card, holds: Iterable[StartHold]) -> Card:
    """Let the card say why no change begins there now."""
    card.notices += [{"tone": "warn", "icon": "snowflake", "text": hold.sentence} for hold in holds]
    return card


def notices_of(environment: Environment, now: Now) -> list[dict[str, str]]:
    """Return what is wrong or unusual about an environment."""
    target: Target | None = getattr(environment, "target", None)
    if target is None:
        return [{"tone": "warn", "text": "It has no target yet: nothing can be carried out here."}]
    if now.doubts:
        return [{"tone": "bad", "text": doubt.sentence} for doubt in now.doubts]
    executor = executor_of(target)
    if now.release and not now.verified and not executor.compares_digests:
        text = f"Carried out {executor.adverb}; nobody compared digests."
        return [{"tone": "neutral", "text": text}]
    return [
        {"tone": "unknown", "text": f"{run.artifact}: {run.verification.reason}"}
        for run in now.runs
        if now.verified and not run.verification.is_verified
    ]
