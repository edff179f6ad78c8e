"""The Celery application and its periodic task schedule.

The database is the source of truth for pending work (docs/adr/0006). If the broker loses a message,
the next sweep finds the pending row. Tasks are idempotent or resumable under a lease.
"""

import gc
import os
from typing import Any

from celery import Celery
from celery.schedules import crontab
from celery.signals import task_prerun, worker_init
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.db import close_old_connections
from django.utils.module_loading import import_string

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "devkit.settings")

app = Celery("gatehouse")
app.conf.update(
    # By default Celery closes the database connection after each task, and reconnecting takes
    # longer than most tasks. The CELERY_ prefix is part of this setting's name.
    CELERY_DB_REUSE_MAX=1000,
    broker_transport="portal.runtime.broker:Transport",
    # Must exceed the longest task, or the broker redelivers a running task to another worker.
    broker_transport_options={
        "visibility_timeout": 3600,
        "socket_timeout": 30,
        "socket_connect_timeout": 5,
    },
    broker_connection_retry_on_startup=True,
    result_expires=3600,
    task_ignore_result=True,
    task_acks_late=True,
    task_reject_on_worker_lost=True,
    task_time_limit=1800,
    task_soft_time_limit=1740,
    worker_prefetch_multiplier=1,
    worker_hijack_root_logger=False,
    worker_soft_shutdown_timeout=5,
    worker_enable_soft_shutdown_on_idle=True,
    task_routes={
        "deployments.carry_out": {"queue": "carry_out"},
        "deployments.dispatch": {"queue": "carry_out"},
    },
    task_default_queue="default",
    task_publish_retry_policy={"max_retries": 1, "interval_start": 0.1},
    beat_scheduler="portal.runtime.beat:ClockSafeScheduler",
    beat_schedule={
        "advance stalled, scheduled and expired change requests": {
            "task": "releases.sweep",
            "schedule": 10.0,
        },
        "resume pending and abandoned deployments": {
            "task": "deployments.sweep",
            "schedule": 5.0,
        },
        "update allowlists and probe admission": {"task": "admission.sweep", "schedule": 5.0},
        "advance release trains": {"task": "trains.sweep", "schedule": 5.0},
        "find overdue validations and conditions": {
            "task": "deployments.check_all_overdue",
            "schedule": 60.0,
        },
        "reassign the reviews of unavailable reviewers": {
            "task": "releases.reassign_reviews",
            "schedule": 60.0,
        },
        "recheck the gates of deployed releases": {
            "task": "deployments.judge_everything",
            "schedule": crontab(minute="20"),
        },
        "check for shared deployment destinations": {
            "task": "deployments.check_all_destinations",
            "schedule": crontab(minute="25"),
        },
        "read later model evaluations": {
            "task": "deployments.sweep_model_metrics",
            "schedule": 10.0,
        },
        "check the files of deployed models": {
            "task": "deployments.sweep_model_checks",
            "schedule": 60.0,
        },
        "sync model registries and retry pending MLflow calls": {
            "task": "models_registry.sweep",
            "schedule": 10.0,
        },
        "update the status tags in MLflow": {
            "task": "releases.sweep_status_tags",
            "schedule": 10.0,
        },
        "process pending and expired retraining requests": {
            "task": "models_registry.sweep_retraining",
            "schedule": 10.0,
        },
        "resume pending evidence packs": {
            "task": "audit.sweep_packs",
            "schedule": 15.0,
        },
        "resume pending control evaluations": {
            "task": "audit.sweep_control_counts",
            "schedule": 60.0,
        },
        "check monitoring rules": {"task": "monitoring.sweep", "schedule": 15.0},
        "process unhandled and stale alerts": {
            "task": "signals.sweep",
            "schedule": 30.0,
        },
        "add older reports to the inventory": {"task": "releases.index_reports", "schedule": 15.0},
        "sync advisory feeds and match new reports": {"task": "advisories.sweep", "schedule": 5.0},
        "update the audit log search index": {"task": "audit.index_words", "schedule": 5.0},
        "record the audit log heartbeat": {
            "task": "audit.heartbeat",
            "schedule": crontab(minute="0"),
        },
        "monitor the audit log for delays and gaps": {"task": "audit.watch", "schedule": 60.0},
        "verify the audit log": {
            "task": "audit.verify",
            "schedule": crontab(hour="2", minute="30"),
        },
        "publish checkpoints to external stores": {
            "task": "audit.hand_out_checkpoint",
            "schedule": crontab(minute="10"),
        },
        "email the checkpoint": {
            "task": "audit.mail_checkpoint",
            "schedule": crontab(hour="6", minute="0"),
        },
        "resume pending erasures and repeat those undone by a restore": {
            "task": "catalog.sweep_erasures",
            "schedule": 30.0,
        },
        "create missing erasure receipts": {"task": "audit.sweep_receipts", "schedule": 15.0},
        "delete data past its retention period": {
            "task": "audit.prune",
            "schedule": crontab(hour="3", minute="45"),
        },
        "update outdated vulnerability findings": {
            "task": "deployments.sweep_vulnerability_findings",
            "schedule": 300.0,
        },
        "derive stale stored answers": {"task": "catalog.sweep_derived_tables", "schedule": 30.0},
        "compare the stored answers with their sources": {
            "task": "catalog.compare_derived_tables",
            "schedule": crontab(hour="4", minute="15"),
        },
        "expire memberships": {"task": "catalog.expire_memberships", "schedule": 60.0},
        "stop work submitted during token revocation": {
            "task": "catalog.stop_latecomers",
            "schedule": 30.0,
        },
        "record the scheduler heartbeat": {"task": "portal.heartbeat", "schedule": 15.0},
        "delete unused pasted secrets": {"task": "secrets.delete_unused", "schedule": 3600.0},
        "report expiring credentials": {"task": "secrets.report_expiring", "schedule": 600.0},
        "report exposed secrets": {"task": "secrets.report_exposed", "schedule": 300.0},
        "delete expired idempotency keys": {
            "task": "portal.forget_idempotency_keys",
            "schedule": 600.0,
        },
    },
)
app.config_from_object("django.conf:settings", namespace="CELERY")
app.autodiscover_tasks()


@worker_init.connect
def check_broker(**_: Any) -> None:
    """Exit if the broker is unsupported. Celery would only log another exception."""
    from portal.runtime.broker import require_unsharded_broker  # noqa: PLC0415 -- slow to import

    try:
        require_unsharded_broker()
    except ImproperlyConfigured as error:
        raise SystemExit(str(error)) from error


@worker_init.connect
def load_before_forking(**_: Any) -> None:
    """Import the cluster client before forking, so that no worker process loads it on first use."""
    import_string(settings.CLUSTER_CLIENT)
    gc.collect()
    gc.freeze()


@worker_init.connect
def check_storage_and_keys(**_: Any) -> None:
    """Take no tasks while this worker disagrees with the running replicas."""
    from portal.replicas.startup import wait_until_admitted  # noqa: PLC0415 -- needs Django's apps

    wait_until_admitted("worker")


@task_prerun.connect
def refresh_connections(**_: Any) -> None:
    """Replace broken database connections before each task, as Django does before each request."""
    close_old_connections()
