"""Deploys approved changes and monitors the live state of environments."""

from django.apps import AppConfig


class DeploymentsConfig(AppConfig):
    name = "deployments"
    verbose_name = "Deployments"

    def ready(self) -> None:
        """Register the hooks."""
        import deployments.registrations  # noqa: F401, PLC0415 -- needs the models
        from deployments.lifecycle import stop_blocker  # noqa: PLC0415 -- needs the models
        from releases.blockers import register_blocker_source  # noqa: PLC0415 -- needs the models

        register_blocker_source(stop_blocker.STOPPED_DEPLOYMENT_BLOCKER)
