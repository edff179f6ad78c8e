"""Page routes for repositories."""

from django.urls import URLPattern, URLResolver, path

from integrations.forges.views.repositories import ForgetRepository, RepositoriesPage

app_name = "forges"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/repositories/", RepositoriesPage.as_view(), name="repositories"),
    path(
        "projects/<slug:slug>/repositories/<int:pk>/forget/",
        ForgetRepository.as_view(),
        name="forget-repository",
    ),
]
