"""Values in a Flux HelmRelease or an Argo CD Application, with the real Helm and Kustomize."""

import hashlib

import pytest
import yaml

from common.oci.version_ranges import select_version
from deployments.admission.models import Enforcement
from deployments.executors.gitops.argo_application import ArgoApplication
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.formats import open_layout
from deployments.executors.gitops.git import Tree
from deployments.executors.gitops.sources import Sources
from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from deployments.rendering import RenderError
from tests.deployments.executors.gitops.charts import (
    APPLICATION_FILE,
    CHART,
    OVERLAY,
    PATCH,
    RELEASE,
    VALUES,
    application,
    flux_files,
)
from tests.deployments.executors.gitops.scenario import HELM, turn, use_repository
from tests.support.git_repository import FILES, IMAGE
from tests.support.oci_registry import get_registry, package_chart, unique_path
from tests.support.programs import find_program

pytestmark = pytest.mark.requires(
    find_program("helm") and find_program("kustomize"), reason="helm or kustomize is not installed"
)
URL = "http://127.0.0.1/acme/deploy.git"
"""Only compared. The layouts below are given their files."""
GIT_SOURCE = {
    "clusters/source.yaml": (
        "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {name: charts}\n"
        "spec: {url: 'ssh://git@127.0.0.1/acme/deploy'}\n"
    ),
    "apps/base/release.yaml": RELEASE.replace("HelmRepository", "GitRepository").replace(
        "chart: api", "chart: ./chart"
    ),
}


@pytest.fixture
def chart_repository(forge):
    entries = []
    for version in ("2.0.0", "1.1.0", "1.2.0-rc.1", "1.0.0"):
        archive = forge.files[f"/charts/{version}.tgz"] = package_chart("api", CHART, version)
        digest = hashlib.sha256(archive).hexdigest()
        entries.append(
            {"name": "api", "version": version, "digest": digest, "urls": [f"{version}.tgz"]}
        )
    forge.files["/charts/index.yaml"] = yaml.safe_dump({"entries": {"api": entries}}).encode()
    return f"http://127.0.0.1:{forge.port}/charts"


def open_files(scenario, files, **fields):
    config = Config.of(scenario.set_executor("gitops", repository_url=URL, **fields))
    tree = Tree({name: text.encode() for name, text in (FILES | files).items()})
    return open_layout(tree, Sources(config))


def get_workload(objects):
    [spec] = (item["spec"] for item in objects if item["kind"] == "Deployment")
    return spec["replicas"], spec["template"]["spec"]["containers"][0]["image"]


def test_overlay_with_a_chart_from_a_helm_repository(scenario, forge, chart_repository):
    forge.repository.commit(flux_files(chart_repository))
    target = use_repository(
        scenario, forge.url, manifest_format="kustomize", manifest_path="apps/staging"
    )
    with pytest.raises(PermanentError, match=r"HelmRelease api\. Select the Helm values format"):
        get_executor(target).test(target)
    use_repository(scenario, forge.url, **OVERLAY)
    version = scenario.version(version="1.0")
    request = scenario.request(version, values={"replicas": 3})
    diff = request.diffs.get()
    assert diff.inputs["chart"] == "api 1.1.0"
    assert [item["kind"] for item in diff.content["objects"]] == ["Deployment"]
    assert diff.content["changed_values"] == ["replicas"]
    assert turn(request).state == "succeeded"
    assert (
        forge.repository.git("diff", "--name-only", "main~", "main") == "apps/staging/values.yaml\n"
    )
    assert forge.repository.read("apps/staging/values.yaml") == (
        f"{PATCH.replace('2  #', '3  #')}    image:\n      tag: 1.0@{version.digest}\n"
    )


def test_chart_from_a_registry(scenario):
    registry, path = get_registry(), unique_path("api")
    registry.configure(scenario.project)
    for version in ("1.0.0", "1.3.0", "2.0.0"):
        registry.push_chart(path, package_chart("api", CHART, version), version)
    files = flux_files(f"oci://{registry.host}/{path.partition('/')[0]}")
    rendering = open_files(scenario, files, **OVERLAY).compare([], None)
    assert rendering.inputs == {"chart": "api 1.3.0"}
    assert "HelmRelease api has no exact chart version" in rendering.warnings[0]
    assert get_workload(rendering.after) == (2, f"{IMAGE}:0.9")


@pytest.mark.parametrize("fields", [HELM, OVERLAY], ids=["values file", "HelmRelease"])
def test_chart_in_git_follows_its_helmignore(scenario, fields):
    files = flux_files(URL) | GIT_SOURCE | {"chart/crds/kustomization.yaml": "resources: []\n"}
    with pytest.raises(RenderError, match=r"api/crds/kustomization\.yaml is not a Kubernetes"):
        open_files(scenario, files, **fields).compare([], None)
    layout = open_files(scenario, files | {"chart/.helmignore": "kustomization.yaml\n"}, **fields)
    assert get_workload(layout.objects) == (2, f"{IMAGE}:0.9")


def test_overlay_without_a_patch_gets_one(scenario):
    path = "apps/staging/kustomization.yaml"
    files = flux_files(URL) | GIT_SOURCE | {path: "resources:\n- ../base\n"}
    for replicas in (3, 4):
        layout = open_files(scenario, files, **OVERLAY)
        files[path] = layout.write_values({"replicas": replicas})[path].decode()
        assert files[path].endswith(f"    spec:\n      values:\n        replicas: {replicas}\n")
    assert files[path].count("patch: |-") == 1
    assert get_workload(open_files(scenario, files, **OVERLAY).objects) == (4, f"{IMAGE}:0.9")


