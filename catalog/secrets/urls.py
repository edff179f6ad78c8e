"""Pages of the secret store."""

from django.urls import URLPattern, URLResolver, path

from catalog.secrets import views

app_name = "secrets"

urlpatterns: list[URLPattern | URLResolver] = [
    path("secrets/", views.BindingsPage.as_view(), name="bindings"),
    path("secrets/bind/", views.CreateBinding.as_view(), name="bind"),
    path("secrets/<int:pk>/revoke/", views.RevokeBinding.as_view(), name="revoke"),
]
