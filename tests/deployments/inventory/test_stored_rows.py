"""The stored inventory equals a fresh derivation, whatever happens and whichever tasks are lost."""

import random
from contextlib import suppress
from datetime import timedelta

import pytest
from django.db import connection
from django.utils import timezone

from catalog.derived.maintenance import refresh_derived_tables
from catalog.errors import DomainError
from catalog.models import Artifact, ArtifactVersion, Bar, Environment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.findings.transitions import close_finding, open_finding
from deployments.inventory.table import INVENTORY
from deployments.models import UNFINISHED, Deployment, DeploymentStep, Snapshot, Target
from models_registry.models import Finding
from releases.actions.add_quarantine import add_quarantine
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.revoke_waiver import revoke_waiver
from releases.actions.waive import waive_gate
from releases.evidence.index_backfill import backfill_index
from releases.models import Evidence, GateResult, IndexedReport, Waiver
from tests import factories
from tests.deployments.inventory.feeds import advisory, publish, ship
from tests.deployments.inventory.reports import LOG4J, LOG4SHELL, deploy, sbom, trivy, upload, vex
from tests.portal.pages.sample_project import World
from tests.portal.pages.test_dashboard import get_grid
from tests.support.sql_tables import record_tables

SCAN_GATE = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical == 0"}
TABLES_WITHOUT_TRIGGER = {
    "deployments_watcher": "the lease is checked when the rows are read",
    "models_registry_modelversion": "verification does not decide whether there is a problem",
    "manual_fixes_manualfix": "it only adds to a finding's message, which is not stored",
    "releases_pin": "a pin is not a problem",
    "releases_changerequest": "its release never changes",
    "releases_release": "immutable",
    "releases_environmentstate": "written with a deployment or retirement, or marked by its writer",
    "releases_stateitem": "written with its state",
    "releases_vulnerability": "immutable",
    "releases_reportfinding": "written together with releases_indexedreport",
    "releases_reportcomponent": "written together with releases_indexedreport",
    "releases_package": "immutable",
    **{
        f"advisories_{name}": "the feeds mark the projects themselves"
        for name in (
            "feedsettings",
            "feed",
            "advisory",
            "affectedpackage",
            "match",
            "matchedreport",
        )
    },
    "catalog_user": "the author of a waiver is not stored",
}


class Actions:
    """Each public method is one random step. No task runs unless a step runs it."""

    def __init__(self, worlds, seed):
        self.worlds, self.random, self.offset = worlds, random.Random(seed), timedelta()

    def deploy_version(self, world):
        self._start(world, self._build(world))
        self.finish_deployments(world, "succeeded")

    def start_deployment(self, world):
        self._start(world, self._build(world))

    def finish_deployments(self, world, result=""):
        for deployment in Deployment.objects.filter(
            environment__project=world.project, state__in=UNFINISHED
        ):
            outcome = result or self.random.choice(["succeeded", "failed"])
            submit_manual_result(deployment.pk, result=outcome, comment="Done.", by=world.omar)

    def fail_rollback(self, world):
        self.start_deployment(world)
        self.finish_deployments(world, "failed")
        INVENTORY.refresh([world.project.pk])
        DeploymentStep.objects.create(
            deployment=Deployment.objects.latest("pk"), position=9, verb="put_back", state="failed"
        )

    def upload_report(self, world):
        expiry = timezone.now() + timedelta(hours=self.random.choice([1, 30]))
        document = self.random.choice([trivy(LOG4SHELL), trivy(), sbom(LOG4J)])
        upload(self._pick_running(world), document, valid_until=expiry)

    def upload_to_another_label(self, world):
        running = self._pick_running(world)
        upload(world.version(running.artifact.name, digest=running.digest), trivy("CVE-2024-1"))

    def state_vex(self, world):
        version = self._pick_running(world)
        upload(version, vex(version), valid_until=timezone.now() + timedelta(hours=2))

    def deploy_with_waiver(self, world):
        self.finish_deployments(world, "succeeded")
        version = world.version()
        upload(version, trivy(LOG4SHELL))
        request = world.request(world.release(version), world.production)
        until = timezone.now() + timedelta(hours=3)
        waive_gate(request.number, gate="scan", reason="Agreed.", expires_at=until, by=world.rashid)
        world.deployed(request)

    def revoke_waivers(self, world):
        for waiver in Waiver.objects.active().filter(environment=world.production):
            revoke_waiver(waiver, reason="Exploited.", by=world.rashid)

    def quarantine(self, world):
        version, everywhere = self._pick_running(world), self.random.random() < 0.5
        add_quarantine(version, reason="Leaks.", everywhere=everywhere, by=factories.admin())

    def remove_quarantines(self, world):
        for quarantine in Bar.objects.active():
            remove_quarantine(quarantine, reason="A mistake.", by=factories.admin())

    def observe_drift(self, world):
        """The image is registered only after it was seen running."""
        digest = f"sha256:{self.random.getrandbits(256):064x}"
        facts = {"artifact": "payments-api", "digests": [digest]}
        severity = self.random.choice(["low", "high"])
        open_finding(
            world.staging,
            "not_approved",
            place=digest,
            sentence="Wrong.",
            severity=severity,
            facts=facts,
        )
        INVENTORY.refresh([world.project.pk])
        world.version(digest=digest)

    def close_findings(self, world):
        for finding in Finding.objects.unsettled():
            close_finding(finding, "Reverted.")

    def lose_index(self, world):
        IndexedReport.objects.filter(evidence__project=world.project).update(format=1)

    def reindex(self, world):
        backfill_index(seconds=600)

    def pass_time(self, world):
        self.finish_deployments(self.worlds[0])
        self.finish_deployments(self.worlds[1])
        self.offset += timedelta(hours=self.random.choice([2, 4, 40]))

    def _build(self, world):
        version = world.version(self.random.choice(["payments-api", "worker"]))
        for document in self.random.sample(
            [trivy(LOG4SHELL), sbom(LOG4J)], self.random.randint(0, 2)
        ):
            upload(version, document)
        return version

    def _start(self, world, version):
        self.finish_deployments(world, "succeeded")
        world.start_deployment(world.request(world.release(version)))

    def _pick_running(self, world):
        deployments = Deployment.objects.filter(
            environment__project=world.project, replaced_by=None
        )
        release = self.random.choice(list(deployments)).change_request.release
        return release.artifact_versions.get()