def test_values_from_other_objects_and_post_renderers(scenario):
    spec = f"""\
  valuesFrom:
    - {{kind: ConfigMap, name: size, valuesKey: count, targetPath: replicas}}
    - {{kind: Secret, name: passwords}}
  postRenderers:
    - kustomize: {{images: [{{name: {IMAGE}, newTag: patched}}]}}
---
apiVersion: v1
kind: ConfigMap
metadata: {{name: size}}
data: {{count: "7"}}
"""
    files = GIT_SOURCE | {"apps/api.yaml": GIT_SOURCE["apps/base/release.yaml"] + spec}
    rendering = open_files(scenario, files, **APPLICATION_FILE).compare([], None)
    assert get_workload(rendering.after) == (7, f"{IMAGE}:patched")
    assert "Secret passwords" in rendering.warnings[0]
    assert rendering.after[0]["spec"]["values"]["replicas"] == 1


def test_digest_is_pinned_although_the_diff_shows_the_values(scenario):
    release = GIT_SOURCE["apps/base/release.yaml"] + "  valuesFrom: [{kind: Secret, name: a}]\n"
    layout = open_files(scenario, GIT_SOURCE | {"apps/api.yaml": release}, **APPLICATION_FILE)
    version = scenario.version(version="1.0")
    assert get_workload(layout.compare([version], None).after)[1].endswith(version.digest)


def test_image_that_stays_on_a_tag_is_blocked_under_enforcement(scenario, forge):
    label = "  name: api\n  labels: {version: '{{ .Values.image.tag }}'}\n"
    forge.repository.replace("chart/templates/api.yaml", "  name: api\n", label)
    forge.repository.commit({"apps/api.yaml": application(forge.url, VALUES["values"])})
    use_repository(scenario, forge.url, **APPLICATION_FILE)
    Enforcement.objects.create(
        environment=scenario.staging,
        namespace="payments",
        mode="enforce",
        probe="rejected",
        allowlist={"run": {}, "repositories": []},
    )
    request = scenario.submit(scenario.version(version="1.0"))
    assert f"would reject {IMAGE}:1.0 in Deployment api" in " ".join(request.blocking)


@pytest.mark.parametrize("field", VALUES)
def test_application(scenario, field):
    text, version = application(URL, VALUES[field]), scenario.version(version="1.0")
    layout = open_files(scenario, {"apps/api.yaml": text}, **APPLICATION_FILE)
    edited = layout.edit([version], {"replicas": 3})
    expected = (
        text.replace("0.9", f"1.0@{version.digest}").replace(": 2", ": 3").replace("'2'", "'3'")
    )
    assert edited == {"apps/api.yaml": expected.encode()}
    objects = layout.render({**layout.tree.files, **edited})
    assert get_workload(objects) == (3, f"{IMAGE}:1.0@{version.digest}")


def test_application_with_a_values_file_from_another_source(scenario):
    manifest = yaml.safe_load(application(URL, "valueFiles: [$git/values/staging.yaml]"))
    manifest["spec"]["sources"] = [{"repoURL": URL, "ref": "git"}, manifest["spec"].pop("source")]
    layout = open_files(scenario, {"apps/api.yaml": yaml.safe_dump(manifest)}, **APPLICATION_FILE)
    assert get_workload(layout.compare([], {"image": {"tag": "7"}}).after) == (2, f"{IMAGE}:7")


@pytest.mark.parametrize(
    "values",
    [
        {"a": "10"},
        {"a": 1.5},
        {"a": "$HOME"},
        {"a": {"b": 1}},
        {"c.d": ["x", "y"]},
        {"a": None},
        {},
    ],
)
def test_parameters_keep_the_type_of_a_value(values):
    helm = r"parameters: [{name: a, value: '1'}, {name: 'c\.d[0]', value: 'true'}]"
    current = ArgoApplication(yaml.safe_load(application(URL, helm)))
    assert current.read_values() == {"a": 1, "c.d": [True]}
    assert ArgoApplication(current.with_values(values)).read_values() == values


def test_errors_name_the_way_out(scenario):
    other = RELEASE.replace("  name: api", "  name: docs")
    for text, message in [
        (RELEASE, "no definition of its source HelmRepository charts. Copy the chart"),
        (f"{RELEASE}---\n{other}", "has 2 charts.*chart release name"),
        (FILES["plain/api.yaml"], "is a Kubernetes object"),
    ]:
        with pytest.raises(PermanentError, match=message):
            open_files(scenario, {"apps/api.yaml": text}, **APPLICATION_FILE).compare([], None)


@pytest.mark.parametrize(
    ("constraint", "expected"),
    [
        ("", "v2.0.0"),
        ("1.2.3", "1.2.3"),
        ("2.0.0", "v2.0.0"),
        ("1.x", "1.10.0"),
        ("1.2.*", "1.2.9"),
        ("~1.2.3", "1.2.9"),
        ("^1.2", "1.10.0"),
        ("^0.2.1", "0.2.5"),
        (">= 1.0, < 1.10", "1.2.9"),
        ("<=1.2", "1.2.9"),
        ("0.1 - 1.2.3 || 9", "1.2.3"),
        (">=1.0.0-0", "3.0.0-rc.1"),
        ("1.2.x, !=1.2.9", "1.2.3"),
        (">2", None),
        ("stable", None),
    ],
)
def test_version_ranges(constraint, expected):
    versions = ["0.2.5", "0.3.0", "1.2.3", "1.2.9", "1.10.0", "v2.0.0", "3.0.0-rc.1", "latest"]
    assert select_version(versions, constraint) == expected
