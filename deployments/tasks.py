"""Celery tasks for deployments. They only dispatch; the logic is in the functions they call."""

from functools import partial
from typing import Any

from celery import shared_task
from django.db.models import Q

from audit.recording.origin import RequestOrigin, use_request_origin
from catalog.models import Environment, Project
from catalog.workers.enqueue import RECHECK_PROJECT_TASK, enqueue_task
from catalog.workers.external_calls import run_external_call
from deployments.actions.apply_deferred_protection import apply_deferred_protection
from deployments.actions.check_overdue import check_overdue
from deployments.actions.check_shared_destinations import check_shared_destinations
from deployments.actions.recheck_gates import recheck_gates
from deployments.actions.report_snapshot import refresh_reported_state
from deployments.actions.sync_vulnerability_findings import sync_vulnerability_findings
from deployments.actions.time_out_deployment import time_out_deployment
from deployments.executors.work import get_lease_expiry
from deployments.findings.kinds.shared_destination import KIND as SHARED_DESTINATION
from deployments.inventory.table import SYNC_FINDINGS_TASK
from deployments.lifecycle.dispatch_queue import DISPATCH_TASK, find_due_dispatches
from deployments.lifecycle.queue import (
    AUTO_ROLLBACK_TASK,
    enqueue_auto_rollback,
    enqueue_deployment,
    find_due_dry_runs,
    find_environments_with_version,
    find_unclaimed_requests,
)
from deployments.models import Deployment, EnvironmentSummary, TargetTest
from deployments.observation.polling import find_due_polls, find_outdated_reports
from deployments.protection.files import scan_project
from deployments.protection.repositories import identify_older_targets
from deployments.runner.auto_rollback import submit_auto_rollback
from deployments.runner.deploy import run_deployment as carry_out_change_request
from deployments.runner.dispatch import run_dispatch
from deployments.runner.dry_run import dry_run as dry_run_of_change_request
from deployments.runner.endpoints import (
    get_deployment_endpoint,
    get_target_endpoint,
    get_trigger_endpoint,
    may_run_hooks,
)
from deployments.runner.model_checks import CHECK_MODELS_TASK, enqueue_model_checks, run_check_batch
from deployments.runner.model_metrics import enqueue_metric_refreshes, refresh_due_metrics
from deployments.runner.model_plots import enqueue_plot_imports, import_due_plots
from deployments.runner.polling import poll_target
from deployments.targets.connection_test import CONNECTION_TEST_TASK, run_pending_test
from models_registry.models import Finding
from models_registry.sync.queue import IMPORT_PLOTS_TASK, POLL_TARGET_TASK, REFRESH_METRICS_TASK
from releases.changes.queue import (
    CHECK_OVERDUE_TASK,
    DEPLOY_TASK,
    DRY_RUN_TASK,
    RECHECK_VERSION_TASK,
    enqueue_dry_run,
    enqueue_overdue_check,
)
from releases.models import Condition, Validation
from releases.state_history.catch_up import catch_up_all


@shared_task(name=DEPLOY_TASK, bind=True, acks_late=True)
def deploy(self: Any, number: int) -> None:
    """Start or continue a change request's deployment. Duplicate and late messages are harmless."""
    turn = partial(carry_out_change_request, worker=self.request.hostname or "worker")
    endpoint = get_deployment_endpoint(number)
    run_external_call(endpoint, turn, number, is_long=may_run_hooks(endpoint, number))


@shared_task(name=DISPATCH_TASK, soft_time_limit=90)
def dispatch(number: int) -> None:
    """Get a pipeline run for a queued change request."""
    run_external_call(get_trigger_endpoint(number), run_dispatch, number)


@shared_task(name=DRY_RUN_TASK, soft_time_limit=90)
def dry_run(number: int) -> None:
    """Run a change request's dry run if it is due."""
    endpoint = get_target_endpoint(Q(environment__change_requests=number))
    run_external_call(endpoint, dry_run_of_change_request, number)


@shared_task(name=CONNECTION_TEST_TASK, soft_time_limit=90)
def run_connection_test_task(target_id: int) -> None:
    # A test also probes the hosts of the target's checks, so it must not count against the target's limit.
    run_external_call(f"test:{get_target_endpoint(Q(pk=target_id))}", run_pending_test, target_id)


@shared_task(name=POLL_TARGET_TASK, soft_time_limit=90)
def poll(target_id: int) -> None:
    """Read the live state of a target that cannot be watched."""
    run_external_call(f"poll:{get_target_endpoint(Q(pk=target_id))}", poll_target, target_id)


@shared_task(name=AUTO_ROLLBACK_TASK, soft_time_limit=60)
def auto_rollback(deployment_id: int) -> None:
    """Submit the automatic rollback request for a deployment that failed verification."""
    with use_request_origin(RequestOrigin("worker")):
        submit_auto_rollback(deployment_id)


@shared_task(name=RECHECK_VERSION_TASK, soft_time_limit=60)
def recheck_version_gates(artifact_version_id: int) -> None:
    """Re-evaluate the gates in every environment to which the version has been deployed."""
    with use_request_origin(RequestOrigin("worker")):
        for environment_id in find_environments_with_version(artifact_version_id):
            recheck_gates(environment_id)


@shared_task(name=CHECK_MODELS_TASK)
def check_deployed_models(registry_id: int) -> None:
    """Check the files of a registry's deployed model versions."""
    run_external_call("model checks", run_check_batch, registry_id)


