"""Celery tasks that re-evaluate change requests and open automatic promotions."""

from collections.abc import Callable
from datetime import timedelta

import structlog
from celery import shared_task
from celery.exceptions import SoftTimeLimitExceeded
from django.db import InterfaceError, OperationalError
from django.db.models import Case, Q, When
from django.utils import timezone

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.models import ArtifactVersion, Environment, get_system_user
from catalog.workers.enqueue import enqueue_task
from catalog.workers.external_calls import run_external_call
from models_registry.inventory.tiers import MODEL_KINDS
from models_registry.models import Registry
from models_registry.sync.queue import MESSAGE_TTL_SECONDS
from releases.actions.auto_promote import auto_promote
from releases.actions.classify_reports import classify_reports
from releases.actions.model_subscriptions import request_next_version
from releases.actions.prepare_cards import prepare_model_cards
from releases.actions.reassign_review import reassign_review, select_unattended_reviews
from releases.actions.reevaluate import reevaluate as reevaluate_change_request
from releases.actions.renew_automatic_request import renew_automatic_request
from releases.changes.auto_promotion import AUTO_PROMOTE_TASK
from releases.evaluation.result import MAX_EVALUATION_INTERVAL
from releases.evidence.index_backfill import backfill_index
from releases.model_review import status_tags
from releases.models import AutoPromotion, ChangeRequest, Evidence, ModelCard, ModelSubscription
from releases.models.evidence import UNCLASSIFIED
from releases.states import APPROVED_STATES, OPEN_STATES
from releases.workflow.apply_evaluation import PREPARE_CARD_TASK, RENEW_REQUEST_TASK

log = structlog.get_logger(__name__)

SWEEP_BATCH_SIZE = 200
"""The number of requests per sweep. The next sweep follows within seconds."""
CLASSIFY_BATCH_SIZE = 5000
SWEEP_CLAIM_DURATION = timedelta(minutes=1)
"""How long other sweeps skip a claimed request. Its evaluation then sets the next due time."""


@shared_task(name="releases.reevaluate", soft_time_limit=60)
def reevaluate(number: int) -> None:
    """Evaluate one change request again."""
    with use_request_origin(RequestOrigin("worker")):
        reevaluate_change_request(number, by=get_system_user())


@shared_task(name="releases.reevaluate_environment", soft_time_limit=300)
def reevaluate_environment(environment_id: int) -> None:
    """Evaluate an environment's open change requests after its policy, target or approvers changed."""
    numbers = (
        ChangeRequest.objects.before_deployment()
        .filter(environment_id=environment_id)
        .values_list("number", flat=True)
    )
    for number in numbers:
        reevaluate(number)


@shared_task(name="releases.reevaluate_project", soft_time_limit=300)
def reevaluate_project(project_id: int) -> None:
    """Evaluate a project's open change requests after its members or its models' records changed."""
    requests = ChangeRequest.objects.filter(project=project_id, state__in=OPEN_STATES)
    cards = ModelCard.objects.filter(artifact_version__releases__change_requests__in=requests)
    for version_id in set(cards.values_list("artifact_version", flat=True)):
        prepare_card(version_id)
    for environment_id in Environment.objects.filter(project_id=project_id).values_list(
        "pk", flat=True
    ):
        reevaluate_environment(environment_id)


@shared_task(name=AUTO_PROMOTE_TASK, soft_time_limit=60)
def run_auto_promotion(promotion_id: int) -> None:
    """Open an automatic promotion. Duplicate and late messages are harmless."""
    with use_request_origin(RequestOrigin("worker")):
        auto_promote(promotion_id)


@shared_task(name=PREPARE_CARD_TASK, soft_time_limit=60)
def prepare_card(version_id: int) -> None:
    """Update a card that blocks a request. Each evaluation asks again, so a message may be lost."""
    with use_request_origin(RequestOrigin("worker")):
        prepare_model_cards([version_id])


@shared_task(name=RENEW_REQUEST_TASK, soft_time_limit=60)
def renew_request(number: int) -> None:
    """Submit an outdated automatic request again. Each evaluation asks again, so a message may be lost."""
    with use_request_origin(RequestOrigin("worker")):
        renew_automatic_request(number)


