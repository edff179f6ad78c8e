"""Admission enforcement on a real API server. Gatehouse has only the permissions of its Roles."""

import json
import os
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from django.utils import timezone

from audit.models import Event
from catalog.errors import InvalidState, NotPermitted
from deployments.actions.import_live_state import import_live_state
from deployments.actions.request_connection_test import request_connection_test
from deployments.actions.retire_environment import retire_environment
from deployments.admission.actions.review_break_glass import review_break_glass
from deployments.admission.actions.set_enforcement import set_enforcement
from deployments.admission.downloads import build_download, get_commands
from deployments.admission.models import BreakGlass, Enforcement
from deployments.admission.status import get_status
from deployments.admission.worker import check_enforcement
from deployments.live_state.rollback import roll_back
from deployments.runner.deploy import run_deployment
from deployments.targets.connection_test import run_pending_test
from models_registry.models import Finding
from releases.actions.add_quarantine import add_quarantine
from releases.actions.lock_environment import lock_environment
from releases.actions.unlock_environment import unlock_environment
from releases.clearance import check_clearance
from tests import factories
from tests.assurance.change_report.report import read_rows
from tests.deployments.executors.gitops.scenario import use_repository
from tests.deployments.scenario import DeploymentScenario
from tests.support.api_clients import create_api_client
from tests.support.fake_forge import FakeForge
from tests.support.git_repository import IMAGE
from tests.support.wait import wait_for

pytestmark = pytest.mark.slow

REPOSITORY = "registry.example.com/api"
TAGGED, IDLE, ROGUE = (
    f"{REPOSITORY}:1",
    f"registry.example.com/report@{factories.digest('r')}",
    "evil.example.com/x:1",
)


@dataclass
class AdmissionScenario:
    """An environment with a namespace of its own. A worker runs only inside these methods."""

    scenario: DeploymentScenario
    namespace: str
    cluster: object
    run_kubectl: object

    def kubectl(self, *arguments, **options):
        return self.run_kubectl("--namespace", self.namespace, *arguments, **options)

    def command(self, name, incident=""):
        """Run a command from the enforcement page."""
        self.run_kubectl(*get_commands(self.row)[name].replace("INCIDENT_ID", incident).split()[1:])

    @property
    def row(self):
        return Enforcement.objects.get()

    def set_target(self, executor, **more):
        return self.scenario.set_executor(
            executor, cluster=self.cluster, namespace=self.namespace, **more
        )

    def set_mode(self, mode):
        set_enforcement(self.scenario.staging, mode=mode, by=self.scenario.oskar)

    def check_until(self, state):
        def has_state():
            check_enforcement(self.row.pk)
            return get_status(self.row).state == state and (
                state not in {"enforced", "warning"} or self.row.is_confirmed
            )

        try:
            wait_for(has_state, every=0.2)
        except AssertionError:
            pytest.fail(f"Expected {state}, but got {get_status(self.row)}")

    def deploy(self, request, until=None):
        def advance():
            run_deployment(request.pk, worker="one")
            for row in Enforcement.objects.due():
                check_enforcement(row.pk)
            request.refresh_from_db()
            return until() if until else request.is_final

        wait_for(advance, seconds=90)
        return request.state

    def import_live_state(self):
        staging = self.scenario.staging
        request_connection_test(staging, by=factories.admin())
        run_pending_test(staging.target.pk)
        request = import_live_state(staging, reason="Baseline.", by=factories.admin())
        assert self.deploy(self.scenario.complete_dry_run(request.number)) == "deployed"

    def enforce(self):
        self.import_live_state()
        self.set_mode("enforce")
        self.check_until("enforced")

    def version(self):
        return self.scenario.version("api", uri=REPOSITORY)

    def admits(self, *arguments, **options):
        result = self.kubectl(*arguments, check=False, **options)
        assert not result.returncode or "is not approved" in result.stderr, result.stderr
        return not result.returncode

    def may_set(self, image):
        create = ("create", "deployment", "trial", "--dry-run=server")
        return self.admits(*create, f"--image={image}")

    def may_run(self, image):
        return self.admits("run", "trial", "--dry-run=server", f"--image={image}")

    def wait_for_rollout(self):
        self.kubectl("rollout", "status", "deployment/api", "--timeout=60s")

    def findings(self, kind):
        return Finding.objects.unsettled().filter(kind=kind)


def reference(version):
    return f"{REPOSITORY}@{version.digest}"


