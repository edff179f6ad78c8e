"""Background builds of evidence packs."""

import time
from typing import Any, Final

from celery import shared_task

from assurance.packs.build import build_evidence_pack as build_pack
from assurance.packs.models import Pack, PackState
from assurance.packs.queue import BUILD_PACK_TASK, enqueue_pack_build
from audit.recording.origin import RequestOrigin, use_request_origin

_MAX_ATTEMPTS: Final = 8
_RETRY_DELAY_SECONDS: Final = 0.75
"""Seconds between checks for a signed checkpoint. After the last attempt, the sweep takes over."""


@shared_task(name=BUILD_PACK_TASK, bind=True, acks_late=True)
def build(self: Any, pack_id: int) -> None:
    """Build a pack. Idempotent."""
    with use_request_origin(RequestOrigin("worker", request_id=self.request.id or "")):
        for _ in range(_MAX_ATTEMPTS):
            pack = build_pack(pack_id, worker=self.request.hostname or "worker")
            if pack is None or pack.state != PackState.WAITING:
                return
            time.sleep(_RETRY_DELAY_SECONDS)


@shared_task(name="audit.sweep_packs", soft_time_limit=60)
def sweep() -> None:
    """Re-enqueue packs that no worker is building."""
    for pack_id in Pack.objects.claimable().values_list("pk", flat=True)[:20]:
        enqueue_pack_build(pack_id)
