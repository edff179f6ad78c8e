"""Page routes for alerts."""

from django.urls import URLPattern, URLResolver, path

from integrations.signals.views import sources

app_name = "signals"

urlpatterns: list[URLPattern | URLResolver] = [
    path("signals/", sources.SignalsPage.as_view(), name="signals"),
    path("signals/new/<slug:kind>/", sources.NewSourcePage.as_view(), name="new"),
    path("signals/<slug:name>/end/", sources.EndSource.as_view(), name="end"),
]