@pytest.fixture
def site(cached_scenario, real_cluster, namespace, kubectl, settings):
    """A Deployment that uses a tag and an idle CronJob, with the policy installed in warn mode."""
    settings.CARRY_OUT_STEADY_SECONDS = 0
    site = AdmissionScenario(cached_scenario, namespace, real_cluster, kubectl)
    site.kubectl("create", "deployment", "api", f"--image={TAGGED}")
    site.kubectl("create", "cronjob", "report", f"--image={IDLE}", "--schedule=0 0 29 2 *")
    site.kubectl("create", "serviceaccount", "gatehouse")
    path = Path(settings.KUBERNETES_CREDENTIALS_DIR) / "kubeconfig"
    config = yaml.safe_load(path.read_text())
    config["users"][0]["user"] = {
        "token": site.kubectl("create", "token", "gatehouse").stdout.strip()
    }
    path.write_text(yaml.safe_dump(config))
    site.set_target("pipeline")
    site.set_mode("warn")
    site.check_until("not_installed")
    site.kubectl("apply", "-f", "-", stdin=build_download(cached_scenario.staging).content.decode())
    account = f"--serviceaccount={namespace}:gatehouse"
    site.kubectl("create", "rolebinding", "admission", "--role=gatehouse-admission", account)
    site.kubectl("create", "rolebinding", "view", "--clusterrole=view", account)
    wait_for(lambda: check_enforcement(site.row.pk) or site.row.allowlist)
    site.command("enable")
    site.check_until("warning")
    site.wait_for_rollout()
    yield site
    site.command("remove")


def test_cluster_rejects_unapproved_images_and_replaces_approved_pods(site):
    assert {row["workload"] for row in site.row.uncovered} == {"Deployment api", "CronJob report"}
    warned = site.kubectl("run", "trial", "--dry-run=server", f"--image={ROGUE}")
    assert "Warning" in warned.stderr
    site.import_live_state()
    site.kubectl("create", "deployment", "late", "--replicas=0", "--image=mesh.example.com/proxy:2")
    site.set_mode("enforce")
    site.check_until("not_covered")
    assert site.may_run(ROGUE)
    site.set_target("pipeline", sidecars="mesh.example.com/proxy docker.io/library/busybox")
    site.check_until("enforced")

    assert not site.admits("set", "image", "deployment/api", f"api={ROGUE}")
    assert not site.admits("set", "image", "cronjob/report", f"report={REPOSITORY}:2")
    assert not site.admits("create", "job", "once", f"--image={ROGUE}")
    assert not site.may_run("mesh.example.com/proxy-evil:2")
    pod = site.kubectl("get", "pods", "-o", "name").stdout.split()[0]
    assert not site.admits("debug", pod, f"--image={ROGUE}", "--profile=general")
    assert site.may_run("mesh.example.com/proxy:3")
    assert site.may_run("busybox:1")
    assert not site.may_run("busybox/other:1")
    assert not site.may_run("busybox:5000/other")
    assert site.admits("create", "job", "now", "--from=cronjob/report", "--dry-run=server")
    site.kubectl("rollout", "restart", "deployment/api")
    site.wait_for_rollout()
    real_probe = site.kubectl("run", "gatehouse-probe", f"--image={TAGGED}", check=False)
    assert "reserved for dry runs" in real_probe.stderr

    site.kubectl("delete", "allowlist", "gatehouse")
    annotate = ("annotate", "deployment/api", "a=b", "--dry-run=server")
    wait_for(lambda: "no params found" in site.kubectl(*annotate, check=False).stderr)
    assert site.may_run(TAGGED)
    site.check_until("enforced")
    assert "deleted" in site.findings("allowlist_tampered").get().sentence
    patch = json.dumps({"spec": {"repositories": ["evil.example.com"]}})
    site.kubectl("patch", "allowlist", "gatehouse", "--type=merge", "-p", patch)
    site.check_until("enforced")
    wait_for(lambda: not site.may_run(ROGUE))
    assert Event.objects.filter(type="admission.allowlist_tampered").count() == 2
    assert not BreakGlass.objects.exists()

    retire_environment(site.scenario.staging, reason="Unused.", by=site.scenario.oskar)
    site.check_until("off")
    wait_for(lambda: site.may_set(ROGUE))
    assert not Enforcement.objects.managed().exists()


@pytest.mark.reasons("allowlist_unavailable")
def test_pipeline_is_admitted_from_clearance_until_it_fails(site):
    site.enforce()
    scenario, version = site.scenario, site.version()
    ci = create_api_client(factories.service_account(scenario.project).user)
    url = "/api/v1/projects/payments/environments/staging/gate/"
    request = scenario.request(version)

    def ask():
        return ci.post(url, {"run": "7", "change_request": request.label})

    lock_environment(scenario.staging, reason="Audit.", by=factories.person("priya"))
    assert "Audit." in ask().text
    site.check_until("enforced")
    assert not site.may_set(reference(version))
    unlock_environment(scenario.staging, by=factories.person("priya"))
    assert "Waiting for the cluster's allowlist" in ask().text
    site.check_until("enforced")
    assert "may be deployed now" in ask().text
    site.kubectl("set", "image", "deployment/api", f"api={reference(version)}")

    result = {"run": "7", "result": "failed", "comment": "The smoke test failed."}
    assert ci.post(f"{url}result/", result).json()["state"] == "failed"
    assert Enforcement.objects.due().exists()
    site.check_until("enforced")
    assert (site.may_set(reference(version)), site.may_run(reference(version))) == (False, True)
    site.kubectl("rollout", "undo", "deployment/api")
    site.wait_for_rollout()
    wait_for(
        lambda: site.check_until("enforced") or version.digest not in site.row.allowlist["run"]
    )

    site.kubectl("delete", "rolebinding", "admission")
    site.check_until("unknown")
    assert (
        "allowlist cannot be updated"
        in check_clearance(scenario.request(site.version())).reasons[0]
    )


