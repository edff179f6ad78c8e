"""Settings of Argo CD and Flux that would undo an approved change. tests/argocd has the real controller."""

import json

import pytest

from deployments.executors.port import PermanentError
from deployments.executors.registry import get_executor
from tests.deployments.executors.gitops.charts import APPLICATION_FILE, VALUES, application
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, turn, use_repository
from tests.deployments.executors.gitops.test_side_effects import needs_helm
from tests.support.git_repository import FILES, IMAGE

pytestmark = needs_helm
OVERLAY, CHART = "staging/.argocd-source.yaml", "chart/.argocd-source.yaml"


def images(*references):
    return {"kustomize": {"images": references}}


def parameter(name, value):
    return {"helm": {"parameters": [{"name": name, "value": value}]}}


@pytest.fixture
def configure(scenario, forge):
    def run(fields, path, content):
        files = {
            path: json.dumps(content),
            "apps/api.yaml": application(forge.url, VALUES["parameters"]),
            "values/pinned.yaml": "image: {tag: '0.8'}\n",
        }
        forge.repository.commit(files)
        return use_repository(scenario, forge.url, **fields)

    return run


@pytest.mark.parametrize(
    ("fields", "path", "content"),
    [
        (KUSTOMIZE, OVERLAY, images(f"{IMAGE}:0.9")),
        (KUSTOMIZE, "staging/.argocd-source-api.yaml", images(f"{IMAGE}=mirror.test:5000/api:1")),
        (HELM, CHART, parameter("image.tag", "0.9")),
        (HELM, "chart/.argocd-source-payments.yaml", {"helm": {"values": "image: {tag: old}"}}),
        (HELM, CHART, {"helm": {"valueFiles": ["../values/pinned.yaml"]}}),
        (APPLICATION_FILE, "chart/.argocd-source-api.yaml", parameter("image.tag", "0.9")),
        (APPLICATION_FILE, CHART, parameter("note", "This list replaces the one with the tag.")),
    ],
)
def test_overridden_version_is_found_before_approval(scenario, configure, fields, path, content):
    target = configure(fields, path, content)
    expected = f"{path} overrides spec.template.spec.containers.app.image of Deployment/api"
    with pytest.raises(PermanentError, match=expected):
        get_executor(target).test(target)
    assert expected in " ".join(scenario.submit().blocking)
    with pytest.raises(PermanentError, match=expected):
        get_executor(target).test(target)  # now with the project's own image


@pytest.mark.parametrize(
    ("fields", "path", "content"),
    [
        (KUSTOMIZE, OVERLAY, images("redis:7")),
        (KUSTOMIZE, OVERLAY, images(f"{IMAGE}=mirror.test/api@*")),
        (KUSTOMIZE, OVERLAY, {"kustomize": {"commonAnnotations": {"team": "payments"}}}),
        (KUSTOMIZE, "base/.argocd-source.yaml", images(f"{IMAGE}:0.9")),
        (HELM, CHART, parameter("replicas", "5")),
        (HELM, "chart/.argocd-source-production.yaml", parameter("image.tag", "0.9")),
        (APPLICATION_FILE, CHART, {"helm": {"skipCrds": True}}),
    ],
)
def test_override_of_something_else_blocks_nothing(scenario, configure, fields, path, content):
    target = configure(fields, path, content)
    get_executor(target).test(target)
    assert turn(scenario.request()).state == "succeeded"


def test_overridden_value_blocks_the_request_that_changes_it(scenario, configure):
    configure(HELM, CHART, parameter("replicas", "5"))
    request = scenario.submit(values={"replicas": 3})
    assert "overrides spec.replicas of Deployment/api" in " ".join(request.blocking)


def test_override_that_cannot_be_rendered_warns_the_approver(scenario, configure):
    configure(KUSTOMIZE, OVERLAY, {"kustomize": {"components": ["https://git.test/component"]}})
    [warning] = scenario.request().dry_run["diff"]["warnings"]
    assert f"cannot render {OVERLAY}" in warning


def test_override_after_the_approval_prevents_the_merge(scenario, forge):
    use_repository(
        scenario, forge.url, pull_requests="github", merge_pull_requests=True, **KUSTOMIZE
    )
    forge.rules.required_reviews = 1
    request = scenario.request()
    turn(request)
    forge.repository.commit({OVERLAY: json.dumps(images(f"{IMAGE}:0.9"))})
    forge.rules.approvals = 1
    assert f"{OVERLAY} overrides" in turn(request).reason
    assert (
        forge.repository.read("staging/kustomization.yaml") == FILES["staging/kustomization.yaml"]
    )


def test_numeric_tag_from_image_updater_blocks(scenario, forge, configure):
    """Image Updater writes forcestring in lower case. As a number, the tag would break the schema."""
    schema = {"properties": {"image": {"properties": {"tag": {"type": "string"}}}}}
    forge.repository.commit({"chart/values.schema.json": json.dumps(schema)})
    written = {"name": "image.tag", "value": "20261204", "forcestring": True}
    configure(HELM, CHART, {"helm": {"parameters": [written]}})
    assert "overrides" in scenario.submit(scenario.version()).blocking[0]
