"""The catalog app: projects, environments, artifacts, users and roles."""

from django.apps import AppConfig


class CatalogConfig(AppConfig):
    name = "catalog"
    verbose_name = "Catalog"
