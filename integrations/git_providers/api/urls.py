"""API routes for repositories, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.git_providers.api.views import RepositoriesView, RepositoryView

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/repositories/", RepositoriesView.as_view()),
    path("repositories/<int:pk>/", RepositoryView.as_view()),
]
