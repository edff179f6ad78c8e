"""API routes for the GitHub App, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.github_app.api import views

urlpatterns: list[URLPattern | URLResolver] = [
    path("github-app/", views.AppViewSet.as_route("read", "set", "remove")),
    path("github-app/test/", views.AppViewSet.as_route("test")),
    path("github-app/repositories/", views.AssignmentViewSet.as_route("list", "assign")),
    path("github-app/repositories/<int:pk>/", views.AssignmentViewSet.as_route("unassign")),
    path("github-app/webhook/", views.WebhookView.as_view()),
]
