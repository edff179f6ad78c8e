"""Page routes for repositories."""

from django.urls import URLPattern, URLResolver, path

from integrations.git_providers.views.repositories import (
    RemoveRepositoryAction,
    RepositoriesPage,
    SetReleaseBranchesAction,
)

app_name = "forges"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/repositories/", RepositoriesPage.as_view(), name="repositories"),
    path(
        "projects/<slug:slug>/repositories/<int:pk>/branches/",
        SetReleaseBranchesAction.as_view(),
        name="release-branches",
    ),
    path(
        "projects/<slug:slug>/repositories/<int:pk>/forget/",
        RemoveRepositoryAction.as_view(),
        name="forget-repository",
    ),
]
