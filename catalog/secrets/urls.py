"""Pages of the secret store."""

from django.urls import URLPattern, URLResolver, path

from catalog.secrets import views

app_name = "secrets"

urlpatterns: list[URLPattern | URLResolver] = [
    path("secrets/", views.SecretBindingsPage.as_view(), name="bindings"),
    path("secrets/bind/", views.CreateSecretBinding.as_view(), name="bind"),
    path("secrets/<int:pk>/revoke/", views.RevokeSecretBinding.as_view(), name="revoke"),
]
