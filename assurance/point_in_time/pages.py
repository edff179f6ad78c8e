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

from assurance.point_in_time.record_read import record_point_in_time_read
from assurance.point_in_time.state import get_point_in_time_state
from audit.actions.record_log_access import AccessChannel
from catalog.access.audit_log_readers import AuditScope, get_request_audit_scope
from catalog.errors import InvalidInput
from catalog.forms.moments import MomentField
from catalog.models import Environment
from catalog.views.page import Page
from catalog.views.projects import BaseEnvironmentPage

TIME_SHORTCUTS = (
    ("1 hour", timedelta(hours=1)),
    ("1 day", timedelta(days=1)),
    ("1 week", timedelta(days=7)),
)


class _TimeForm(forms.Form):
    time = MomentField(label="Time")


class _EnvironmentChoiceField(forms.ModelChoiceField):  # type: ignore[type-arg]  # not subscriptable at run time
    def label_from_instance(self, obj: Environment) -> str:
        return f"{obj.project.slug} {obj.name}"


class _EnvironmentTimeForm(_TimeForm):
    environment = _EnvironmentChoiceField(
        queryset=Environment.objects.none(), empty_label="Select an environment"
    )
    field_order = ("environment", "time")

    def __init__(self, choices: QuerySet[Environment], *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        field = self.fields["environment"]
        if isinstance(field, _EnvironmentChoiceField):
            field.queryset = choices


class PointInTimeSelectPage(Page):
    """``/audit/at/``: select an environment and a time."""

    template_name = "assurance/point_in_time/select.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the form, or redirect to the selected point in time."""
        reach = get_request_audit_scope(self.request)
        if not request.GET:
            return self.render_page(form=self._form(reach, None), reach=reach)
        form = self._form(reach, request.GET)
        if not form.is_valid():
            return self.render_page(HTTPStatus.UNPROCESSABLE_ENTITY, form=form, reach=reach)
        environment = form.cleaned_data["environment"]
        at = form.cleaned_data["time"]
        page = reverse("audit:moment", args=[environment.project.slug, environment.name])
        return redirect(f"{page}?time={at:%Y-%m-%dT%H:%M:%SZ}")

    def _form(self, reach: AuditScope, data: Any) -> _EnvironmentTimeForm:
        visible = Environment.objects.visible_to(self.caller).filter(
            project__slug__in=reach.projects
        )
        environments = visible.select_related("project").order_by("project__slug", "position")
        return _EnvironmentTimeForm(
            environments, data, initial={"time": timezone.now() - timedelta(days=7)}
        )


class PointInTimePage(BaseEnvironmentPage):
    """``/projects/<slug>/environments/<name>/at/``."""

    template_name = "assurance/point_in_time/detail.html"

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Show the environment at the requested time, or an error if the time is out of range."""
        at = timezone.now()
        form = _TimeForm(request.GET if "time" in request.GET else None, initial={"time": at})
        if form.is_bound:
            if not form.is_valid():
                return self.render_page(
                    HTTPStatus.UNPROCESSABLE_ENTITY, form=form, moment=None, why=""
                )
            at = form.cleaned_data["time"]
        try:
            moment = get_point_in_time_state(
                self.environment, at, get_request_audit_scope(self.request)
            )
        except InvalidInput as error:
            return self.render_page(
                HTTPStatus.UNPROCESSABLE_ENTITY, form=form, moment=None, why=error.message
            )
        response = self.render_page(
            form=form, moment=moment, why="", around=self._build_shortcuts(at)
        )
        record_point_in_time_read(AccessChannel.PAGES, self.environment, by=self.caller)
        return response

    def _build_shortcuts(self, at: datetime) -> list[tuple[str, str]]:
        return [
            (f"{name} earlier", f"{self.request.path}?time={at - span:%Y-%m-%dT%H:%M:%SZ}")
            for name, span in TIME_SHORTCUTS
        ]
