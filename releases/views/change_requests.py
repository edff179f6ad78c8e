"""Pages that list and submit change requests."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any

from django.db.models import QuerySet
from django.http import HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone
from django.utils.functional import cached_property

from catalog.errors import InvalidInput
from catalog.models import Environment
from catalog.permissions import Permission, require_permission
from catalog.views.page import FormPage
from catalog.views.projects import ProjectPage
from releases.actions.submit import submit
from releases.blockers.calendar import find_calendar_blockers
from releases.calendar.environment_calendar import load_environment_calendars
from releases.calendar.start_times import NEXT_CHANGE_WINDOW
from releases.context.change import ChangeContext
from releases.forms.changes import NewRequestForm, RequestFilter
from releases.hooks import TARGET_TAKES_VALUES
from releases.models import ChangeKind, ChangeRequest, Release
from releases.simulation.missing_approvers import describe_missing_approvers
from releases.states import ACTIVE_STATES
from releases.views.change_table import build_change_table
from releases.workflow.default_reason import build_default_reason

MAX_RELEASES = 50
"""Releases listed in the form. Older releases are submitted from their own page."""

MAX_ID_DIGITS = 18
"""The maximum number of digits in a primary key."""


class ChangeRequestsPage(ProjectPage):
    """``/projects/<slug>/change-requests/``."""

    template_name = "releases/change_requests.html"
    tab = "releases:change-requests"

    def get_context(self) -> dict[str, Any]:
        environments = list(self.project.environments.order_by("position"))
        filter_form = RequestFilter(self.request.GET or None, environments=environments)
        filters = filter_form.cleaned_data if filter_form.is_valid() else {}
        requests = _filter_requests(ChangeRequest.objects.filter(project=self.project), filters)
        return {
            **super().get_context(),
            **build_change_table(self.request, requests, {"project": self.project.slug, **filters}),
            "filter": filter_form,
            "is_filtered": any(filters.values()),
            "may_submit": self.permissions.has_in_any_environment(Permission.SUBMIT_CHANGE),
        }


def _filter_requests(
    requests: QuerySet[ChangeRequest], filters: dict[str, str]
) -> QuerySet[ChangeRequest]:
    state = filters.get("state")
    conditions = {
        "state__in": ACTIVE_STATES if state == "open" else state and [state],
        "environment__name__now_or_formerly": filters.get("environment"),
        "kind": filters.get("kind"),
    }
    return requests.filter(**{name: value for name, value in conditions.items() if value})


class NewChangeRequest(FormPage, ProjectPage):
    """``/projects/<slug>/change-requests/new/``; ``?release=&environment=&kind=`` or ``?again=CR``."""

    template_name = "releases/change_request_form.html"

    @cached_property
    def environments(self) -> list[Environment]:
        """The environments for which the user can submit changes."""
        in_use = self.project.environments.in_use().select_related("target")
        path = list(in_use.order_by("position"))
        allowed = [
            environment
            for environment in path
            if self.permissions.has(Permission.SUBMIT_CHANGE, environment.pk)
        ]
        if path and not allowed:
            require_permission(Permission.SUBMIT_CHANGE, self.caller, path[0])
        return allowed

    @cached_property
    def _with_values(self) -> list[int]:
        """The IDs of the environments whose deployment target uses Helm values."""
        takes_values = TARGET_TAKES_VALUES.load()
        return [environment.pk for environment in self.environments if takes_values(environment)]

    @cached_property
    def releases(self) -> list[Release]:
        """The latest releases, plus the one named in the request."""
        newest = list(self.project.releases.order_by("-id")[:MAX_RELEASES])
        release_id = _parse_id(self._initial.get("release") or self.request.POST.get("release"))
        if release_id is not None and release_id not in {release.pk for release in newest}:
            newest += self.project.releases.filter(pk=release_id)
        return newest

    @cached_property
    def _initial(self) -> dict[str, Any]:
        """The form's initial values from the query string."""
        params = self.request.GET
        previous_number = _parse_id(params.get("again"))
        if previous_number is not None:
            previous = ChangeRequest.objects.filter(
                project=self.project, number=previous_number
            ).first()
            if previous is not None:
                reuses = _has_own_values(previous) and previous.environment_id in self._with_values
                return {
                    "release": previous.release_id,
                    "environment": previous.environment_id,
                    "values_from": previous.number if reuses else None,
                    **_get_resubmit_values(previous),
                }
        names = ("release", "environment", *ChangeRequest.REQUESTER_FIELDS)
        return {name: params[name] for name in names if params.get(name)}

    def get_form(self, data: Any = None) -> NewRequestForm:
        form = NewRequestForm(
            data,
            releases=self.releases,
            environments=self.environments,
            with_values=self._with_values,
            initial={**self._suggest_reason(), **self._initial},
        )
        if data is None:
            form.show_warnings(self._find_missing_approvers(self._initial))
        return form

    def _suggest_reason(self) -> dict[str, str]:
        """A link that requests a hotfix gets the reason that the CLI would give it."""
        release, environment = self._find_selection(self._initial)
        if self._initial.get("kind") != ChangeKind.EMERGENCY or not (release and environment):
            return {}
        draft = ChangeRequest(project=self.project, environment=environment, release=release)
        return {"reason": build_default_reason(ChangeContext(draft))}

    def _find_missing_approvers(self, fields: Mapping[str, Any]) -> list[str]:
        """Return a warning if nobody could approve the request in these submitted or initial values."""
        release, environment = self._find_selection(fields)
        kind = fields.get("kind") or ChangeKind.PROMOTION
        if release is None or environment is None or kind not in ChangeKind.values:
            return []
        if self.project.archived_at:
            return []
        has_values = bool(fields.get("values") or fields.get("values_from"))
        warning = describe_missing_approvers(
            release, environment, kind=kind, has_values=has_values, by=self.caller
        )
        return [warning] if warning else []

    def _find_selection(
        self, fields: Mapping[str, Any]
    ) -> tuple[Release | None, Environment | None]:
        releases = {release.pk: release for release in self.releases}
        environments = {environment.pk: environment for environment in self.environments}
        return (
            releases.get(_parse_id(fields.get("release")) or 0),
            environments.get(_parse_id(fields.get("environment")) or 0),
        )

    def get_context(self) -> dict[str, Any]:
        """Show the form, or the prerequisites that are missing."""
        return {
            **super().get_context(),
            "releases": self.releases,
            "environments": self.environments,
            "holds": self._describe_restrictions(),
            "cancel_url": reverse("portal:project", args=[self.project.slug]),
        }

    def _describe_restrictions(self) -> list[str]:
        """Describe the restrictions that would block a promotion now, in one query."""
        now = timezone.now()
        calendars = load_environment_calendars(self.environments, at=now).values()
        return [
            blocker.message
            for calendar in calendars
            for blocker in find_calendar_blockers(calendar, now)
        ]

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        """Submit the change request and redirect to it."""
        release, environment = self._find_selection(fields)
        if release is None or environment is None:  # removed while the form was open
            raise InvalidInput(
                "The selected release or environment is no longer available. Select another one."
            )
        form = self.get_form(self.request.POST)
        if form.expects_warnings and form.show_warnings(self._find_missing_approvers(fields)):
            return self.render_page(form=form)
        change_request = submit(
            release,
            environment,
            when=NEXT_CHANGE_WINDOW if fields["next_window"] else "",
            values=_get_values(fields, environment),
            by=self.caller,
            **{name: fields[name] for name in ChangeRequest.REQUESTER_FIELDS},
        )
        return redirect("portal:change-request", change_request.number)


