"""App configuration for OIDC authentication of CI jobs."""

from django.apps import AppConfig


class CiIdentityConfig(AppConfig):
    name = "integrations.ci_identity"
    label = "ci_identity"
    verbose_name = "CI identity"
