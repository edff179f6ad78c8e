"""Sharing a destination with a protected environment needs that environment's reviewer."""

import base64
import json

import pytest

from catalog.actions.create_environment import create_environment
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.models import Environment
from catalog.secrets.actions import set_secret
from common.http.addresses import normalize_url
from deployments.actions.check_shared_destinations import check_shared_destinations
from deployments.actions.create_cluster import create_cluster
from deployments.actions.reinstate_environment import reinstate_environment
from deployments.actions.retire_environment import retire_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.actions.update_cluster import update_cluster
from deployments.executors.destinations import Destination
from deployments.executors.gitops.namespaces import check_new_namespaces
from deployments.executors.port import Executor, PermanentError
from deployments.executors.registry import get_executors
from deployments.models import Target
from deployments.protection.repositories import identify_older_targets, require_reviewed_repository
from deployments.rendering import Rendering
from models_registry.actions.change_registry import change_registry
from models_registry.actions.create_registry import RegistrySpec, create_registry
from models_registry.actions.set_environment_alias import set_environment_alias
from models_registry.models import Finding
from models_registry.sync.aliases import get_environment_alias
from tests import factories
from tests.catalog.protection.helpers import approved, proposed
from tests.deployments.executors.gitops.scenario import HELM
from tests.deployments.executors.more_executors.letter.executor import EXECUTOR as LETTER
from tests.support.api_clients import create_api_client
from tests.support.cached_fixtures import cached_fixture
from tests.support.fake_forge import TOKEN, FakeForge

URL = "https://deploy.example.com/hooks/production"
KEY = "the-signing-key-of-production"
MLFLOW = "https://mlflow.example.com"


class TwoProjects:
    """Oskar and Ada administer payments. Mallory and Mike administer another project."""

    def __init__(self):
        self.admin = factories.admin()
        self.project = factories.project()
        self.other = factories.project("lending")
        self.oskar = factories.member("oskar", self.project)
        self.ada = factories.member("ada", self.project, "project-admin")
        self.mallory = factories.member("mallory", self.other, "project-admin")
        self.mike = factories.member("mike", self.other, "project-admin")
        self.production = self.project.environments.get(name="production")
        self.staging = self.project.environments.get(name="staging")
        self.foreign = self.other.environments.get(name="staging")

    def protect(self, environment=None):
        update_environment(environment or self.production, protected=True, by=self.admin)

    def owner(self, environment):
        return self.oskar if environment.project == self.project else self.mallory

    def secret(self, environment, value, hosts=()):
        name, by = f"key-{environment.pk}", self.owner(environment)
        set_secret(environment.project, name=name, value=value, hosts=hosts, by=by)
        return name

    def target(self, environment, executor, **fields):
        spec = TargetSpec(executor=executor, **fields)
        return set_target(environment, spec, by=self.owner(environment))

    def webhook(self, environment, url=URL, key=KEY):
        secret = self.secret(environment, key)
        return self.target(environment, "webhook", webhook_url=url, webhook_secret=secret)

    def gitops(self, environment, url, token=TOKEN, **fields):
        secret = self.secret(environment, token, ["127.0.0.1"])
        fields = {"repository_url": url, "git_secret": secret, **HELM, **fields}
        return self.target(environment, "gitops", **fields)

    def findings(self):
        check_shared_destinations(self.project.pk)
        return list(Finding.objects.open().values_list("sentence", flat=True))


@cached_fixture
def world():
    return TwoProjects()


@pytest.fixture
def with_webhook(world):
    world.webhook(world.production)
    world.protect()
    return world


def is_protected(environment):
    return Environment.objects.get(pk=environment.pk).protected


def test_every_built_in_executor_declares_its_destinations():
    inheriting = [
        kind
        for kind, executor in get_executors().items()
        if type(executor).destinations is Executor.destinations
    ]
    assert inheriting == []


