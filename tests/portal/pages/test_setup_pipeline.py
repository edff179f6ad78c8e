"""The generated pipeline's file, tokens and update notes."""

import pytest
from rest_framework.test import APIClient

from catalog.actions.update_environment import update_environment
from catalog.models import ApiToken, ConfigChange, Project
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Target
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from tests import factories
from tests.integrations.ci_gates.test_clearance import browser

STEP, PAGE = "/projects/payments/set-up/pipeline/", "/projects/payments/pipeline/"
SYSTEMS = [kind for kind, system in CI_SYSTEMS.items() if not system.is_script]


@pytest.fixture
def admin(cached_world):
    set_target(cached_world.production, TargetSpec(executor="pipeline"), by=factories.admin())
    return browser(factories.admin())


def test_workflow_can_have_another_name(admin):
    fields = {"system": "github", "use_token": "on"}
    for invalid in ("ci/release.yml", "release", ".github/workflows/a b.yml", "../a.yml"):
        assert admin.post(STEP, fields | {"file": invalid}).status_code == 422

    admin.post(STEP, fields | {"file": "gatehouse.yml"})
    assert ".github/workflows/gatehouse.yml" in Project.objects.get().pipeline_files
    assert "<code>.github/workflows/gatehouse.yml</code>" in admin.get(PAGE).text
    assert "<code>Jenkinsfile</code>" in admin.get(f"{PAGE}?system=jenkins").text
    trigger = {"kind": "github", "address": "acme/payments", "ref": "main", "secret_value": "x"}
    admin.post(f"{PAGE}trigger/", trigger)
    address = Target.objects.get(executor="pipeline").options["trigger"]["address"]
    assert address.endswith("/actions/workflows/gatehouse.yml")

    assert "The trigger starts" not in admin.get(PAGE).text
    admin.post(STEP, fields | {"file": "deploy.yml"})
    assert "The trigger starts <code>gatehouse.yml</code>" in admin.get(PAGE).text


def test_files_that_gitlab_includes_count_as_source_paths(admin):
    admin.post(STEP, {"system": "gitlab", "use_token": "on", "file": "ignored.yml"})
    files = Project.objects.get().pipeline_files
    assert {".gitlab-ci.yml", ".gitlab/ci/jobs.yml"} <= set(files) and "ignored.yml" not in files
    assert "on_new_commit: none" in admin.get(PAGE).text


@pytest.mark.parametrize("kind", SYSTEMS)
def test_deployment_job_gets_a_token_that_only_deploys(cached_world, admin, kind):
    update_environment(cached_world.production, protected=True, by=factories.admin())
    context = admin.post(STEP, {"system": kind, "use_token": "on"}).context
    marker = "gatehouse-deploy'" if kind == "jenkins" else "GATEHOUSE_DEPLOY_TOKEN"
    before, _, manual_job = context["snippet"].text.replace("_req", "-req").partition("un-request")
    assert marker in manual_job and marker not in before

    job = APIClient(HTTP_AUTHORIZATION=f"Bearer {context['deploy_token']}")
    assert job.post("/api/v1/projects/payments/artifact-versions/", {}).status_code == 403
    first, second = ConfigChange.objects.pending().order_by("-pk")[:2]
    assert first.review and first.review == second.review


def test_shell_script_needs_one_token(admin):
    admin.post(STEP, {"system": "shell"})
    assert ApiToken.objects.filter(user__username="payments-ci").count() == 1


@pytest.mark.parametrize("kind", SYSTEMS)
def test_page_says_what_to_update_until_the_connection_is_saved(admin, kind):
    stored_by_0_6 = {"system": kind, "running_version": "", "build_output": "image.json"}
    Project.objects.update(pipeline_settings=stored_by_0_6)
    page = admin.get(PAGE).text
    assert "Recommended update" in page and "GATEHOUSE_DEPLOY_TOKEN" not in page
    admin.post(STEP, {"system": kind, "use_token": "on"})
    assert "Recommended update" not in admin.get(PAGE).text


@pytest.mark.parametrize(
    ("kind", "hint"), [("github", "GitHub App"), ("jenkins", "basic-branch-build-strategies")]
)
def test_waiting_wizard_says_why_no_build_may_arrive(admin, kind, hint):
    response = admin.post(STEP, {"system": kind, "use_token": "on"})
    [step] = [row for row in response.context["steps"] if row["step"].name == "pipeline"]
    assert hint in " ".join(step["standing"].messages)
    assert "If hosted runners cannot reach" in response.text
