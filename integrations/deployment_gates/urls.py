"""Page routes for CI gates."""

from django.urls import URLPattern, URLResolver, path

from integrations.deployment_gates.views.gates import Disconnect, GatesPage

app_name = "deployment_gates"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/gates/", GatesPage.as_view(), name="gates"),
    path(
        "projects/<slug:slug>/gates/<int:pk>/disconnect/", Disconnect.as_view(), name="disconnect"
    ),
]