def test_custom_executor_overlaps_when_its_settings_are_equal():
    def destination(value):
        target = Target(executor=LETTER.kind, options={LETTER.fields[0].name: value})
        return LETTER.destinations(target)[0]

    assert destination("a").overlaps(destination("a"))
    assert not destination("a").overlaps(destination("b"))


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (URL, "http://Deploy.Example.com.:443//hooks/x/../%70roduction/;a"),
        ("http://localhost:81", "http://0x7f.1:81/"),
        ("http://[::ffff:10.0.0.1]", "http://167772161"),
    ],
)
def test_spellings_of_a_url_are_equal(first, second):
    assert normalize_url(first) == normalize_url(second)


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [("fraud-*", "churn-*", False), ("fraud-*", "*-v2", True), ("fraud", "fr?ud", True)],
)
def test_name_patterns_overlap_if_a_name_can_match_both(first, second, expected):
    ours, theirs = (Destination("x", "", names=frozenset([name])) for name in (first, second))
    assert ours.overlaps(theirs) is expected


def test_webhook_url_or_key_needs_a_review(with_webhook):
    encoded = "whsec_" + base64.b64encode(KEY.encode() + b"\0").decode()
    for environment in (with_webhook.staging, with_webhook.foreign):
        for url, key in [(f"{URL}/?x=1", "another-key"), (f"{URL}-2", KEY), (f"{URL}-2", encoded)]:
            proposed(lambda: with_webhook.webhook(environment, url, key))  # noqa: B023 -- called at once
    assert Target.objects.count() == 1


def test_other_url_and_key_need_no_review(world):
    world.webhook(world.production, f"{URL}?env=production")
    world.protect()
    world.webhook(world.staging, f"{URL}?env=staging", "another-key")
    assert not is_protected(world.staging)


def test_rotating_a_secret_to_the_protected_value_needs_a_review(with_webhook):
    with_webhook.webhook(with_webhook.foreign, f"{URL}-2", "another-key")
    approved(lambda: with_webhook.secret(with_webhook.foreign, KEY), by=with_webhook.ada)
    assert is_protected(with_webhook.foreign)


def test_only_the_protected_project_reviews_and_neither_learns_of_the_other(with_webhook):
    change = proposed(lambda: with_webhook.webhook(with_webhook.foreign))
    url = f"/api/v1/config-changes/{change.pk}/"
    for user, hidden in [(with_webhook.mallory, "payments"), (with_webhook.ada, "lending")]:
        response = create_api_client(user).get(url)
        assert response.status_code == 200
        assert "the webhook URL" in json.dumps(response.json())
        assert hidden not in json.dumps(response.json())
    assert "staging" not in json.dumps(response.json())
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=with_webhook.mike)

    assert create_api_client(with_webhook.ada).post(f"{url}approve/", {}).status_code == 200
    assert is_protected(with_webhook.foreign)
    assert with_webhook.findings() == []


def test_proposer_is_not_shown_the_other_projects_reviewers(with_webhook, client):
    change = proposed(lambda: with_webhook.webhook(with_webhook.foreign))
    client.force_login(with_webhook.mallory)
    page = client.get(change.get_absolute_url()).content.decode()
    assert "another project" in page
    assert "Can approve" not in page


def test_own_protection_does_not_replace_the_other_reviewer(with_webhook):
    with_webhook.protect(with_webhook.foreign)
    change = proposed(lambda: with_webhook.webhook(with_webhook.foreign))
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=with_webhook.mike)
    approve_config_change(change, by=with_webhook.ada)

    change = proposed(
        lambda: update_environment(with_webhook.foreign, protected=False, by=with_webhook.mallory)
    )
    with pytest.raises(NotPermitted):
        approve_config_change(change, by=with_webhook.mike)


def test_older_overlap_opens_a_finding_until_it_ends(world):
    world.webhook(world.production)
    world.webhook(world.foreign)
    world.protect()
    world.protect(world.foreign)
    (sentence,) = world.findings()
    assert "an environment of another project" in sentence
    assert "lending" not in sentence

    Environment.objects.filter(pk=world.foreign.pk).update(protected=False)
    world.target(world.foreign, "manual")
    assert world.findings() == []


