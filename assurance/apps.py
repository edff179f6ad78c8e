"""Compliance controls, evidence packs, exports, access reviews and audit log pages."""

from django.apps import AppConfig


class AssuranceConfig(AppConfig):
    name = "assurance"
    verbose_name = "Assurance"

    def ready(self) -> None:
        import assurance.registrations  # noqa: F401, PLC0415 -- needs the models
