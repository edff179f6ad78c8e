"""An advisory about Log4Shell, and the work that follows a synchronization or a deployment."""

from deployments.inventory.table import INVENTORY, SYNC_FINDINGS_TASK
from deployments.models import EnvironmentSummary
from deployments.tasks import sync_vulnerabilities
from models_registry.models import Finding
from tests.deployments.advisories.mirror import record, run_pending
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, LOG4SHELL_GHSA, deploy
from tests.support.broker import capture_tasks, get_keys

FIXED_LOG4J = LOG4J.replace("2.14.1", "2.17.1")
ADVISORY_URL = f"https://osv.dev/vulnerability/{LOG4SHELL_GHSA}"


def advisory(identifier=LOG4SHELL_GHSA, **fields):
    defaults = {"fixed": "2.15.0", "severity": "CRITICAL", "aliases": [LOG4SHELL]}
    return record(identifier, "Maven", "org.apache.logging.log4j:log4j-core", **defaults | fields)


def run_workers():
    """Run what the inventory refresh enqueues, and return the vulnerability findings."""
    run_pending()
    assert INVENTORY.find_differences() == []
    with capture_tasks() as tasks:
        INVENTORY.refresh(INVENTORY.get_stale_keys())
    for project_id in get_keys(tasks, SYNC_FINDINGS_TASK):
        sync_vulnerabilities(project_id)
    INVENTORY.refresh(INVENTORY.get_stale_keys())
    assert not EnvironmentSummary.objects.filter(has_outdated_findings=True).exists()
    return list(Finding.objects.filter(kind="vulnerability").order_by("pk"))


def publish(mirror, *records):
    mirror.publish(*records)
    mirror.sync()
    return run_workers()


def ship(world, *documents, **options):
    return deploy(world, *documents, environment=world.production, **options)
