"""Routes for downloading the CLI."""

from django.urls import URLPattern, URLResolver, path

from integrations.cli import views

app_name = "cli"

urlpatterns: list[URLPattern | URLResolver] = [
    path("gatehouse", views.download_cli, name="program"),
    path("gatehouse.sha256", views.download_checksum, name="checksum"),
]
