"""API routes for alerts, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.signals.api.views import SignalsView, SourcesView, SourceView, TakeView

urlpatterns: list[URLPattern | URLResolver] = [
    path("signal-sources/", SourcesView.as_view()),
    path("signal-sources/<slug:name>/", SourceView.as_view()),
    path("signals/", SignalsView.as_view()),
    path("signals/<slug:source>/", TakeView.as_view()),
]
