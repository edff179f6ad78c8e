"""Who is told of what, and by which way."""

from django.apps import AppConfig


class NotificationsConfig(AppConfig):
    name = "integrations.notifications"
    label = "notifications"
    verbose_name = "Notifications"

    def ready(self) -> None:
        """Pause subscriptions in the transaction that removes a member."""
        from catalog.grants import access_removed  # noqa: PLC0415 -- needs the app registry
        from integrations.notifications import pausing  # noqa: PLC0415 -- needs the app registry

        access_removed.connect(pausing.pause_after_access_removed)
