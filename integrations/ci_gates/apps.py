"""CI gates, which make deployment jobs wait until a change request is cleared."""

from django.apps import AppConfig


class DeploymentGatesConfig(AppConfig):
    name = "integrations.ci_gates"
    label = "deployment_gates"
    verbose_name = "CI gates"
