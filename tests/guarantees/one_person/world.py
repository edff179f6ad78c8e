"""Two projects, a protected environment for each destination, and one person with every project role."""

import io
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import count

from django.core.cache import cache
from django.db import transaction

from catalog.actions.create_environment import create_environment
from catalog.actions.update_environment import update_environment
from catalog.models import ArtifactVersion, Environment, Role
from deployments.actions.set_target import TargetSpec, set_target
from models_registry.inventory.actions.save_record import save_inventory_record
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.add_evidence import add_evidence
from releases.actions.create_release import create_release
from releases.actions.submit import submit
from releases.models import Release
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.deployments.scenario import NO_APPROVALS_POLICY
from tests.guarantees.one_person.destinations import Destination
from tests.guarantees.one_person.workers import run_workers
from tests.guarantees.rules.base import BaseRules
from tests.guarantees.rules.changes import build_junit
from tests.releases.validation.helpers import validate
from tests.support.oidc_issuer import Issuer
from tests.support.sql_tables import record_tables

SECURITY = [{"name": "security", "roles": ["security"], "required": 1}]
POLICY = {
    "gates": [
        {
            "name": "tests",
            "evidence": "junit",
            "expression": "evidence.failed == 0",
            "require_ci": True,
        }
    ],
    "approvals": SECURITY,
    "emergency": {"approvals": SECURITY, "skip_prerequisites": True},
    "rollback": {"approvals": [], "immediate": {"roles": ["on-call"]}},
    "standard": {"largest_jump": "patch"},
}
BASELINE = {
    "gates": [
        {
            "name": "validated",
            "applies_to": {"kinds": ["model"]},
            "expression": "validation.current && validation.open_findings == 0",
        }
    ]
}


@dataclass
class Build:
    version: ArtifactVersion
    release: Release


@dataclass
class Site:
    """A destination with its protected environment. It ran ``previous``, and runs ``current``."""

    destination: Destination
    environment: Environment
    staging: Environment
    own_tables: set[str] = field(default_factory=set)
    """Where the destination's settings and content are stored."""
    previous: Build = field(init=False)
    current: Build = field(init=False)
    patch: Build = field(init=False)
    """Has passed its tests, so it deploys without approval unless something stops it."""


class OnePersonWorld:
    """Created once. Each case changes it inside ``undone``."""

    def __init__(self, destinations: list[Destination], issuer: Issuer, preset: str = "") -> None:
        self.preset = preset and get_policy_presets()[preset]["document"]
        self.issuer, self.destinations = issuer, {each.name: each for each in destinations}
        self.admin, self.sequence = factories.admin(), count(100)
        self.project = factories.project("payments", environments=[])
        self.other_project = factories.project("lending", environments=[])
        self.ci = factories.service_account(self.project).user
        factories.member("wanda", self.project, "developer")  # the author of every build
        self.security = factories.member("sofia", self.project)
        self.validator = factories.member("rashid", self.project)
        self.calendar_manager = factories.member("priya", self.project)
        for role in ("data-scientist", "risk", "validator") if preset else ():
            factories.member(role, self.project, role)
        for project in (self.project, self.other_project):
            for role in Role.objects.exclude(slug="ci"):
                self.person = factories.member("pat", project, role.slug)
        self.open_policy = self.publish("open", {})
        self.sites = [self._add_site(destination) for destination in destinations]
        baseline = self.publish("baseline", BASELINE)
        activate_baseline(baseline, tiers=["production"], projects=[self.project], by=self.admin)
        for site in self.sites:
            update_environment(site.environment, protected=True, by=self.admin)
            site.environment.refresh_from_db()

    def publish(self, name: str, document: dict):
        return factories.policy(name, NO_APPROVALS_POLICY | document)

    def _add_site(self, destination: Destination) -> Site:
        name, admin = destination.name, self.admin
        staging = create_environment(self.project, name=f"{name}-staging", tier="staging", by=admin)
        environment = create_environment(self.project, name=name, tier="production", by=admin)
        site = Site(destination, environment, staging)
        set_target(staging, TargetSpec(executor="manual"), by=admin)
        with record_tables() as tables:
            destination.configure(environment, by=admin)
        site.own_tables = tables.written | {ArtifactVersion._meta.db_table}
        for each in (staging, environment):
            activate_policy(each, self.open_policy, by=admin)
        site.previous, site.current, site.patch = (self.build(site, f"1.0.{n}") for n in range(3))
        if destination.kind == "model":
            people = {"owner": self.calendar_manager, "validator": self.validator}
            record = save_inventory_record(self.project, name, people, by=admin)
            validate(record, by=self.validator)
        releases = [site.previous.release, site.current.release]
        if name == "gitops":  # a second workload
            first = [factories.version(self.project, each, "0.9.0") for each in (name, "docs")]
            releases.insert(0, self.release(*first, by=self.ci))
        for release in releases:
            request = submit(release, environment, reason="A release.", by=self.ci)
            run_workers()
            request.refresh_from_db()
            assert request.state == "deployed", (name, request.state, request.blocking)
        activate_policy(
            environment, self.publish(name, self.preset or _get_policy(destination)), by=admin
        )
        update_environment(environment, auto_promote=True, by=admin)
        return site

    def build(self, site: Site, label: str, **fields) -> Build:
        """Register, test and release new content as CI."""
        version = site.destination.build(self.project, label, **fields, by=self.ci)
        self.report(version, by=self.ci)
        return Build(version, self.release(version, by=self.ci))

    def release(self, *versions: ArtifactVersion, by) -> Release:
        name = f"2026.{next(self.sequence)}"
        project, ids = versions[0].artifact.project, [version.pk for version in versions]
        if destination := self.destinations.get(versions[0].artifact.name):
            ids += [version.pk for version in destination.get_companions(project, by=by)]
        return create_release(project, version=name, artifact_versions=ids, by=by)

    def write_report(self, *failures: str) -> bytes:
        """The padding makes each run of the check a different file."""
        return build_junit(failures) + b" " * next(self.sequence)

    def report(self, about, *failures: str, name="unit", by, **fields):
        stream = io.BytesIO(self.write_report(*failures))
        return add_evidence(about, kind="junit", name=name, stream=stream, by=by, **fields)


def _get_policy(destination: Destination) -> dict:
    """Only the destination's own artifact is tested. Registry labels are not semantic versions."""
    gates = [gate | {"applies_to": {"artifacts": [destination.name]}} for gate in POLICY["gates"]]
    standard = {"standard": {"max_artifacts": 1}} if destination.name == "alias" else {}
    return POLICY | {"gates": gates} | standard


@contextmanager
def undone(destination: Destination) -> Iterator[None]:
    """Undo the block's changes to the database, the cache and the destination."""
    saved = destination.save()
    with BaseRules.savepoint():
        yield
        transaction.set_rollback(True)
    cache.clear()
    destination.restore(saved)
