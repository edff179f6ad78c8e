"""Which files of a real repository a target reads."""

import json

import pytest

from catalog.protection.paths import intersect_paths
from deployments.executors.gitops.shared_files import BranchScan
from tests.deployments.executors.gitops import charts
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, PLAIN, use_repository
from tests.deployments.executors.gitops.test_helm_objects import GIT_SOURCE
from tests.deployments.executors.gitops.test_side_effects import needs_helm
from tests.support.fake_reconcilers import build_object
from tests.support.git_repository import Link

pytestmark = needs_helm
URL = "git@example.com:acme/deploy.git"
OVERLAY = "staging/kustomization.yaml"
FILE = "other/values.yaml"
FLUX = charts.flux_files(URL) | GIT_SOURCE


def declare(kind, **spec):
    return {"plain/app.json": json.dumps(build_object(kind, "payments") | {"spec": spec})}


def argo(helm):
    return charts.APPLICATION_FILE, {"apps/api.yaml": charts.application(URL, helm)}


PATCH = [{"op": "add", "path": "/spec/chart/spec/valuesFiles", "value": [FILE]}]
PATCHES = [{"target": {"kind": "HelmRelease"}, "patch": json.dumps(PATCH)}]
SOURCES = [
    {"repoURL": "https://charts.example.com", "helm": {"valueFiles": [f"$git/{FILE}"]}},
    {"repoURL": URL, "ref": "git"},
]
READERS = {
    "base of a base": (KUSTOMIZE, {"base/kustomization.yaml": "resources: [../other]"}),
    "component": (KUSTOMIZE, {OVERLAY: "components: [../other]"}),
    "patch": (KUSTOMIZE, {OVERLAY: f"patches: [{{path: ../{FILE}}}]"}),
    "generator": (KUSTOMIZE, {OVERLAY: f"configMapGenerator: [{{files: [a=../{FILE}]}}]"}),
    "linked file": (PLAIN, {"plain/link.yaml": Link(f"../{FILE}")}),
    "chain of links": (HELM, {"chart/files": Link("../hop"), "hop": Link("other")}),
    "linked parent": (
        KUSTOMIZE,
        {OVERLAY: "resources: [../hop/values.yaml]", "hop": Link("other")},
    ),
    "linked kustomization": (KUSTOMIZE, {OVERLAY: Link("../a/b/k"), "a/b/k": "bases: [../other]"}),
    "chart directory": (HELM | {"chart_path": "other"}, {}),
    "chart dependency": (
        HELM,
        {"chart/Chart.yaml": "dependencies: [{repository: 'file://../other'}]"},
    ),
    "argocd values file": argo(f"valueFiles: [../{FILE}]"),
    "argocd absolute glob": argo("valueFiles: ['/other/*.yaml']"),
    "argocd file parameter": argo(f"fileParameters: [{{name: a, path: ../{FILE}}}]"),
    "argocd second source": (PLAIN, declare("argocd", sources=SOURCES)),
    "flux kustomization": (
        PLAIN,
        declare("flux", path="./other", sourceRef={"kind": "GitRepository"}),
    ),
    "flux source": (charts.OVERLAY, FLUX | {FILE: GIT_SOURCE["clusters/source.yaml"]}),
    "flux patched values file": (
        charts.OVERLAY,
        FLUX | {f"apps/{OVERLAY}": json.dumps({"resources": ["../base"], "patches": PATCHES})},
    ),
}
UNDETERMINED = {
    "invalid YAML": (KUSTOMIZE, {OVERLAY: "resources: ["}),
    "remote base": (KUSTOMIZE, {OVERLAY: "resources: ['https://example.com/acme/deploy//other']"}),
    "link loop": (PLAIN, {"plain/a": Link("b"), "plain/b": Link("a")}),
    "link to the root": (PLAIN, {"plain/a": Link("..")}),
    "jsonnet": (PLAIN, {"plain/main.jsonnet": "{}"}),
    "plugin": (PLAIN, declare("argocd", source={"repoURL": URL, "path": "plain", "plugin": {}})),
}


@pytest.mark.parametrize("case", READERS | UNDETERMINED)
def test_reads(scenario, forge, case):
    fields, files = (READERS | UNDETERMINED)[case]
    forge.repository.commit({FILE: "a: 1\n", "other-2/values.yaml": "a: 2\n"} | files)
    reads = (
        BranchScan(lambda: None).read(use_repository(scenario, forge.url, **fields)).possible_reads
    )
    assert intersect_paths([FILE], reads)
    assert bool(intersect_paths(["other-2"], reads)) == (case in UNDETERMINED)
