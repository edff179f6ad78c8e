"""Environments of several projects on one branch."""

import json

import pytest

from catalog.actions.decide_config_change import approve_config_change, reject_config_change
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.models import Environment, User
from catalog.secrets.actions import set_secret
from deployments.actions.set_target import TargetSpec, set_target
from deployments.executors.gitops.config import Config
from deployments.executors.gitops.git import open_clone
from deployments.executors.gitops.reconcilers import RECONCILERS
from deployments.executors.gitops.shared_files import require_reviewed_files
from deployments.executors.port import PermanentError
from deployments.models import Target
from deployments.tasks import check_destinations
from models_registry.models import Finding
from releases.actions.withdraw import withdraw
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.deployments.executors.gitops.scenario import HELM, PLAIN, turn
from tests.deployments.executors.gitops.test_side_effects import deploy, needs_helm
from tests.deployments.protection.test_shared_destinations import is_protected
from tests.support.api_clients import create_api_client
from tests.support.fake_forge import TOKEN
from tests.support.fake_reconcilers import build_object
from tests.support.git_repository import FILES, KUSTOMIZATION

pytestmark = needs_helm
READS_STAGING = {"lending/kustomization.yaml": "resources: [../staging]\n"}


class Tenant:
    """A project with two administrators, and one of its environments."""

    def __init__(self, forge, name, environment=None):
        self.forge, self.name = forge, name
        self.environment = environment or factories.project(name).environments.get(
            name="production"
        )
        project = self.environment.project
        self.owner, self.reviewer = (
            factories.member(f"{role}{self.environment.pk}", project, "project-admin")
            for role in ("owner", "reviewer")
        )
        set_secret(project, name="git", value=TOKEN, hosts=["127.0.0.1"], by=self.owner)
        self.fields = {
            "executor": "gitops",
            "repository_url": forge.url,
            "git_secret": "git",
            "manifest_format": "kustomize",
            "manifest_path": name,
        }
        forge.repository.commit({f"{name}/kustomization.yaml": KUSTOMIZATION})

    def save(self, **fields):
        self.fields |= fields
        set_target(self.environment, TargetSpec(**self.fields), by=self.owner)
        return self

    def protect(self):
        update_environment(self.environment, protected=True, by=self.owner)
        return self

    def findings(self):
        check_destinations(self.environment.project_id)
        return Finding.objects.open().filter(environment=self.environment).count()

    def check_push(self):
        config = Config.of(Target.objects.get(environment=self.environment))
        with open_clone(config.get_remote()) as clone:
            require_reviewed_files(config, clone, clone.fetch("main"), is_recovery=False)


@pytest.fixture
def staging(scenario, forge):
    return Tenant(forge, "staging", scenario.staging)


@pytest.fixture
def lending(scenario, forge):
    return Tenant(forge, "lending").save().protect()


def test_three_projects_deploy_their_own_directories(scenario, forge, staging):
    teams = [Tenant(forge, "lending"), Tenant(forge, "cards"), staging]
    for team in teams:
        environment = team.environment
        url = f"/api/v1/projects/{environment.project.slug}/environments/{environment.name}/target/"
        team.fields["pull_requests"] = "github"
        assert create_api_client(team.owner).put(url, team.fields).status_code == 200
        team.protect()
    change = approved(
        lambda: staging.save(timeout_seconds=99, pull_requests=""), by=staging.reviewer
    )
    assert change.state == "applied"
    deploy(scenario)
    assert [team.findings() for team in teams] == [0, 0, 0]


@pytest.mark.parametrize(
    ("fields", "path"), [({}, "production"), (PLAIN, "plain-2"), (HELM, "values/production.yaml")]
)
def test_staging_and_production_share_a_branch(scenario, forge, staging, fields, path):
    forge.repository.commit({"values/production.yaml": FILES["values/staging.yaml"]})
    Tenant(forge, "production", scenario.production).save(
        **fields | {"manifest_path": path}
    ).protect()
    staging.save(**fields)
    deploy(scenario)
    assert not is_protected(scenario.staging)