@shared_task(name="deployments.sweep_model_checks", soft_time_limit=60)
def sweep_model_checks() -> None:
    """Enqueue the checks of deployed model versions that are due."""
    enqueue_model_checks()


@shared_task(name=REFRESH_METRICS_TASK)
def refresh_model_metrics(registry_id: int) -> None:
    """Read the metrics of a registry's marked model versions again."""
    run_external_call("model metrics", refresh_due_metrics, registry_id)


@shared_task(name="deployments.sweep_model_metrics", soft_time_limit=60)
def sweep_model_metrics() -> None:
    """Enqueue the model versions whose metrics or plots are due to be read again."""
    enqueue_metric_refreshes()
    enqueue_plot_imports()


@shared_task(name=IMPORT_PLOTS_TASK)
def import_model_plots(registry_id: int) -> None:
    """Import the plots of a registry's marked model versions."""
    run_external_call("model plots", import_due_plots, registry_id, is_long=True)


@shared_task(name=RECHECK_PROJECT_TASK, soft_time_limit=300)
def recheck_project(project_id: int) -> None:
    """Recheck a project's environments after their protection or a model's tier or lifecycle changed."""
    environments = Environment.objects.in_use().filter(project=project_id)
    with use_request_origin(RequestOrigin("worker")):
        for environment_id in environments.values_list("pk", flat=True):
            recheck_gates(environment_id)
    check_destinations(project_id)


@shared_task(name=SYNC_FINDINGS_TASK, soft_time_limit=300)
def sync_vulnerabilities(project_id: int) -> None:
    """Update one project's findings about vulnerable packages."""
    with use_request_origin(RequestOrigin("worker")):
        sync_vulnerability_findings(project_id)


@shared_task(name="deployments.sweep_vulnerability_findings", soft_time_limit=60)
def sweep_vulnerabilities() -> None:
    """Enqueue the projects whose findings are still outdated, because a message was lost."""
    outdated = EnvironmentSummary.objects.filter(has_outdated_findings=True)
    for project_id in outdated.values_list("project", flat=True).distinct():
        enqueue_task(SYNC_FINDINGS_TASK, project_id, expires=300)


@shared_task(name=CHECK_OVERDUE_TASK, soft_time_limit=120)
def check_overdue_in_project(project_id: int) -> None:
    """Update one project's findings about validations and conditions."""
    with use_request_origin(RequestOrigin("worker")):
        check_overdue(project_id)


@shared_task(name="deployments.check_all_overdue", soft_time_limit=60)
def check_all_overdue() -> None:
    """Enqueue the check for each project that has validations or conditions."""
    validated = Validation.objects.order_by().values_list("inventory_model__project", flat=True)
    with_conditions = Condition.objects.order_by().values_list("project", flat=True)
    for project_id in validated.union(with_conditions).order_by():
        enqueue_overdue_check(project_id)


@shared_task(name="deployments.check_destinations", soft_time_limit=300)
def check_destinations(project_id: int) -> None:
    """Update one project's findings about shared destinations."""
    identify_older_targets(project_id)
    scan_project(project_id)
    with use_request_origin(RequestOrigin("worker")):
        check_shared_destinations(project_id)


@shared_task(name="deployments.check_all_destinations", soft_time_limit=60)
def check_all_destinations() -> None:
    """Enqueue the check for each project that has a protected environment or such a finding."""
    protected = Environment.objects.protected().order_by().values_list("project", flat=True)
    findings = Finding.objects.unsettled().filter(kind=SHARED_DESTINATION.name)
    with_findings = findings.order_by().values_list("project", flat=True)
    for project_id in protected.union(with_findings).order_by():
        enqueue_task(check_destinations.name, project_id)


@shared_task(name="deployments.judge_everything", soft_time_limit=1500)
def recheck_all_gates() -> None:
    """Re-evaluate the gates in all environments, to catch expired waivers and lost messages."""
    with use_request_origin(RequestOrigin("worker")):
        for environment_id in Environment.objects.in_use().values_list("pk", flat=True):
            recheck_gates(environment_id)


@shared_task(name="deployments.sweep", soft_time_limit=60)
def sweep() -> None:
    """Recover stalled work: lost messages, expired leases, due retries and overdue results."""
    with use_request_origin(RequestOrigin("worker")):
        # A live worker renews its lease within this time.
        Deployment.objects.with_skewed_lease().update(
            lease_until=get_lease_expiry(), try_again_at=None
        )
        for number in find_unclaimed_requests():
            enqueue_deployment(number)
        for number in find_due_dispatches():
            enqueue_task(DISPATCH_TASK, number, expires=60)
        for number in find_due_dry_runs():
            enqueue_dry_run(number)
        for deployment_id in Deployment.objects.filter(is_to_take_back=True).values_list(
            "pk", flat=True
        ):
            enqueue_auto_rollback(deployment_id)
        for target_id in TargetTest.objects.stale().values_list("pk", flat=True):
            enqueue_task(CONNECTION_TEST_TASK, target_id)
        for deployment_id in Deployment.objects.overdue().values_list("pk", flat=True):
            time_out_deployment(deployment_id)
        apply_deferred_protection(Project.objects.all())
        _refresh_observations()
        catch_up_all()


def _refresh_observations() -> None:
    for target_id in find_due_polls():
        enqueue_task(POLL_TARGET_TASK, target_id, expires=60)
    for environment_id in find_outdated_reports():
        refresh_reported_state(environment_id)
