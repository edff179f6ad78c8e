"""API routes for alerts, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.alerts.api.views import AlertSourceViewSet, AlertsView, AlertWebhookView

urlpatterns: list[URLPattern | URLResolver] = [
    path("signal-sources/", AlertSourceViewSet.as_route("list", "create")),
    path("signal-sources/<slug:name>/", AlertSourceViewSet.as_route("read", "end")),
    path("signals/", AlertsView.as_view()),
    path("signals/<slug:source>/", AlertWebhookView.as_view()),
]
