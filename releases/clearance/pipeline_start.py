"""What a queued request says while it has no pipeline run. ``deployments.actions.dispatch`` gets one."""

from typing import Final

from django.db import models

from releases.clearance.queue_order import RUN_WAITING_WINDOW
from releases.reasons import Notice
from releases.reasons.reason import Reason


class DispatchState(models.TextChoices):
    STARTING = "starting", "Starting the pipeline"
    STARTED = "started", "Pipeline started"
    FAILED = "failed", "The pipeline has not deployed this request"
    MANUAL = "manual", "Waiting for a pipeline run"


NO_RUN_WAITS_SQL: Final = f"""cr.state = 'queued' AND NOT coalesce(
    cr.run_waiting_at > statement_timestamp() - interval '{RUN_WAITING_WINDOW.seconds} seconds', false
)"""


def explain_dispatch(state: str, detail: str, url: str) -> Reason:
    if state == DispatchState.MANUAL:
        reason = Notice.PIPELINE_RUN_NEEDED(build_url=url)
    elif state == DispatchState.FAILED:
        reason = Notice.PIPELINE_START_FAILED("{problem}", problem=detail, build_url=url)
    else:
        reason = Notice.PIPELINE_STARTING(
            "{status}", status=detail or Notice.PIPELINE_STARTING.meaning, build_url=url
        )
    return reason.with_link(url, "Open the pipeline") if url else reason
