"""Standard changes and approval-free rollbacks may change only what their exemption names."""

import pytest
import yaml

from tests import factories
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, PLAIN, use_repository
from tests.deployments.rendering.shop import ONE_APPROVAL
from tests.deployments.scenario import run
from tests.support.git_repository import DEPLOYMENT, FILES, IMAGE
from tests.support.programs import find_program

DOCS = "registry.example.com/docs"
VALUES = "values/staging.yaml"
needs_helm = pytest.mark.requires(find_program("helm"), reason="helm is not installed")


def deploy(scenario, *versions, **fields):
    request = scenario.request(*versions, **fields)
    assert run(request).state == "succeeded"
    return request


def allow(scenario, **standard):
    factories.person("wanda")  # the author of every version
    rules = {"standard": {"largest_jump": "patch", **standard}, "rollback": {"approvals": []}}
    scenario.policy("free", approvals=ONE_APPROVAL, **rules)


def assert_needs_approval(request, reason):
    assert request.state == "awaiting_approval", request.blocking
    assert reason in " ".join(request.notices)


def add_docs(forge):
    docs = (
        DEPLOYMENT.replace(IMAGE, DOCS).replace("api", "docs").replace("docsVersion", "apiVersion")
    )
    template = docs.replace(f"{DOCS}:0.9", "{{ .Values.docs.image }}")
    forge.repository.commit(
        {
            "plain/docs.yaml": docs,
            "base/docs.yaml": docs,
            "base/kustomization.yaml": "resources: [api.yaml, docs.yaml]\n",
            "chart/templates/docs.yaml": template,
            VALUES: f"{FILES[VALUES]}docs:\n  image: {DOCS}:0.9\n",
        }
    )


@pytest.mark.parametrize("layout", [PLAIN, pytest.param(KUSTOMIZE, marks=needs_helm)])
def test_image_written_to_another_workload_needs_approval(scenario, forge, layout):
    add_docs(forge)
    use_repository(scenario, forge.url, **layout)
    api = scenario.version(version="1.0.0")
    deploy(scenario, api, scenario.version("docs", "1.0.0"))
    allow(scenario, touches={"artifacts": ["docs"]})
    untested = scenario.version("docs", "1.0.1", uri=IMAGE)
    swapped = scenario.version(version="1.0.1", digest=api.digest, uri=DOCS)
    reason = "It replaces the image of another artifact in Deployment/api"
    assert_needs_approval(scenario.submit(untested, swapped), reason)
    assert scenario.submit(scenario.version("docs", "1.0.2"), api).state == "queued"


@needs_helm
def test_values_are_compared_with_the_file(scenario, forge):
    use_repository(scenario, forge.url, **HELM)
    deploy(scenario, scenario.version(version="1.0.0"))
    allow(scenario)
    wiping = scenario.submit(scenario.version(version="1.0.1"), values={})
    assert_needs_approval(wiping, "It overwrites values that were set in Git: replicas.")


@pytest.mark.slow
@needs_helm
def test_version_in_labels_and_job_names_is_no_side_effect(scenario, forge):
    job = """
apiVersion: batch/v1
kind: Job
metadata:
  name: migrate-{{ .Values.image.tag | splitList "@" | first | replace "." "-" }}
  labels: {version: {{ .Values.image.tag | replace "@" "_" | replace ":" "-" | trunc 63 | quote }}}
  annotations: {checksum/values: {{ toJson .Values | sha256sum | quote }}}
spec:
  template:
    spec:
      containers: [{name: app, image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"}]
"""
    forge.repository.commit({"chart/templates/job.yaml": job})
    use_repository(scenario, forge.url, **HELM)
    good = deploy(scenario, scenario.version(version="1.0.0"))
    allow(scenario)
    deploy(scenario, scenario.version(version="1.0.1"))
    assert scenario.submit(release=good.release, kind="rollback").state == "queued"


@pytest.mark.slow
@needs_helm
def test_rollback_keeps_other_artifacts_and_later_commits(scenario, forge):
    add_docs(forge)
    forge.repository.replace(VALUES, "'0.9'", "'1.0.0'")
    use_repository(scenario, forge.url, **HELM)
    deploy(scenario, scenario.version(version="1.0.0"), scenario.version("docs", "1.0.0"))
    good = deploy(scenario, scenario.version(version="1.0.1"))
    deploy(scenario, scenario.version(version="1.0.2"))
    docs = scenario.version("docs", "1.0.1")
    values = yaml.safe_load(forge.repository.read(VALUES))
    deploy(scenario, docs, values=values | {"replicas": 3})
    allow(scenario)
    forge.repository.replace(VALUES, "replicas: 3", "replicas: 9")

    deploy(scenario, release=good.release, kind="rollback")

    assert "replicas: 9" in forge.repository.read(VALUES)
    assert docs.digest in forge.repository.read(VALUES)


@pytest.mark.slow
@needs_helm
def test_rollback_of_requested_values_needs_no_approval(scenario, forge):
    forge.repository.replace(VALUES, "replicas: 2", "login: true\nreplicas: 2")
    use_repository(scenario, forge.url, **HELM)
    good = deploy(scenario, scenario.version(version="1.0.0"))
    deploy(scenario, scenario.version(version="1.0.1"), values={"replicas": 5})
    allow(scenario)
    deploy(scenario, scenario.version(version="1.0.2"), values={"replicas": 5})
    deploy(scenario, release=good.release, kind="rollback")
    assert "login: true" in forge.repository.read(VALUES)