@pytest.mark.parametrize("seed", [1, 2])
def test_stored_rows_equal_a_fresh_derivation(world, monkeypatch, seed):
    worlds = [world, World.make("lending")]
    actions, now, done = Actions(worlds, seed), timezone.now, set()
    monkeypatch.setattr(timezone, "now", lambda: now() + actions.offset)
    for team in worlds:
        team.policy(f"{team.project.slug}-strict", only=team.production, gates=[SCAN_GATE])
        deploy(team, trivy(LOG4SHELL))
    steps = [name for name in vars(Actions) if not name.startswith("_")]

    for step in actions.random.sample(steps * 3, len(steps) * 3):
        if actions.random.random() < 0.8:
            refresh_derived_tables()
        with suppress(DomainError):  # such as a quarantine that exists already
            getattr(actions, step)(actions.random.choice(worlds))
            done.add(step)
        assert INVENTORY.find_differences() == [], f"after {step}"

    assert done == set(steps)
    get_grid(factories.admin())
    assert INVENTORY.get_stale_keys() == set()
    assert INVENTORY.find_differences() == []


def test_every_table_that_the_derivation_reads_has_a_trigger(world, mirror):
    ship(world, sbom(LOG4J))
    publish(mirror, advisory())
    version = deploy(world, trivy(LOG4SHELL))
    upload(version, vex(version))
    add_quarantine(version, reason="Leaks data.", by=world.sofia)
    with record_tables() as tables:
        INVENTORY.derive([world.project.pk])
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT tgrelid::regclass::text FROM pg_trigger WHERE tgname ~ '_marks_inventory'"
        )
        with_trigger = {name for (name,) in cursor.fetchall()}

    assert tables.read == with_trigger | TABLES_WITHOUT_TRIGGER.keys()


@pytest.mark.core
def test_writes_that_bypass_the_actions_mark_the_project(world):
    """Processes of 0.4.0 know nothing of the stored rows."""
    request = world.deployed()
    upload(request.release, trivy(LOG4SHELL))
    other = factories.project("accounts")
    writes = [
        lambda: Evidence.objects.update(valid_until=timezone.now()),
        lambda: Environment.objects.filter(pk=world.staging.pk).update(tier="development"),
        lambda: Artifact.objects.update(name="renamed"),
        lambda: ArtifactVersion.objects.update(version="9"),
        lambda: Target.objects.update(executor="pipeline"),
        lambda: Snapshot.objects.create(environment=world.staging, images=[], is_known=False),
        lambda: Deployment.objects.update(finished_at=timezone.now()),
        lambda: DeploymentStep.objects.update(record={"artifacts": []}),
        lambda: IndexedReport.objects.all().delete(),
    ]
    for number, write in enumerate(writes):
        INVENTORY.refresh([world.project.pk, other.pk])
        write()
        assert INVENTORY.get_stale_keys() == {world.project.pk}, f"write {number}"

    INVENTORY.refresh([world.project.pk])
    Deployment.objects.update(lease_until=timezone.now())
    Target.objects.update(polled_at=timezone.now())
    GateResult.objects.update(evidence=None)
    world.evidence(request.release)
    assert INVENTORY.get_stale_keys() == set()


@pytest.mark.core
def test_expired_vex_statement_is_noticed_without_a_write(world, monkeypatch):
    version, until = deploy(world, trivy(LOG4SHELL)), timezone.now() + timedelta(hours=1)
    upload(version, vex(version), valid_until=until)
    assert get_grid(world.vera)["totals"]["critical_vulnerabilities"] == 0

    monkeypatch.setattr(timezone, "now", lambda: until)
    assert get_grid(world.vera)["totals"]["critical_vulnerabilities"] == 1
