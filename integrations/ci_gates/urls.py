"""Page routes for CI gates."""

from django.urls import URLPattern, URLResolver, path

from integrations.ci_gates.views.gates import DisconnectGateAction, GatesPage

app_name = "deployment_gates"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/gates/", GatesPage.as_view(), name="gates"),
    path(
        "projects/<slug:slug>/gates/<int:pk>/disconnect/",
        DisconnectGateAction.as_view(),
        name="disconnect",
    ),
]
