"""Git providers, which supply the commits between the deployed and the requested version."""

from django.apps import AppConfig


class GitProvidersConfig(AppConfig):
    name = "integrations.git_providers"
    label = "forges"
    verbose_name = "Git providers"

    def ready(self) -> None:
        """Register the hooks."""
        import integrations.git_providers.registrations  # noqa: F401, PLC0415 -- needs the models
