"""App configuration for release trains."""

from django.apps import AppConfig


class TrainsConfig(AppConfig):
    name = "deployments.trains"
    label = "trains"
    verbose_name = "Release trains"

    def ready(self) -> None:
        """Add trains to the clearance check and the calendar, which are in a lower layer."""
        from deployments.trains.blocker import TRAIN_BLOCKER  # noqa: PLC0415 -- needs the models
        from deployments.trains.calendar import find_train_events  # noqa: PLC0415 -- needs the models
        from releases.blockers import register_blocker_source  # noqa: PLC0415 -- needs the models
        from releases.calendar.events import register_event_source  # noqa: PLC0415 -- needs the models

        register_blocker_source(TRAIN_BLOCKER)
        register_event_source(find_train_events)