def _has_own_values(previous: ChangeRequest) -> bool:
    return previous.helm_values_id is not None and previous.kind != ChangeKind.ROLLBACK


def _get_values(fields: dict[str, Any], environment: Environment) -> str | dict[str, Any] | None:
    """Return the entered values, or those of the resubmitted request. Neither is ever displayed."""
    text: str = fields.get("values", "")
    if text.strip():
        return text
    if not fields.get("values_from"):
        return None
    previous = environment.change_requests.filter(number=fields["values_from"]).first()
    if previous is None:
        raise InvalidInput.for_field(
            "values",
            f"CR-{fields['values_from']} is not a request for {environment.name}, so its values "
            "cannot be reused. Enter the values, or start a new request.",
        )
    return previous.values


def _get_resubmit_values(previous: ChangeRequest) -> dict[str, Any]:
    """Return the values to reuse from an earlier request, omitting times because they are outdated."""
    values = {name: getattr(previous, name) for name in ChangeRequest.REQUESTER_FIELDS}
    return {name: value for name, value in values.items() if not isinstance(value, datetime)}


def _parse_id(value: object) -> int | None:
    """Parse a primary key from a link or form. Returns None if it is invalid."""
    text = str(value or "")
    return int(text) if text.isdecimal() and len(text) <= MAX_ID_DIGITS else None
