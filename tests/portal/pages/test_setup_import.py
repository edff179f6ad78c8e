"""The wizard adopts the workloads that already run, and names several images in the pipeline."""

from datetime import timedelta

import pytest

from catalog.models import Project
from deployments.actions.create_cluster import create_cluster
from deployments.findings.kinds.unbound_workload import UnboundWorkloadFinding
from deployments.runner.dry_run import dry_run
from deployments.targets.connection_test import run_pending_test
from releases.actions.approve import approve
from tests import factories
from tests.deployments.conftest import api
from tests.deployments.delivery.scenario import observe
from tests.deployments.scenario import NAMESPACE, run
from tests.deployments.targets.watched import renew_readings, start
from tests.portal.pages.test_setup import get_next_step, page_text, set_up
from tests.support.api_clients import create_api_client

__all__ = ["api", "set_up"]


@pytest.fixture
def project(set_up, api):
    """The setup has reached the import of three Deployments."""
    for name in ("web", "worker", "redis"):
        start(api, name)
    project = Project.objects.get(slug="orders")
    create_cluster("sandbox", server=api.url, by=factories.admin())
    set_up("environments", names="production", namespace=NAMESPACE)
    run_pending_test(project.environments.get().target.pk)
    set_up("policy")
    page = set_up("people", members="tom", reviewer="priya")
    assert get_next_step(page) == "import"
    assert "production: runs redis:1.0, web:1.0, worker:1.0." in page_text(page)
    renew_readings()
    return project


def complete(request):
    dry_run(request.number)
    request.refresh_from_db()
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("tom"))
    assert run(request).state == "succeeded"


def test_import_binds_the_workloads_and_the_pipeline_builds_the_named_images(set_up, project):
    assert get_next_step(set_up("import")) == "pipeline"
    script = set_up("pipeline", use_token="on", image="web, worker").context["snippet"].text
    assert "register web.json --name web " in script and "register worker.json " in script
    assert "release --artifact web --artifact worker\n" in script
    assert "redis" not in script
    bindings = project.environments.get().target.bindings
    assert not bindings.exists()

    complete(project.change_requests.get())
    assert bindings.count() == 3
    page = set_up()
    assert get_next_step(page) == "pipeline" and not page.context["is_done"]
    assert set_up("pipeline", use_token="on").context["snippet"].text == script


def test_import_needs_the_permission_to_release(project, as_):
    factories.member("vera", project, "viewer")
    factories.member("oskar", project, "operator")
    for name, status in (("vera", 403), ("oskar", 409)):
        assert as_(name).post("/projects/orders/set-up/import/").status_code == status
    assert not project.change_requests.exists()


def test_imported_workloads_are_the_starting_state_in_the_change_report(
    set_up, project, api, monkeypatch
):
    def list_outside_changes():
        rows = create_api_client(factories.admin()).get("/api/v1/audit/change-report/").json()
        return [row for row in rows["results"] if row["change_request"] is None]

    monkeypatch.setattr(UnboundWorkloadFinding, "grace_period", timedelta())
    assert len(observe()) == len(list_outside_changes()) == 3
    renew_readings()
    set_up("import")
    complete(project.change_requests.get())
    start(api, "miner")
    observe()
    [change] = list_outside_changes()
    assert "miner" in str(change)


def test_new_service_binds_several_images(set_up):
    create_cluster("sandbox", server="http://127.0.0.1:1", by=factories.admin())
    set_up("environments")
    fields = {"use_token": "on", "image": "web, worker"}
    assert "one workload for each image" in page_text(set_up("pipeline", **fields))
    script = set_up("pipeline", **fields, workload="web/app, jobs/main").context["snippet"].text
    assert "register worker.json --name worker" in script
    for environment in Project.objects.get(slug="orders").environments.all():
        bound = environment.target.bindings.values_list("artifact__name", "workload")
        assert dict(bound) == {"web": "web", "worker": "jobs"}
