"""The trigger is part of the target, under its protection and secret rules."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.models import ConfigChange
from catalog.protection.errors import ApprovalRequired
from catalog.secrets.actions import set_secret
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Target
from integrations.git_providers.actions.add_repository import add_repository
from tests import factories
from tests.deployments.pipeline_triggers.scenario import add_trigger, build_trigger, sweep_after
from tests.integrations.ci_gates.test_clearance import browser
from tests.support.api_clients import create_api_client

TARGET = "/api/v1/projects/payments/environments/staging/target/"
FORM = "/projects/payments/pipeline/trigger/"


def put(trigger):
    client = create_api_client(factories.admin())
    return client.put(TARGET, {"executor": "pipeline", "trigger": trigger}, format="json")


def test_invalid_trigger_is_rejected(world, tool):
    set_secret(
        factories.project("lending"),
        name="theirs",
        value="x",
        hosts=["127.0.0.1"],
        by=factories.admin(),
    )
    for changes, message in [
        ({"kind": "airflow"}, "one of"),
        ({"kind": ["github"]}, "one line"),
        ({"url": "x"}, "Unknown key"),
        ({"shared": "yes"}, "true or false"),
        ({"ref": ""}, "branch or tag"),
        ({"kind": "webhook"}, "Remove"),
        ({"address": ""}, "address"),
        ({"address": tool.url}, "Invalid URL"),
        ({"address": f"https://other.example.com{tool.path}"}, "other.example.com"),
        ({"secret": "theirs"}, "Secrets page"),
        ({"secret": "payments./../x"}, "name of a project secret"),
    ]:
        response = put(build_trigger(tool) | changes)
        assert message in " ".join(response.json()["errors"]["trigger"]), changes
    assert put(build_trigger(tool)).json()["trigger"] == build_trigger(tool)


def test_protection_covers_the_trigger_and_its_secret(world, tool):
    update_environment(world.staging, protected=True, by=factories.admin())
    assert put(build_trigger(tool) | {"ref": "mine"}).status_code == put({}).status_code == 202
    with pytest.raises(ApprovalRequired):
        set_secret(world.project, name="trigger", value="mine", by=factories.admin())


@pytest.mark.parametrize("kind", ["webhook"])
def test_key_is_shared_with_triggers_but_not_with_a_protected_webhook_target(world, tool):
    admin = factories.admin()
    add_trigger(world.production, tool, "webhook")
    update_environment(world.production, protected=True, by=admin)
    assert put({}).status_code == put(build_trigger(tool, "webhook")).status_code == 200
    with pytest.raises(ApprovalRequired):
        set_target(
            world.staging,
            TargetSpec(executor="webhook", webhook_url=tool.url, webhook_secret="trigger"),
            by=admin,
        )


def test_form_accepts_the_urls_that_people_copy(world):
    add_repository(
        world.project,
        address="https://example.com/gitlab/acme/api",
        gitlab_url="https://example.com/gitlab",
        by=factories.admin(),
    )
    github = "repos/acme/orders/actions/workflows"
    for kind, entered, address in [
        (
            "github",
            "https://github.com/acme/orders/tree/main",
            f"https://api.github.com/{github}/release.yml",
        ),
        (
            "github",
            "git@github.com:acme/orders.git",
            f"https://api.github.com/{github}/release.yml",
        ),
        (
            "github",
            "https://git.example.com/acme/orders/actions/workflows/cd.yml",
            f"https://git.example.com/api/v3/{github}/cd.yml",
        ),
        (
            "gitlab_inputs",
            "https://gitlab.com/acme/api/orders/-/pipelines",
            "https://gitlab.com/api/v4/projects/acme%2Fapi%2Forders",
        ),
        (
            "azure",
            "https://dev.azure.com/acme/Order Desk/_build?definitionId=7&_a=summary",
            "https://dev.azure.com/acme/Order%20Desk/_apis/pipelines/7",
        ),
        (
            "azure",
            "acme.visualstudio.com/Order%20Desk/_apps/hub/ms.vss-build-web.ci-designer-hub?pipelineId=7",
            "https://acme.visualstudio.com/Order%20Desk/_apis/pipelines/7",
        ),
        (
            "gitlab_inputs",
            "https://example.com/gitlab/acme/api",
            "https://example.com/gitlab/api/v4/projects/acme%2Fapi",
        ),
    ]:
        fields = {"kind": kind, "address": entered, "ref": "main", "secret_value": "a new value"}
        page = browser(factories.admin()).post(FORM, fields, follow=True).text
        assert (
            Target.objects.get(environment=world.staging).options["trigger"]["address"] == address
        )
        assert "--detach" in page and "a new value" not in page


@pytest.mark.parametrize("kind", ["gitlab_inputs"])
def test_trigger_in_a_shared_repository_names_the_project(world, tool):
    fields = build_trigger(tool, "gitlab_inputs") | {"shared": "on"}
    browser(factories.admin()).post(FORM, fields)
    tool.inputs.add("request_project")
    projects = []
    tool.on_start = lambda run, inputs: projects.append(inputs["request_project"])
    world.staging.refresh_from_db()

    world.approve(world.request())
    sweep_after()

    assert projects == ["payments"]


def test_form_names_what_is_missing(world):
    for fields, message in [
        ({"kind": "azure", "address": "https://dev.azure.com/acme/shop/_git/api"}, "definitionId"),
        ({"kind": "gitlab_inputs", "address": "https://gitlab.com/acme/api"}, "Enter a token."),
        ({"kind": "github", "address": "acme/api"}, "Settings &gt; GitHub App"),
    ]:
        assert message in browser(factories.admin()).post(FORM, fields | {"ref": "main"}).text


def test_form_needs_permission_and_one_review(world, tool):
    set_target(world.production, TargetSpec(executor="pipeline"), by=factories.admin())
    update_environment(world.production, protected=True, by=factories.admin())
    fields = build_trigger(tool) | {"secret_value": "a new value"}
    assert browser(world.tom).post(FORM, fields).status_code == 403

    assert browser(world.oskar).post(FORM, fields, follow=True).status_code == 200
    changes = list(ConfigChange.objects.order_by("pk"))
    assert (len(changes), len({row.review for row in changes})) == (2, 1)
    assert not Target.objects.get(environment=world.production).options
    for change in changes:
        approve_config_change(change, by=factories.admin())
    target = Target.objects.get(environment=world.production)
    assert target.options["trigger"] and target.environment.auto_promote
