"""App configuration for manual fixes."""

from django.apps import AppConfig


class ManualFixesConfig(AppConfig):
    name = "deployments.manual_fixes"
    label = "manual_fixes"
    verbose_name = "Manual fixes"