def test_direct_deployment_rollback_and_quarantine(site):
    scenario = site.scenario
    account = f"--serviceaccount={site.namespace}:gatehouse"
    site.kubectl("create", "rolebinding", "edit", "--clusterrole=edit", account)
    site.set_target("kubernetes")
    site.enforce()
    first, second = site.version(), site.version()
    assert site.deploy(scenario.request(first)) == "deployed"
    site.check_until("enforced")
    assert not site.admits("rollout", "undo", "deployment/api")

    add_quarantine(first, reason="It leaks.", by=factories.admin())
    assert Enforcement.objects.due().exists()
    site.check_until("enforced")
    assert (site.may_set(reference(first)), site.may_run(reference(first))) == (False, True)

    failing = scenario.request(second)
    site.deploy(
        failing, until=lambda: failing.deployments.filter(steps__verb="apply", steps__state="done")
    )
    add_quarantine(second, reason="It leaks too.", by=factories.admin())
    assert site.deploy(failing) == "failed"
    assert failing.deployments.get().steps.get(verb="put_back").state == "done"

    back = roll_back(scenario.staging, reason="Both leak.", by=factories.person("priya"))
    assert site.deploy(scenario.complete_dry_run(back.number)) == "deployed"
    site.check_until("enforced")
    assert not site.may_set(reference(first))


@pytest.mark.reasons("overdue_break_glass_review")
def test_break_glass_opens_a_finding_and_a_review(site):
    site.enforce()
    scenario = site.scenario

    def review(by):
        pk = BreakGlass.objects.earliest("pk").pk
        review_break_glass(
            scenario.staging,
            break_glass=pk,
            bypassed_by="root",
            outcome="accepted",
            notes="OK.",
            by=by,
        )

    site.command("break_glass", "INC-1")
    site.check_until("break_glass")
    assert site.may_set(ROGUE)
    assert site.may_run(ROGUE)
    with pytest.raises(InvalidState, match="still active"):
        review(factories.person("priya"))
    site.command("enable")
    site.check_until("enforced")
    assert site.findings("break_glass").count() == 1

    BreakGlass.objects.update(review_due_at=timezone.now() - timedelta(seconds=1))
    request = scenario.request(site.version())
    assert "break-glass in this environment is overdue" in check_clearance(request).reasons[0]
    with pytest.raises(NotPermitted):
        review(factories.admin())
    review(factories.person("priya"))
    assert not site.findings("break_glass").exists()
    [row] = [row for row in read_rows() if row.kind == "outside"]
    assert (row.finding, row.result) == (Finding.objects.get(kind="break_glass").pk, "resolved")
    assert "overdue" not in " ".join(check_clearance(request).reasons)

    site.command("break_glass", "INC-2")  # no worker runs during this one
    site.command("enable")
    wait_for(lambda: site.check_until("enforced") or site.row.incident == "INC-2")
    site.command("remove")
    site.check_until("break_glass")
    site.set_mode("warn")
    incidents = BreakGlass.objects.exclude(ended_at=None).values_list("incident", flat=True)
    assert list(incidents) == ["", "INC-2", "INC-1"]


@pytest.mark.drill
@pytest.mark.skipif("GATEHOUSE_TORTURE" not in os.environ, reason="runs in `make drills`")
def test_gitops_commit_and_its_third_party_image_are_admitted(site, tmp_path):
    site.enforce()
    cache = "registry.example.com/cache"
    with FakeForge(tmp_path) as forge:
        container = f"      containers:\n        - {{name: cache, image: '{cache}:7'}}\n"
        forge.repository.replace("plain/api.yaml", "      containers:\n", container)
        watch = {"cluster": site.cluster, "namespace": site.namespace}
        use_repository(site.scenario, forge.url, third_party_images=f"{cache}:*", **watch)
        version, before = site.scenario.version(uri=IMAGE), forge.repository.tip()
        request = site.scenario.request(version)
        site.check_until("enforced")
        assert not site.may_set(f"{IMAGE}@{version.digest}")
        site.deploy(request, until=lambda: forge.repository.tip() != before)
        manifests = forge.repository.read("plain/api.yaml")
        assert site.admits("apply", "--dry-run=server", "-f", "-", stdin=manifests)
        assert not site.may_set(f"{cache}:8")
