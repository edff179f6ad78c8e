"""Validate the sample pipelines against the vendors' schemas, as bundled with check-jsonschema."""

import json

import pytest
from check_jsonschema import main
from click.testing import CliRunner

from catalog.actions.update_environment import update_environment
from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_identity.pipelines import render_pipeline
from integrations.ci_identity.pipelines.jobs import SIGN_IN
from integrations.ci_identity.pipelines.plan import PipelinePlan
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from tests import factories
from tests.integrations.cli.ci_jobs import PIPELINES, render_component

SCHEMAS = {
    "github": "github-workflows",
    "gitlab": "gitlab-ci",
    "circleci": "circle-ci",
    "azure": "azure-pipelines",
    "buildkite": "buildkite",
}


def validate(tmp_path, schema, *texts):
    paths = [tmp_path / f"{number}.yml" for number in range(len(texts))]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text)
    options = ["--builtin-schema", f"vendor.{schema}", "--regex-variant", "nonunicode"]
    if schema == "azure-pipelines":
        options += ["--data-transform", schema]
    result = CliRunner().invoke(main, [*options, *map(str, paths)])
    assert result.exit_code == 0, result.output


def remove_outage_handling(text):
    """Only this differs by mode, because an enforced environment gets no new build during an outage."""
    marks = ("GATEHOUSE_FAIL_OPEN:-", "failed_open", "Gatehouse is down")
    return [line for line in text.splitlines() if not any(mark in line for mark in marks)]


@pytest.mark.parametrize("kind", list(SCHEMAS))
def test_pipeline_and_its_variants_are_valid(db, tmp_path, kind):
    project = factories.project("shop", environments=[("1-qa", "testing"), ("on", "production")])
    project.pipeline_settings = {"running_version": "1.10"}
    first = project.environments.get(name="1-qa")
    set_target(first, TargetSpec(executor="pipeline"), by=factories.admin())
    update_environment(first, report_only=True, by=factories.admin())
    texts = [
        CI_SYSTEMS[kind].render(PipelinePlan(project), uses_oidc=oidc) for oidc in (True, False)
    ]
    assert "deploy 1-qa" in texts[0] and "request on --wait" in texts[0]
    update_environment(first, report_only=False, by=factories.admin())
    texts.append(CI_SYSTEMS[kind].render(PipelinePlan(project), uses_oidc=True))
    assert remove_outage_handling(texts[-1]) == remove_outage_handling(texts[0])
    order = ("request 1-qa --wait --for queued", SIGN_IN, "exec ./deploy.sh 1-qa", "deploy 1-qa")
    assert sorted(order, key=texts[0].index) == list(order)
    project.pipeline_settings["branch"] = "release/1.x"
    texts.append(CI_SYSTEMS[kind].render(PipelinePlan(project), uses_oidc=True))
    assert '"release/1.x"' in texts[-1]
    texts.append(render_pipeline(kind, "shop"))
    project.pipeline_settings |= {"build_output": "dist/*.whl", "build_store": "s3://builds"}
    trigger = {"kind": "webhook", "address": "https://ci.example.com/", "secret": "shop"}
    set_target(first, TargetSpec(executor="pipeline", trigger=trigger), by=factories.admin())
    texts.append(CI_SYSTEMS[kind].render(PipelinePlan(project), uses_oidc=True))
    assert "--wait" not in texts[-1] and "--fetch --verify 'dist/*.whl'" in texts[-1]
    for is_model_only in (False, True):
        project.pipeline_settings |= {"model": "churn", "is_model_only": is_model_only}
        texts.append(CI_SYSTEMS[kind].render(PipelinePlan(project), uses_oidc=True))
        assert "--kind model --name churn" in texts[-1]
    validate(tmp_path, SCHEMAS[kind], *(part for text in texts for part in text.split("\n---\n")))


def test_action_is_valid(tmp_path):
    validate(tmp_path, "github-actions", (PIPELINES / "github-action/action.yml").read_text())


def test_component_is_valid(tmp_path):
    header = (PIPELINES / "gitlab-component/gatehouse.yml").read_text().partition("\n---\n")[0]
    validate(tmp_path, "gitlab-ci", header, render_component(), render_component(needs=["build"]))
    job = json.loads(render_component(needs=["build"]))["gatehouse-deploy"]
    assert job["needs"] == ["gatehouse-release", "build"]
