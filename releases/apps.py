"""Evidence, policies, releases, change requests and approvals."""

from django.apps import AppConfig


class ReleasesConfig(AppConfig):
    name = "releases"
    verbose_name = "Releases"

    def ready(self) -> None:
        """Register the lookup for custom evidence kinds."""
        from releases.custom_kinds import remembered  # noqa: PLC0415 -- models are there only now
        from releases.parsers.known import look_elsewhere  # noqa: PLC0415 -- the same

        look_elsewhere(remembered)