def test_timeout_does_not_extend_an_overlap(world):
    world.webhook(world.production)
    fields = {"webhook_url": URL, "webhook_secret": world.secret(world.foreign, KEY)}
    world.target(world.foreign, "webhook", **fields)
    world.protect()
    world.target(world.foreign, "webhook", **fields, timeout_seconds=77)
    assert len(world.findings()) == 1


def test_reinstating_an_overlapping_environment_needs_a_review(world):
    world.webhook(world.production)
    world.webhook(world.staging)
    retire_environment(world.staging, reason="Unused.", by=world.oskar)
    world.protect()
    approved(lambda: reinstate_environment(world.staging, by=world.oskar), by=world.ada)
    assert is_protected(world.staging)


def test_two_records_of_one_cluster_are_the_same(world, tmp_path, settings):
    settings.KUBERNETES_CREDENTIALS_DIR = str(tmp_path)
    kubeconfig = {
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "k"}}],
        "clusters": [{"name": "k", "cluster": {"server": "https://K8S.example.com:443/"}}],
    }
    (tmp_path / "east.yaml").write_text(json.dumps(kubeconfig))
    east = create_cluster("east", server="https://k8s.example.com", by=world.admin)
    twin = create_cluster("twin", credentials="east.yaml", by=world.admin)
    west = create_cluster("west", server="https://west.example.com", by=world.admin)
    world.target(world.production, "kubernetes", cluster=east, namespace="shop")
    world.protect()

    proposed(lambda: world.target(world.foreign, "kubernetes", cluster=twin, namespace="shop"))
    world.target(world.foreign, "kubernetes", cluster=west, namespace="shop")
    approved(lambda: update_cluster(west, server=east.server, by=world.admin), by=world.ada)
    assert is_protected(world.foreign)


def test_aws_resource_of_another_project_needs_a_review(world):
    def use(environment, function):
        secret = world.secret(
            environment, f"AKIA{environment.pk}:secret", ["lambda.eu-west-1.amazonaws.com"]
        )
        account = {"aws_account": "123456789012", "aws_region": "eu-west-1", "aws_secret": secret}
        world.target(environment, "lambda", **account, functions={"api": function})

    use(world.production, "scorer:live")
    world.protect()
    proposed(lambda: use(world.foreign, "Scorer:live"))
    use(world.foreign, "scorer:test")


def test_alias_in_a_shared_registry_needs_a_review(world):
    def spec(pattern):
        return RegistrySpec(tracking_url=f"{MLFLOW}:443/", name_pattern=pattern)

    own = RegistrySpec(tracking_url=MLFLOW, name_pattern="fraud-*")
    create_registry(world.project, "mlflow", own, by=world.oskar)
    world.protect()
    production = world.other.environments.get(name="production")
    set_environment_alias(production, "champion", by=world.mallory)
    proposed(lambda: create_registry(world.other, "mlflow", spec("*"), by=world.mallory))
    registry = create_registry(world.other, "mlflow", spec("loan-*"), by=world.mallory)
    proposed(lambda: change_registry(registry, spec("fraud-eu"), by=world.mallory))

    set_environment_alias(production, "", by=world.mallory)
    change_registry(registry, spec("*"), by=world.mallory)
    update_environment(production, tier="staging", by=world.mallory)
    update_environment(world.foreign, tier="production", by=world.mallory)
    named = create_environment(world.other, name="champion", tier="testing", by=world.mallory)
    assert [get_environment_alias(row) for row in (world.foreign, named)] == ["", ""]
    approved(lambda: set_environment_alias(named, "champion", by=world.mallory), by=world.ada)
    assert is_protected(named)


def test_workspace_is_part_of_an_alias_destination(world):
    def spec(workspace):
        return RegistrySpec(tracking_url=MLFLOW, workspace=workspace)

    own = create_registry(world.project, "mlflow", spec(""), by=world.oskar)
    world.protect()
    set_environment_alias(world.foreign, "champion", by=world.mallory)
    registry = create_registry(world.other, "mlflow", spec("lending"), by=world.mallory)
    proposed(lambda: change_registry(registry, spec("default"), by=world.mallory))
    proposed(lambda: change_registry(own, spec("fraud"), by=world.oskar))


