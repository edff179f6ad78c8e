"""API routes for repositories, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.git_providers.api.views import RepositoryViewSet

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/repositories/", RepositoryViewSet.as_route("list", "create")),
    path("repositories/<int:pk>/", RepositoryViewSet.as_route("update", "destroy")),
]
