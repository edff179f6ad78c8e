"""App configuration for the project package."""

import gc

from django.apps import AppConfig


class PortalConfig(AppConfig):
    name = "portal"
    verbose_name = "Portal"

    def ready(self) -> None:
        """Exclude loaded objects from garbage collection, which would slow down every command's exit."""
        gc.freeze()
