"""Pages that list alerts, and add or disable alert sources."""

from typing import Any

from django import forms
from django.conf import settings
from django.http import Http404, HttpResponse
from django.shortcuts import get_object_or_404, render
from django.urls import reverse
from django.utils.functional import cached_property

from catalog.models import Project
from catalog.views.page import FormPage, Page, PageAction
from catalog.views.paging import slice_of
from integrations.signals.actions.create_source import create_source
from integrations.signals.actions.end_source import end_source
from integrations.signals.forms import SourceForm, titles
from integrations.signals.models import Signal, SignalSource
from integrations.signals.registry import known_sources
from integrations.signals.source import Source

Crumbs = list[tuple[str, str]]


def address_of(name: str) -> str:
    """Return the webhook URL of a source."""
    return f"{settings.PUBLIC_URL.rstrip('/')}/api/v1/signals/{name}/"


class SignalsPage(Page):
    """``/signals/``."""

    template_name = "signals/signals.html"

    def context(self) -> dict[str, Any]:
        """List the newest alerts and the active sources."""
        visible = Signal.objects.visible_to(self.caller)
        rows = visible.select_related("source", "environment__project")
        sources = SignalSource.objects.visible_to(self.caller).standing()
        return {
            "shown": slice_of(rows, self.request, descending=True),
            "sources": sources.select_related("project")[:100],
            "kinds": titles(),
        }


class NewSourcePage(FormPage):
    """``/signals/new/<kind>/``."""

    template_name = "signals/new.html"

    @cached_property
    def source(self) -> Source:
        """The source type in the URL."""
        source_type = known_sources().get(self.kwargs["kind"])
        if source_type is None:
            raise Http404
        return source_type

    def form(self, data: Any = None) -> forms.Form:
        """Offer all visible projects. The action checks the permission."""
        projects = Project.objects.visible_to(self.caller).order_by("slug")
        return SourceForm(self.source, projects, data)

    def context(self) -> dict[str, Any]:
        return {"source": self.source, "crumbs": [("Alerts", reverse("signals:signals"))]}

    def act(self, fields: dict[str, Any]) -> HttpResponse:
        """Create the source and show its token once."""
        form = self.form(self.request.POST)
        form.is_valid()
        mapping = form.mapping if isinstance(form, SourceForm) else {}
        values = {name: fields[name] for name in ("name", "project", "reaction")}
        source, token = create_source(
            **values, kind=self.source.name, mapping=mapping, by=self.caller
        )
        webhook_url = address_of(source.name)
        context = {
            **self.context(),
            "made": source,
            "token": token,
            "help": self.source.help.replace("{address}", webhook_url),
            "sample": self.source.sample.replace("{address}", webhook_url),
            "address": webhook_url,
        }
        response = render(self.request, "signals/made.html", context, status=201)
        response["Cache-Control"] = "no-store"
        return response


class EndSource(PageAction, SignalsPage):
    """``/signals/<name>/end/``."""

    def act(self, fields: dict[str, Any]) -> str:
        visible = SignalSource.objects.visible_to(self.caller)
        end_source(get_object_or_404(visible, name=self.kwargs["name"]), by=self.caller)
        return "Alert source disabled. Its open alerts close automatically within 24 hours."

    def back(self) -> str:
        return reverse("signals:signals")
