"""Write access to a repository allows acting as its CI, so one superuser cannot grant it alone."""

import pytest

from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.secrets.actions import set_secret
from common.github_access import AppGrant
from deployments.actions.set_target import TargetSpec, set_target
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.github_app.models import RepositoryAssignment
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.deployments.executors.gitops.scenario import PLAIN
from tests.integrations.ci_gates.test_clearance import browser
from tests.integrations.github_app.conftest import app, github, world
from tests.integrations.github_app.helpers import add_app_trigger, assign, build_workflow_url

__all__ = ["app", "github", "world"]


@pytest.fixture
def protected(world, app):
    assign(world.project, prefix="payments/")
    update_environment(world.production, protected=True, by=factories.admin())
    return world


def get_grants(project):
    return RepositoryAssignment.objects.get(project=project).grants


@pytest.mark.parametrize("grant", list(AppGrant))
def test_grant_needs_a_second_person_and_its_removal_does_not(protected, grant):
    project = protected.project
    change = proposed(lambda: assign(project, prefix="payments/", grants=[grant]))
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=factories.admin())
    assert get_grants(project) == []

    approve_config_change(change, by=protected.oskar)
    assert get_grants(project) == [grant]
    proposed(lambda: assign(project, prefix="", grants=[]))
    assign(project, prefix="payments/", grants=[])
    assert get_grants(project) == []


@pytest.mark.parametrize("grant", list(AppGrant))
def test_unprotected_project_is_no_way_into_the_repository(protected, grant):
    side = factories.project("side-door")
    assign(side, prefix="mine/")
    change = proposed(lambda: assign(side, prefix="mine/", grants=[grant]))
    assert get_grants(side) == []

    page = browser(protected.oskar).get(change.get_absolute_url()).text
    assert "acme/payments" in page and "side-door" not in page.lower()
    approve_config_change(change, by=protected.oskar)
    assert get_grants(side) == [grant]


@pytest.mark.parametrize("use", ["trust", "build", "trigger", "gitops"])
def test_repository_is_protected_without_an_assignment(world, app, github, use):
    admin, clone_url = factories.admin(), f"{github.url}/Acme/payments.git"
    set_secret(world.project, name="own", value="x", hosts=["127.0.0.1"], by=admin)
    trigger = {"kind": "github", "address": build_workflow_url(github), "ref": "main"}
    specs = {
        "trigger": TargetSpec(executor="pipeline", trigger=trigger | {"secret": "own"}),
        "gitops": TargetSpec(executor="gitops", repository_url=clone_url, **PLAIN),
    }
    set_target(world.production, specs.get(use, TargetSpec(executor="manual")), by=admin)
    if use == "trust":
        create_oidc_trust(
            factories.service_account(world.project, "builder"),
            issuer="https://git.example.test/_services/token",
            kind="github",
            claims={"repository_id": "7", "repository_owner_id": "1", "ref": "refs/tags/*"},
            check_issuer=False,
            by=admin,
        )
    if use == "build":
        factories.version(world.project, repository=clone_url, commit="a" * 40)
    update_environment(world.production, protected=True, by=admin)

    side = factories.project("side-door")
    proposed(lambda: assign(side, grants=["gitops"]))
    github.repositories["acme/payments-docs"] = 8
    assert assign(side, "acme/payments-docs", grants=["gitops"]).grants == ["gitops"]


def test_using_a_grant_in_a_protected_target_needs_a_second_person(protected, github):
    project = protected.project
    approved(lambda: assign(project, prefix="payments/", grants=["triggers"]), by=protected.oskar)
    approved(lambda: add_app_trigger(protected.production, github), by=protected.oskar)
