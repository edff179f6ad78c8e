"""Adopt an installed chart and change it through Gatehouse, comparing each result with plain Helm."""

import re
from dataclasses import dataclass, field
from difflib import SequenceMatcher

from catalog.models import ArtifactVersion
from deployments.actions.import_live_state import import_live_state
from deployments.errors import ImportRefused
from deployments.executors.image_slots import get_tag
from deployments.executors.live_workloads import get_repository
from deployments.live_state.rollback import roll_back
from deployments.models import Cluster, DeploymentStep
from deployments.rendering.comparison import Objects, find_differences, index_objects
from deployments.rendering.diff import find_images
from deployments.runner.deploy import run_deployment
from deployments.targets.connection_test import run_pending_test
from devkit.sandbox_cluster.images import parse_image_reference
from releases.models import Release
from tests import factories
from tests.cluster.chart_drill.plain_helm import RELEASE, PlainHelm, remove_digest
from tests.cluster.helm.scenario import ONE_APPROVAL, HelmScenario
from tests.support.oci_registry import get_registry, unique_path
from tests.support.wait import wait_for

_MAX_IMPORTS = 4


@dataclass
class Drill:
    """Each step returns its cell of the table, or raises AssertionError or ImportRefused."""

    shop: HelmScenario
    cluster: Cluster
    plain: PlainHelm
    fields: dict = field(default_factory=dict)
    original: Objects = field(default_factory=dict)
    varying: set[str] = field(default_factory=set)
    """The fields that plain Helm changes in an upgrade without changes."""
    imported: Release | None = None
    upgraded: Release | None = None
    replaced: ArtifactVersion | None = None

    def import_release(self) -> str:
        scenario, plain = self.shop.scenario, self.plain
        self.original = plain.read_installed()
        self.varying = set(find_differences(self.original, plain.render_upgrade(plain.values)))
        scenario.policy("one-approval", approvals=ONE_APPROVAL)
        get_registry().configure(scenario.project)
        name, version = plain.metadata["name"], str(plain.metadata["version"]).replace("+", "_")
        pushed = get_registry().push_chart(unique_path(name), plain.archive.read_bytes(), version)
        self.fields = {"helm_release": RELEASE, "chart_source": pushed.uri}
        followed: list[str] = []
        while True:
            run_pending_test(self.shop.set_target(self.cluster, **self.fields).pk)
            try:
                request = import_live_state(scenario.staging, reason="Adopt", by=factories.admin())
                break
            except ImportRefused as refusal:
                advice = self._follow_advice(str(refusal))
                if not advice or len(followed) >= _MAX_IMPORTS:
                    raise
                followed += advice
        self._deploy(request)
        self.imported = request.release
        assert plain.read_installed() == self.original, "The import changed the release."
        return f"ok after {', '.join(followed)}" if followed else "ok"

    def change_image(self) -> str:
        scenario, versions = self.shop.scenario, list(self.imported.artifact_versions.all())
        old = max(
            (version for version in versions if version.artifact.kind == "image"),
            key=lambda v: SequenceMatcher(None, v.artifact.name, self.plain.chart.name).ratio(),
        )
        uri = f"{get_repository(old.uri)}:{_raise_version(get_tag(old.uri))}"
        self.replaced, digest = old, parse_image_reference(uri).digest
        new = scenario.version(old.artifact.name, get_tag(uri), uri=uri, digest=digest)
        self.upgraded = scenario.create_release(
            new, *(version for version in versions if version != old)
        )
        request = scenario.submit(release=self.upgraded)
        warnings = " ".join(request.notices)
        self._deploy(request)

        installed = self.plain.read_installed()
        before, after = _list_images(self.original), _list_images(installed)
        assert set(remove_digest(list(after - before), new)) == {uri}, after - before
        assert {get_repository(image) for image in before - after} == {get_repository(uri)}
        by_tag = remove_digest(self.plain.read_values(), new, empty=None)
        self._compare(self.plain.render_upgrade(by_tag), without=new)
        if uri not in after:
            return "ok"
        assert "digest is not enforced" in warnings, f"No warning about the tag: {warnings}"
        return "ok by tag"

    def change_values(self) -> str:
        values, expected = self.plain.choose_new_values(self.varying)
        self._deploy(self.shop.scenario.submit(release=self.upgraded, values=values))
        self._compare(expected)
        return "ok"

    def roll_back(self) -> str:
        """Expect what ``helm rollback`` to the first revision installs, apart from one digest."""
        staging, by = self.shop.scenario.staging, factories.person("priya")
        self._deploy(roll_back(staging, release=self.imported, reason="Drill", by=by))
        self._compare(self.original, without=self.replaced)
        return "ok"

    def _follow_advice(self, refusal: str) -> list[str]:
        """Do what the refusal says, and return a name for each thing done."""
        done = []
        if annotations := re.findall(r"gatehouse\.dev/helm-[\w-]+=[\w.,-]+", refusal):
            self.plain.kubectl(
                "annotate", "namespace", self.shop.namespace, "--overwrite", *annotations
            )
            done.append("annotation")
        if match := re.search(r"differently each time: (.*?)\. Set", refusal):
            self.fields["unstable_fields"] = match[1]
            done.append("unstable fields")
        if images := set(re.findall(r"No pod runs (\S+), so", refusal)):
            for image in images:  # instead of the registry, which the drill cannot reach
                name, digest = (
                    get_repository(image).split("/")[-1],
                    parse_image_reference(image).digest,
                )
                self.shop.scenario.version(name, uri=image, digest=digest)
            done.append("registering idle images")
        return done

    def _deploy(self, request):
        self.shop.approve(request)
        namespace, deleted = self.shop.namespace, []

        def advance():
            run_deployment(request.number, worker="drill")
            request.refresh_from_db()
            steps = DeploymentStep.objects.filter(deployment__change_request=request)
            if not deleted and steps.filter(sentence__contains="Delete the old pods").exists():
                deleted.append(self.plain.kubectl("delete", "pods", "--all", "-n", namespace))
            return request.is_final or request.state in {"blocked", "checking"}

        wait_for(advance, seconds=120, every=0.3)
        reasons = [*request.blocking, *(row.reason for row in request.deployments.all())]
        assert request.state == "deployed", f"{request.state}: {' '.join(reasons)}"
        return request

    def _compare(self, expected: Objects, without: ArtifactVersion | None = None) -> None:
        sides = [expected, self.plain.read_installed()]
        if without:
            sides = [index_objects(remove_digest(list(side.values()), without)) for side in sides]
        fields = [
            name
            for name in find_differences(*sides)
            if name not in self.varying and not (without and re.search("checksum|hash", name))
        ]
        assert not fields, f"These fields differ from plain Helm: {', '.join(fields)}"


def _list_images(objects: Objects) -> set[str]:
    return {image for manifest in objects.values() for image in find_images(manifest)}


def _raise_version(tag: str) -> str:
    """Raise the last number of the version, and keep a prefix or suffix."""
    match = re.search(r"(?:\d+\.)*(\d+)", tag)
    if match is None:
        return "99.0.0"
    return f"{tag[: match.start(1)]}{int(match[1]) + 1}{tag[match.end(1) :]}"