def test_each_affected_project_gives_one_approval(forge, staging, lending, client):
    cards = Tenant(forge, "cards").save().protect()
    unrelated = Tenant(forge, "search").save(**PLAIN).protect()
    change = proposed(lambda: staging.save(manifest_path="base"))
    url = f"/api/v1/config-changes/{change.pk}/approve/"
    assert create_api_client(unrelated.owner).post(url, {}).status_code == 404
    assert create_api_client(lending.owner).post(url, {}).json()["state"] == "pending"
    with pytest.raises(NotPermitted, match="already approved"):
        approve_config_change(change, by=lending.reviewer)
    change.refresh_from_db()
    assert lending.reviewer.pk not in change.notified_ids
    for user in (staging.owner, cards.owner):
        client.force_login(user)
        page = client.get(change.get_absolute_url()).text
        assert "Waiting for approval from 1 project." in page
        assert "lending" not in page
        assert lending.owner.username not in page.lower()

    assert create_api_client(cards.owner).post(url, {}).json()["state"] == "applied"
    assert is_protected(staging.environment)
    staging.check_push()
    for edit in ({"timeout_seconds": 99}, {"chart_release": "api"}, {"manifest_path": "staging"}):
        assert (
            approved(lambda edit=edit: staging.save(**edit), by=staging.reviewer).state == "applied"
        )
    assert is_protected(staging.environment)


def test_approval_of_a_deactivated_reviewer_does_not_count(forge, staging, lending):
    cards = Tenant(forge, "cards").save().protect()
    change = approved(lambda: staging.save(manifest_path="base"), by=lending.owner)
    User.objects.filter(pk=lending.owner.pk).update(is_active=False)
    assert approve_config_change(change, by=cards.owner).state == "pending"
    assert reject_config_change(change, by=lending.reviewer).state == "rejected"


def test_only_a_wider_path_extends_an_overlap(forge, staging):
    staging.save(manifest_format="manifests", manifest_path="base")
    Tenant(forge, "lending").save().protect()
    staging.save(manifest_path="base/api.yaml")
    proposed(lambda: staging.save(manifest_path="base"))


def test_reading_a_protected_environments_files_needs_its_reviewer(forge, staging, lending):
    forge.repository.commit({"staging/kustomization.yaml": "resources: [../lending]\n"})
    assert approved(staging.save, by=lending.reviewer).state == "applied"


@pytest.mark.parametrize("remedy", ["review", "commit"])
def test_later_overlap_blocks_the_writer(scenario, forge, staging, lending, remedy):
    staging.save()
    forge.repository.commit(READS_STAGING)
    [reason] = scenario.submit().blocking
    assert "protected environment now reads staging" in reason
    assert "lending" not in reason
    assert lending.findings() == 1
    lending.check_push()
    approved(lambda: lending.save(timeout_seconds=99), by=lending.reviewer)
    with pytest.raises(PermanentError, match="now reads"):
        staging.check_push()
    if remedy == "review":
        approved(staging.save, by=lending.reviewer)
    else:
        forge.repository.commit({"lending/kustomization.yaml": KUSTOMIZATION})
    deploy(scenario)
    assert lending.findings() == 0
    assert is_protected(scenario.staging) == (remedy == "review")


@pytest.mark.parametrize("provider", ["", "github"])
def test_overlap_that_appears_during_the_push_stops_it(scenario, forge, staging, lending, provider):
    staging.save(pull_requests=provider)
    request = scenario.request()
    forge.hooks["POST git-receive-pack"] = lambda: not forge.repository.commit(READS_STAGING)
    assert turn(request).state == "failed"
    assert forge.repository.subjects() == []
    assert [pull.state for pull in forge.pulls] == (["closed"] if provider else [])


