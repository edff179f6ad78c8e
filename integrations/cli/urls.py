"""Routes for downloading the CLI."""

from django.urls import URLPattern, URLResolver, path

from integrations.cli import views

app_name = "cli"

urlpatterns: list[URLPattern | URLResolver] = [
    path("gatehouse", views.program, name="program"),
    path("gatehouse.sha256", views.checksum, name="checksum"),
]
