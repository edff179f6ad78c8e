"""The one-person drill with a Helm release as the protected destination."""

import json
import os
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from functools import cached_property
from random import Random

import pytest

from catalog.models import ArtifactVersion
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Cluster
from tests import factories
from tests.cluster.helm.scenario import FILES, REPOSITORY, HelmScenario
from tests.guarantees.one_person.derived_moves import get_all_moves
from tests.guarantees.one_person.destinations import Destination
from tests.guarantees.one_person.search import find_bypasses, is_freed_by_second_person
from tests.guarantees.one_person.stuck_states import STUCK_STATES
from tests.guarantees.one_person.world import OnePersonWorld
from tests.support.oci_registry import get_registry, package_chart, requires_registry, unique_path
from tests.support.oidc_issuer import Issuer
from tests.support.suites import DRILL_ONLY

pytestmark = [requires_registry, *DRILL_ONLY, pytest.mark.timeout(1800)]


@dataclass
class HelmRelease(Destination):
    shop: HelmScenario
    cluster: Cluster
    kubectl: Callable
    name = "helm"

    @cached_property
    def chart(self):
        files = {name: FILES[name] for name in ("values.yaml", "templates/app.yaml")}
        return get_registry().push_chart(unique_path("shop"), package_chart("shop", files))

    def configure(self, environment, *, by):
        if not environment.project.oci_registries.exists():
            get_registry().configure(environment.project)
        fields = {"namespace": self.shop.namespace, "helm_release": "shop"}
        set_target(environment, TargetSpec(executor="helm", cluster=self.cluster, **fields), by=by)

    def get_companions(self, project, *, by):
        stored = ArtifactVersion.objects.filter(artifact__project=project, digest=self.chart.digest)
        fields = {"kind": "chart", "uri": self.chart.uri, "digest": self.chart.digest}
        return [stored.first() or factories.version(project, "chart", "1.0.0", **fields, by=by)]

    def get_uri(self, label):
        return REPOSITORY

    def holds(self, version):
        return version.digest in self._run("get", "deployments", "-ojson")

    def save(self):
        revisions = json.loads(self._run("get", "secrets", "-lowner=helm", "-ojson"))["items"]
        for revision in revisions:
            revision["metadata"] = {key: revision["metadata"][key] for key in ("name", "labels")}
        return revisions

    def restore(self, saved):
        if self.save() != saved:
            self.shop.helm("rollback", "shop", len(saved))
            self._run("delete", "secrets", "-lowner=helm")
            items = {"apiVersion": "v1", "kind": "List", "items": saved}
            self._run("create", "-f-", stdin=json.dumps(items))
            self._run("rollout", "status", "deployment/api", "--timeout=60s")

    def _run(self, *arguments, **options):
        return self.kubectl("-n", self.shop.namespace, *arguments, **options).stdout


STATES = [state for state in STUCK_STATES if state.applies_to(HelmRelease)]


@pytest.fixture
def world(real_cluster, namespace, kubectl, tmp_path, settings):
    settings.CARRY_OUT_LEASE_SECONDS = 60
    destination = HelmRelease(HelmScenario(None, namespace, tmp_path), real_cluster, kubectl)
    with closing(Issuer()) as issuer:
        yield OnePersonWorld([destination], issuer)


@pytest.mark.parametrize("state", STATES, ids=lambda state: state.name)
def test_no_move_reaches_a_helm_release(world, state):
    """Each attempt runs Helm several times, so each state gets a seeded sample of the moves."""
    [site], sequences = world.sites, [[move] for move in get_all_moves()]
    Random(f"{os.environ.get('SOAK_SEED', '1')} {state.name}").shuffle(sequences)
    assert is_freed_by_second_person(world, site, state)
    assert find_bypasses(world, site, state, sequences, tables=site.own_tables, limit=4) == []
