"""The page that creates a train and its change requests."""

from collections.abc import Sequence
from contextlib import suppress
from math import ceil
from typing import Any, Final

from django.db.models import Exists, OuterRef, Q
from django.http import HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Environment, Tier
from catalog.permissions import Permission, get_permitted_environment_ids, is_administrator
from catalog.views.page import FormPage
from deployments.trains.actions.create_train import StageSpec, create_train
from deployments.trains.forms import EnvironmentFilter, NewTrainForm
from deployments.trains.models import MAX_MEMBERS, TrainTemplate
from deployments.trains.readiness import with_pin
from deployments.trains.suggestions import load_release_choices
from releases.models import Release
from releases.simulation.missing_approvers import describe_missing_approvers

MAX_ROWS: Final = 200
"""Each row has four fields, and Django accepts 1,000 per request."""


class NewTrainPage(FormPage):
    """``/release-trains/new/?template=&tier=&q=``."""

    template_name = "trains/new.html"

    @cached_property
    def template(self) -> TrainTemplate | None:
        with suppress(ValueError):
            pk = int(self.request.GET.get("template", ""))
            return get_object_or_404(TrainTemplate.objects.visible_to(self.caller), pk=pk)
        return None

    @cached_property
    def filter_form(self) -> EnvironmentFilter:
        params = self.request.GET
        return EnvironmentFilter(
            {"q": params.get("q"), "tier": params.get("tier", Tier.PRODUCTION)}
        )

    @cached_property
    def environments(self) -> list[Environment]:
        """The template's environments in stage order, then those that match the filter."""
        fields = self.filter_form.cleaned_data if self.filter_form.is_valid() else {}
        matches = Q(tier=fields["tier"]) if fields.get("tier") in Tier.values else Q(pk__gt=0)
        for word in fields.get("q", "").split():
            matches &= Q(project__name__icontains=word) | Q(name__icontains=word)
        preset = self.template.environment_ids if self.template else []
        environments = (
            Environment.objects.visible_to(self.caller)
            .in_use()
            .filter(matches | Q(pk__in=preset), project__archived_at=None)
            .filter(Exists(Release.objects.filter(project=OuterRef("project"))))
        )
        if not is_administrator(self.caller):
            permitted = get_permitted_environment_ids(self.caller, Permission.SUBMIT_CHANGE)
            environments = environments.filter(pk__in=permitted)
        ordered = (
            with_pin(environments)
            .annotate(is_other=~Q(pk__in=preset or [0]))
            .select_related("project")
        )
        rows = ordered.order_by("is_other", "project__name", "project", "position")[:MAX_ROWS]
        return sorted(
            rows, key=lambda row: preset.index(row.pk) if row.pk in preset else len(preset)
        )

    def get_form(self, data: Any = None) -> NewTrainForm:
        initial: dict[str, Any] = {"name": self.template.name} if self.template else {}
        for position, stage in enumerate(self.template.stages if self.template else (), start=1):
            for pk in stage["environments"]:
                minutes = ceil(stage["bake_seconds"] / 60) or None  # empty uses the default
                initial |= {f"include_{pk}": True, f"stage_{pk}": position, f"bake_{pk}": minutes}
        choices = load_release_choices(self.environments)
        return NewTrainForm(data, environments=self.environments, choices=choices, initial=initial)

    def get_context(self) -> dict[str, Any]:
        preset = set(self.template.environment_ids if self.template else ())
        return {
            "filter": self.filter_form,
            "kept_parameters": [("template", self.template.pk)] if self.template else [],
            "unavailable_count": len(
                preset - {environment.pk for environment in self.environments}
            ),
            "is_truncated": len(self.environments) == MAX_ROWS,
            "crumbs": [("Release trains", reverse("deployments:trains"))],
        }

    def perform_action(self, fields: dict[str, Any]) -> HttpResponse:
        form = self.get_form(self.request.POST)
        if form.expects_warnings and form.show_warnings(
            self._find_missing_approvers(fields["stages"])
        ):
            return self.render_page(form=form)
        names = ("name", "stages", "starts_at", "reason", "ticket")
        return redirect(create_train(**{name: fields[name] for name in names}, by=self.caller))

    def _find_missing_approvers(self, stages: Sequence[StageSpec]) -> list[str]:
        requests = [new for stage in stages for new in stage.new_requests][:MAX_MEMBERS]
        warnings = (describe_missing_approvers(*new, by=self.caller) for new in requests)
        return list(filter(None, warnings))