@pytest.mark.slow
def test_unreadable_neighbor_blocks_a_promotion_but_no_rollback(scenario, forge, staging, lending):
    staging.save()
    good, _ = deploy(scenario), deploy(scenario)
    forge.repository.commit({"lending/kustomization.yaml": "resources: ["})
    assert "may read staging" in scenario.submit().blocking[0]
    deploy(scenario, release=good.release, kind="rollback")


@pytest.mark.parametrize("event", ["protection", "upgrade"])
def test_older_overlap_opens_a_finding_and_blocks_nothing(forge, staging, event):
    lending = Tenant(forge, "lending").save()
    cards = Tenant(forge, "cards").save().protect()
    staging.save()
    forge.repository.commit(READS_STAGING)
    lending.protect()
    if event == "upgrade":
        Target.objects.update(repository_history=None)
    staging.check_push()
    assert (lending.findings(), cards.findings()) == (1, 0)
    staging.save(timeout_seconds=99).check_push()


def test_unreachable_repository_overlaps(forge, staging, lending):
    cards = Tenant(forge, "cards").save()
    forge.repository.path.rename(forge.repository.path.with_name("moved"))
    assert "could not narrow down" in str(proposed(staging.save).diff)
    cards.save(timeout_seconds=99)
    proposed(lambda: cards.save(manifest_path="elsewhere"))
    assert lending.findings() == 0


def serve_reconciler(scenario, forge, kind, path):
    """Let the forge's server respond as the cluster too. Return the target's fields."""
    live = json.dumps(build_object(kind, "lending", forge.url))
    for default in (': "plain"', ': "chart"'):
        live = live.replace(default, f': "{path}"')
    forge.files[RECONCILERS[kind].get_path("lending/api")] = live.encode()
    cluster = scenario.cluster(f"http://127.0.0.1:{forge.port}")
    return {
        "cluster": cluster,
        "namespace": "lending",
        "reconciler": kind,
        "reconciler_name": "lending/api",
    }


@pytest.mark.parametrize("kind", RECONCILERS)
def test_reconcilers_path_is_rechecked(scenario, forge, staging, kind):
    Tenant(forge, "lending").save(**serve_reconciler(scenario, forge, kind, "lending")).protect()
    staging.save().check_push()
    forge.hooks["GET api"] = lambda: 503
    staging.check_push()
    forge.hooks["GET api"] = lambda: 403
    with pytest.raises(PermanentError, match="may read"):
        staging.check_push()
    staging.check_push()
    serve_reconciler(scenario, forge, kind, "./")
    with pytest.raises(PermanentError, match="now reads"):
        staging.check_push()
    proposed(staging.save)


def test_reconciler_of_a_new_target_blocks_only_that_target(scenario, forge, staging):
    staging.save().protect()
    lending = Tenant(forge, "lending").protect()
    fields = serve_reconciler(scenario, forge, "flux", "./")
    approved(lambda: lending.save(**fields), by=lending.reviewer)
    forge.hooks["GET api"] = lambda: 403
    staging.check_push()
    with pytest.raises(PermanentError, match="The reconciler reads"):
        lending.check_push()
    staging.check_push()
    approved(lending.save, by=staging.reviewer)
    lending.check_push()
    staging.check_push()


@pytest.mark.slow
def test_neighbors_commit_does_not_block_a_protected_rollback(scenario, forge, staging, lending):
    staging.save()
    good = deploy(scenario)
    before = forge.repository.read("staging/kustomization.yaml")
    deploy(scenario)
    forge.repository.commit(READS_STAGING)
    assert "now reads staging" in scenario.submit(kind="emergency").blocking[0]
    unprotected = scenario.submit(release=good.release, kind="rollback")
    assert "now reads staging" in unprotected.blocking[0]
    withdraw(unprotected.number, by=factories.admin())
    Environment.objects.filter(pk=staging.environment.pk).update(protected=True)
    deploy(scenario, release=good.release, kind="rollback")
    assert forge.repository.read("staging/kustomization.yaml") == before
    assert lending.findings() == 1
