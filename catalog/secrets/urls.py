"""Pages of the secret store."""

from django.urls import URLPattern, URLResolver, path

from catalog.secrets import project_views, views
from catalog.secrets.exposed.views import ExposedSecretsPage, ResolveExposure

app_name = "secrets"

urlpatterns: list[URLPattern | URLResolver] = [
    path("projects/<slug:slug>/secrets/", project_views.SecretsPage.as_view(), name="project"),
    path(
        "projects/<slug:slug>/secrets/<str:name>/rotate/",
        project_views.RotateSecretPage.as_view(),
        name="rotate",
    ),
    path(
        "projects/<slug:slug>/secrets/<str:name>/delete/",
        project_views.DeleteSecret.as_view(),
        name="delete",
    ),
    path("exposed-tokens/", ExposedSecretsPage.as_view(), name="exposed"),
    path("exposed-tokens/<int:pk>/resolve/", ResolveExposure.as_view(), name="resolve-exposure"),
    path("secrets/", views.SecretBindingsPage.as_view(), name="bindings"),
    path("secrets/bind/", views.CreateSecretBinding.as_view(), name="bind"),
    path("secrets/<int:pk>/revoke/", views.RevokeSecretBinding.as_view(), name="revoke"),
]
