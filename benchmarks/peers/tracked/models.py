"""One model for each audit library."""

import pghistory
from auditlog.registry import auditlog
from simple_history.models import HistoricalRecords

from benchmarks.peers.flat.models import Fields


class Logged(Fields):
    """Tracked by django-auditlog, which uses signals to store a JSON diff."""


class Kept(Fields):
    """Tracked by django-simple-history, which uses signals to store a full copy."""

    history = HistoricalRecords()


@pghistory.track()
class Followed(Fields):
    """Tracked by django-pghistory, which uses a trigger to store a full copy and its context."""


auditlog.register(Logged)