def test_second_production_environment_does_not_free_the_champion_alias(world):
    world.protect()
    second = create_environment(world.project, name="second", tier="production", by=world.oskar)
    proposed(lambda: set_environment_alias(second, "champion", by=world.oskar))
    proposed(lambda: world.target(world.staging, "alias", alias="champion"))
    world.protect(second)
    assert world.findings() == []


def test_gitops_change_cannot_move_objects_into_a_protected_namespace(world):
    east = create_cluster("east", server="https://east.example.com", by=world.admin)
    west = create_cluster("west", server="https://west.example.com", by=world.admin)
    world.target(world.production, "kubernetes", cluster=east, namespace="shop")
    world.protect()
    before, after = ([{"metadata": {"namespace": name}}] for name in ("test", "shop"))
    for cluster in (None, east):
        target = Target(pk=0, cluster=cluster, namespace="test" if cluster else "")
        with pytest.raises(PermanentError, match="namespace shop"):
            check_new_namespaces(Rendering(before, after), target)
        check_new_namespaces(Rendering(after, after), target)
    check_new_namespaces(Rendering(before, after), Target(pk=0, cluster=west, namespace="test"))


def test_moving_the_registry_of_a_protected_alias_target_needs_a_review(world):
    registry = create_registry(
        world.project, "mlflow", RegistrySpec(tracking_url=MLFLOW), by=world.oskar
    )
    world.target(world.production, "alias")
    world.protect()
    proposed(
        lambda: change_registry(registry, RegistrySpec(tracking_url=f"{MLFLOW}/2"), by=world.oskar)
    )


class TestGit:
    DEFAULTS = {"manifest_path": "chart/values.yaml"}

    @pytest.fixture
    def forges(self, tmp_path):
        """Two addresses of one repository."""
        with FakeForge(tmp_path / "a") as forge, FakeForge(tmp_path / "b") as mirror:
            mirror.repository = forge.repository
            yield forge, mirror

    def test_another_project_in_the_chart_needs_a_review(self, world, forges):
        url = forges[0].url
        world.gitops(world.production, url, pull_requests="github")
        world.protect()
        proposed(lambda: world.gitops(world.foreign, url, **self.DEFAULTS))
        proposed(lambda: world.gitops(world.foreign, url, branch="gatehouse/cr-1-1"))
        world.gitops(world.foreign, url, branch="staging", pull_requests="github")

    def test_repository_is_identified_by_its_history(self, world, forges):
        world.gitops(world.production, forges[0].url)
        world.protect()
        token = f"user:{TOKEN}"
        approved(
            lambda: world.gitops(world.foreign, forges[1].url, token, **self.DEFAULTS), by=world.ada
        )
        require_reviewed_repository(Target.objects.get(environment=world.foreign))

    def test_repository_that_was_unreadable_is_identified_before_use(self, world, forges):
        world.gitops(world.production, forges[0].url)
        world.protect()
        world.gitops(world.foreign, forges[1].url, "wrong-token", **self.DEFAULTS)
        token = f"user:{TOKEN}"
        world.secret(world.foreign, token, ["127.0.0.1"])
        for _ in range(2):
            with pytest.raises(PermanentError, match="same history"):
                require_reviewed_repository(Target.objects.get(environment=world.foreign))
        proposed(lambda: world.gitops(world.foreign, forges[1].url, token, **self.DEFAULTS))

    def test_older_overlap_is_found_and_not_blocked(self, world, forges):
        world.gitops(world.production, forges[0].url)
        target = world.gitops(world.foreign, forges[1].url, f"user:{TOKEN}", **self.DEFAULTS)
        world.protect()
        identify_older_targets(world.project.pk)
        assert len(world.findings()) == 1
        target.refresh_from_db()
        require_reviewed_repository(target)
