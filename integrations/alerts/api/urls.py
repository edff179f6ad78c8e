"""API routes for alerts, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.alerts.api.views import (
    AlertSourcesView,
    AlertSourceView,
    AlertsView,
    AlertWebhookView,
)

urlpatterns: list[URLPattern | URLResolver] = [
    path("signal-sources/", AlertSourcesView.as_view()),
    path("signal-sources/<slug:name>/", AlertSourceView.as_view()),
    path("signals/", AlertsView.as_view()),
    path("signals/<slug:source>/", AlertWebhookView.as_view()),
]
