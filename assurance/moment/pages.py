"""Pages for the point-in-time view of an environment."""

from datetime import datetime, timedelta
from http import HTTPStatus
from typing import Any

from django import forms
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse
from django.utils import timezone

from assurance.moment.moment import moment_of
from assurance.moment.record_moment_read import record_moment_read
from audit.actions.record_reading import Way
from catalog.errors import InvalidInput
from catalog.forms.moments import MomentField
from catalog.log_readers import Reach, reach_of
from catalog.models import Environment
from catalog.views.page import Page
from catalog.views.projects import EnvironmentPart

EARLIER = (
    ("1 hour", timedelta(hours=1)),
    ("1 day", timedelta(days=1)),
    ("1 week", timedelta(days=7)),
)


class _TimeForm(forms.Form):
    time = MomentField(label="Time")


class _PlaceChoice(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    def label_from_instance(self, obj: Environment) -> str:
        return f"{obj.project.slug} {obj.name}"


class _PlaceForm(_TimeForm):
    environment = _PlaceChoice(
        queryset=Environment.objects.none(), empty_label="Select an environment"
    )
    field_order = ("environment", "time")

    def __init__(self, choices: "QuerySet[Environment]", *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        field = self.fields["environment"]
        if isinstance(field, _PlaceChoice):
            field.queryset = choices


class MomentsPage(Page):
    """``/audit/at/``: select an environment and a time."""

    template_name = "portal/moments.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the form, or redirect to the selected point in time."""
        reach = reach_of(self.caller)
        if not request.GET:
            return self.show(form=self._form(reach, None), reach=reach)
        form = self._form(reach, request.GET)
        if not form.is_valid():
            return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form, reach=reach)
        environment = form.cleaned_data["environment"]
        at = form.cleaned_data["time"]
        page = reverse("audit:moment", args=[environment.project.slug, environment.name])
        return redirect(f"{page}?time={at:%Y-%m-%dT%H:%M:%SZ}")

    def _form(self, reach: Reach, data: Any) -> _PlaceForm:
        visible = Environment.objects.visible_to(self.caller).filter(
            project__slug__in=reach.projects
        )
        environments = visible.select_related("project").order_by("project__slug", "position")
        return _PlaceForm(environments, data, initial={"time": timezone.now() - timedelta(days=7)})


class MomentPage(EnvironmentPart):
    """``/projects/<slug>/environments/<name>/at/``."""

    template_name = "portal/moment.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the environment at the requested time, or an error if the time is out of range."""
        at = timezone.now()
        form = _TimeForm(request.GET if "time" in request.GET else None, initial={"time": at})
        if form.is_bound:
            if not form.is_valid():
                return self.show(HTTPStatus.UNPROCESSABLE_ENTITY, form=form, moment=None, why="")
            at = form.cleaned_data["time"]
        try:
            moment = moment_of(self.environment, at, reach_of(self.caller))
        except InvalidInput as error:
            return self.show(
                HTTPStatus.UNPROCESSABLE_ENTITY, form=form, moment=None, why=error.sentence
            )
        response = self.show(form=form, moment=moment, why="", around=self._around(at))
        record_moment_read(Way.PAGES, self.environment, by=self.caller)
        return response

    def _around(self, at: datetime) -> list[tuple[str, str]]:
        return [
            (f"{name} earlier", f"{self.request.path}?time={at - span:%Y-%m-%dT%H:%M:%SZ}")
            for name, span in EARLIER
        ]
