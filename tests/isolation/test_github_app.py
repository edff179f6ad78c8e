"""A project writes as the GitHub App only in the repositories that were granted to it."""

import pytest

from catalog.errors import InvalidInput
from common.github_access import GITHUB_APP, AppAccessDenied, AppGrant
from deployments.actions.set_target import TargetSpec, set_target
from models_registry.actions.set_trigger import TriggerSpec, create_trigger
from tests import factories
from tests.deployments.executors.gitops.scenario import PLAIN
from tests.integrations.github_app.conftest import github
from tests.integrations.github_app.helpers import (
    CREATE_TOKEN,
    add_app_trigger,
    assign,
    build_workflow_url,
    register,
)

__all__ = ["github"]


@pytest.fixture
def projects(db, github):
    """Lending may write to acme/lending. Payments may only read acme/payments."""
    github.repositories["acme/lending"] = 8
    github.permissions |= dict.fromkeys(("actions", "contents", "pull_requests"), "write")
    register(github)
    payments, lending = factories.project("payments"), factories.project("lending")
    assign(payments)
    assign(lending, "acme/lending", grants=list(AppGrant))
    github.calls.clear()
    return payments, lending


def save_deployment_trigger(project, github, repository):
    add_app_trigger(project.environments.get(name="staging"), github, repository)


def save_retraining_trigger(project, github, repository):
    spec = TriggerSpec(kind="github", address=build_workflow_url(github, repository), ref="main")
    create_trigger(project, None, spec, by=factories.admin())


def save_gitops_target(project, github, repository):
    spec = TargetSpec(
        executor="gitops",
        repository_url=f"{github.url}/{repository}.git",
        pull_requests="github",
        **PLAIN,
    )
    set_target(project.environments.get(name="staging"), spec, by=factories.admin())


@pytest.mark.parametrize(
    "save", [save_deployment_trigger, save_retraining_trigger, save_gitops_target]
)
def test_setting_needs_the_projects_own_grant(projects, github, save):
    payments, lending = projects
    messages = set()
    for repository in ("acme/payments", "acme/lending", "acme/unknown"):
        with pytest.raises(InvalidInput) as error:
            save(payments, github, repository)
        messages.add(error.value.message.replace(repository, ""))
    assert len(messages) == 1  # it does not reveal that another project has the repository
    save(lending, github, "acme/lending")


@pytest.mark.parametrize("grant", list(AppGrant))
def test_no_token_is_issued_for_another_project_repository_or_host(projects, github, grant):
    payments, lending = projects
    own = f"{github.api_url}/repos/acme/lending"
    for project, url in [
        (payments, own),
        (payments, f"{github.api_url}/repos/acme/payments"),
        (lending, f"{github.api_url}/repos/acme/payments"),
        (lending, f"{own}/../payments"),
        (lending, "https://github.example.com/api/v3/repos/acme/lending"),
    ]:
        with pytest.raises(AppAccessDenied):
            GITHUB_APP.load().fetch_token(project.pk, url, grant, {"contents": "read"})
    assert not github.received(CREATE_TOKEN)


def test_one_grant_does_not_include_the_other(projects, github):
    _, lending = projects
    assign(lending, "acme/lending", grants=["gitops"])
    with pytest.raises(InvalidInput, match="Start workflows"):
        save_deployment_trigger(lending, github, "acme/lending")
