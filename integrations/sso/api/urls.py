"""API routes for single sign-on, under /api/v1/."""

from django.urls import URLPattern, URLResolver, path

from integrations.sso.api import views

urlpatterns: list[URLPattern | URLResolver] = [
    path("identity-providers/", views.ProviderViewSet.as_route("list", "create")),
    path("identity-providers/<slug:slug>/", views.ProviderViewSet.as_route("read", "update")),
    path("identity-providers/<slug:slug>/links/", views.LinkViewSet.as_route("list", "create")),
    path("identity-providers/<slug:slug>/links/<int:pk>/", views.LinkViewSet.as_route("remove")),
    path("password-sign-in/", views.PasswordSignInViewSet.as_route("read", "set")),
]
