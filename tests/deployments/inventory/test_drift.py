"""What the inventory and the dashboard say about the drift that the watcher reports."""

from datetime import timedelta

from django.utils import timezone

from deployments.actions.accept_finding import accept_finding
from tests import factories
from tests.deployments.findings.test_findings import SimulatedWatcher, drifted_spec, image
from tests.deployments.inventory.reports import LOG4SHELL, trivy, upload
from tests.portal.pages.test_dashboard import get_grid
from tests.support.api_clients import create_api_client


def get_totals():
    totals = get_grid(factories.admin())["totals"]
    return totals["critical_vulnerabilities"], totals["unscanned_environments"]


def test_registered_version_set_with_kubectl_is_a_match(deployed):
    hotfix = deployed.version()
    upload(hotfix, trivy(LOG4SHELL))

    SimulatedWatcher(deployed).see(image(hotfix.digest), specified=drifted_spec(hotfix.digest))

    client = create_api_client(factories.admin())
    [row] = client.get("/api/v1/inventory/", {"vulnerability": LOG4SHELL}).json()["results"]
    assert (row["digest"], row["change_request"]) == (hotfix.digest, None)
    assert get_totals() == (1, 1)


def test_accepted_drift_is_unknown_until_it_is_reverted(deployed, before):
    watcher, spec = SimulatedWatcher(deployed), drifted_spec()
    upload(before, trivy("CVE-2020-1", severity="LOW"))
    assert get_totals() == (0, 0)

    [finding] = watcher.see(image(spec.digest), specified=spec)
    until = timezone.now() + timedelta(days=1)
    accept_finding(finding, reason="A hotfix.", until=until, by=factories.person("priya"))
    assert get_totals() == (0, 1)

    watcher.see(image(before.digest))
    assert get_totals() == (0, 0)