@shared_task(name="releases.sweep", soft_time_limit=120)
def sweep() -> None:
    """Evaluate the requests that are due: marked, scheduled or expired.

    Approved requests go first, because they may start immediately. They stay due until evaluated,
    which keeps later requests from starting before them. Overlapping sweeps share the remaining
    requests. Automatic promotions whose message was lost are opened here too, as are the requests for new
    model versions.
    """
    now = timezone.now()
    # A due time beyond the maximum interval means that the system clock was set back.
    is_due = Q(check_again_at__lte=now) | Q(check_again_at__gt=now + MAX_EVALUATION_INTERVAL)
    due = ChangeRequest.objects.before_deployment().filter(is_due)
    is_approved = Q(state__in=APPROVED_STATES)
    approved_first = Case(When(is_approved, then=0), default=1)
    in_order = due.order_by(approved_first, "check_again_at", "number")
    for number in in_order.values_list("number", flat=True)[:SWEEP_BATCH_SIZE]:
        later = Case(
            When(is_approved, then="check_again_at"), default=timezone.now() + SWEEP_CLAIM_DURATION
        )
        if due.filter(number=number).update(check_again_at=later):
            _run_logging_errors(reevaluate, number, "not_evaluated", change_request=number)
    pending = AutoPromotion.objects.pending().order_by("pk").values_list("pk", flat=True)
    for pk in pending[:SWEEP_BATCH_SIZE]:
        _run_logging_errors(run_auto_promotion, pk, "not_promoted", auto_promotion=pk)
    with use_request_origin(RequestOrigin("worker")):
        for pk in ModelSubscription.objects.pending().values_list("pk", flat=True)[
            :SWEEP_BATCH_SIZE
        ]:
            _run_logging_errors(request_next_version, pk, "not_requested", model_subscription=pk)


@shared_task(name="releases.reassign_reviews", soft_time_limit=120)
def reassign_reviews() -> None:
    """Find another reviewer for the emergency changes and rollbacks whose reviewer is unavailable."""
    with use_request_origin(RequestOrigin("worker")):
        for number in select_unattended_reviews().values_list("change_request", flat=True):
            _run_logging_errors(reassign_review, number, "not_reassigned", change_request=number)


@shared_task(name="releases.index_reports", soft_time_limit=300)
def index_reports() -> None:
    """Classify and index the reports that an earlier version stored or indexed."""
    pending = Evidence.objects.filter(UNCLASSIFIED).order_by()
    of_models = Q(artifact_version__artifact__kind__in=MODEL_KINDS)
    versions = pending.filter(of_models).values("artifact_version")[:SWEEP_BATCH_SIZE]
    with use_request_origin(RequestOrigin("worker")):
        for version in ArtifactVersion.objects.filter(pk__in=versions).select_related("artifact"):
            classify_reports(version, by=get_system_user())
    others = pending.exclude(of_models).values("pk")[:CLASSIFY_BATCH_SIZE]
    Evidence.objects.filter(pk__in=others).update(is_monitoring=False)
    backfill_index()


@shared_task(name="releases.write_status_tags")
def write_status_tags(registry_id: int) -> None:
    """Update a registry's status tags. Leases make duplicate messages harmless."""
    run_external_call("status tags", status_tags.write_status_tags, registry_id)


@shared_task(name="releases.sweep_status_tags", soft_time_limit=60)
def sweep_status_tags() -> None:
    """Enqueue the registries whose status tags are outdated."""
    outdated = status_tags.find_outdated_models(Registry.objects.read())
    for registry_id in set(outdated.values_list("registry", flat=True)):
        enqueue_task(write_status_tags.name, registry_id, expires=MESSAGE_TTL_SECONDS)


def _run_logging_errors(task: Callable[[int], None], key: int, event: str, **fields: int) -> None:
    try:
        task(key)
    except InterfaceError, OperationalError, SoftTimeLimitExceeded:
        raise  # the other requests would fail the same way
    except Exception:  # one failing request must not stop the others; it becomes due again
        log.exception(event, **fields)
