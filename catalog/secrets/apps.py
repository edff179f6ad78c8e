"""App configuration of the secret store."""

from django.apps import AppConfig


class SecretsConfig(AppConfig):
    name = "catalog.secrets"
    label = "secrets"
    verbose_name = "Secrets"
