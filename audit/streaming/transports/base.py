"""The interface for streaming transports."""

from typing import Protocol

from audit.streaming.models import Destination
from audit.streaming.records import StreamingBatch


class Transport(Protocol):
    """Sends records to a destination and waits for an acknowledgment.

    Attributes:
        max_records: The maximum number of records per batch.
        max_bytes: The maximum size of a batch's entries. A single entry may exceed it.
    """

    max_records: int
    max_bytes: int

    def send(self, destination: Destination, batch: StreamingBatch) -> None:
        """Send a batch. A normal return means that it was acknowledged.

        Raises:
            TransientDeliveryError: Delivery failed or is unconfirmed. Retry the same batch later.
            RecordsRejected: The destination rejected the batch's contents.
        """
