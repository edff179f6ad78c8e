"""The wizard's model path, the project's own policy, and automatic requests for new versions."""

import json
from dataclasses import dataclass
from typing import Any

import pytest
from django.urls import reverse

from catalog.actions.invitations import create_invitation, reserve_assignment
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.models import ConfigChange, Project, User
from catalog.protection.errors import ApprovalRequired
from deployments.runner.deploy import run_deployment
from deployments.runner.model_metrics import refresh_due_metrics
from deployments.targets.connection_test import run_pending_test
from models_registry.actions.vouch import vouch_for_version
from models_registry.models import ModelVersion, RegisteredModel, Registry
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.approve import approve
from releases.actions.create_policy import create_policy
from releases.actions.model_subscriptions import set_model_subscription
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.errors import InvalidPolicy
from releases.models import ModelSubscription
from releases.policy.document import Policy
from releases.policy_presets import get_or_create_preset_policy
from releases.simulation.policy_replay import replay_policy
from releases.tasks import reevaluate_project, sweep
from tests import factories
from tests.models_registry.conftest import anna, fake_mlflow
from tests.models_registry.scenario import RegistryScenario, register_trained_version
from tests.portal.accounts.test_invitations import accept
from tests.portal.pages.test_setup import get_active_versions, get_next_step, page_text
from tests.support.form_values import get_form_values
from tests.support.previews import confirm

__all__ = ["anna", "fake_mlflow"]
TEAM = {
    "for_data-scientist": "dana@example.com",
    "for_risk_or_validator": "rita",
}
ANSWERS = {
    "threshold": "0.7",
    "purpose": "Ranks loans.",
    "owner": "dana@example.com",
    "risk_tier": "high",
    "pause_seconds": "",
}


@dataclass
class Wizard:
    client: Any
    mlflow: Any
    project: Project

    def submit(self, name, model="", **changes):
        url = f"/projects/{self.project.slug}/set-up/"
        steps = self.client.get(url, {"model": model}).context["steps"]
        [form] = [row["form"] for row in steps if row["step"].name == name]
        return confirm(
            self.client.post(f"{url}{name}/", get_form_values(form, **changes), follow=True),
            follow=True,
        )

    def train(self, name="", **metrics):
        rows = [(key, value, 0) for key, value in metrics.items()]
        register_trained_version(self.mlflow, name or self.project.slug, user="dk", metrics=rows)
        self.run_workers()

    def run_workers(self):
        registry = RegistryScenario(self.project, Registry.objects.get(project=self.project))
        for _ in range(2):
            registry.sync()
            sweep()
        refresh_due_metrics(registry.registry.pk)
        reevaluate_project(self.project.pk)

    def protect(self):
        update_environment(self.production, protected=True, by=factories.admin())

    @property
    def production(self):
        return self.project.environments.get(name="production")

    @property
    def version(self):
        return get_active_versions(self.project.slug)["production"]

    @property
    def metric(self):
        return self.version.document["gates"][0]["compare"]["metrics"][0]


@pytest.fixture
def start(cached_payments, as_, anna):
    """Return a function that follows the wizard up to the team step."""
    factories.person("rita")

    def follow(slug="loans", *, preset="", names="production", **metrics):
        client = as_("admin")
        client.post(
            reverse("catalog:new-project"),
            {"name": slug.title(), "slug": slug, "risk_tier": "medium"},
        )
        wizard = Wizard(client, anna, Project.objects.get(slug=slug))
        wizard.submit("registry", tracking_url=anna.url, name_pattern=f"{slug}*")
        anna.model(slug)
        wizard.train(**metrics or {"accuracy": 0.9})
        wizard.submit("environments", names=names, reached="alias")
        for environment in wizard.project.environments.all():
            run_pending_test(environment.target.pk)
        wizard.submit(
            "policy", **{f"in_{wizard.production.pk}": f"preset:{preset}"} if preset else {}
        )
        return wizard

    return follow


@pytest.fixture
def wizard(start):
    """A finished setup, in which Dana has not accepted her invitation."""
    wizard = start()
    assert get_next_step(wizard.submit("people", **TEAM)) == "model"
    assert (
        get_next_step(wizard.submit("model", **ANSWERS, **{"trainer:dk": "dana@example.com"}))
        == "release"
    )
    return wizard


def join(wizard):
    """Accept a reissued invitation, which keeps its assignments."""
    old = wizard.project.invitations.exclude(assignments=[]).get()
    link = create_invitation(
        email=old.email, project=old.project, role=old.role, by=factories.admin()
    )
    accept(link.url, username="dana")
    return User.objects.get(email=old.email)


def save_floor(client, wizard, floor):
    url = f"/policies/{wizard.version.policy.name}/edit/"
    fields = {"document": client.get(url).context["form"]["document"].value(), "edit": "gates:0"}
    values = get_form_values(
        client.post(url, fields).context["form"], compare_metrics_0_threshold=floor
    )
    return client.post(url, fields | values | {"then": "save"}, follow=True)


def publish_and_activate(client, page):
    version = page.context["version"]
    client.post(
        f"/policies/{version.policy.name}/versions/{version.number}/replace/?publish",
        dict(page.context["publish_fields"]),
    )


def test_answers_reach_policy_inventory_and_invited_owner(wizard):
    dana, record = join(wizard), wizard.project.inventory_models.get()
    assert (record.owner, record.risk_tier, record.purpose) == (dana, "high", "Ranks loans.")
    assert dana.identities.get().value == "dk"
    assert wizard.metric == {
        "metric": "accuracy",
        "greater_is_better": True,
        "threshold": "0.7",
        "min_relative_change": "-0.02",
    }
    before = wizard.version
    assert "Model saved" in page_text(wizard.submit("model"))
    assert wizard.version == before


def test_owner_who_joins_after_protection_owns_model_and_trainer_match_is_reviewed(wizard):
    wizard.protect()
    dana = join(wizard)
    assert wizard.project.inventory_models.get().owner == dana
    assert not dana.identities.exists()
    assert ConfigChange.objects.pending().filter(action="add_identity").exists()


def test_assignment_needs_permission_and_own_invitation(wizard):
    factories.member("oskar", wizard.project)
    for name, invitation in (("oskar", wizard.project.invitations.first()), ("rita", None)):
        with pytest.raises(NotPermitted):
            reserve_assignment(
                wizard.project, ["trainer", "dk"], invitation, by=factories.person(name)
            )


def test_second_project_has_its_own_regression_metric(wizard, start):
    before, other = wizard.version, start("prices", rmse=3.5, spread=1)
    other.submit("people", **TEAM)
    assert "whether a higher spread is better" in page_text(
        other.submit("model", **ANSWERS, metric="spread")
    )
    page = other.submit(
        "model", **ANSWERS | {"threshold": "4", "risk_tier": "low"}, min_relative_change=""
    )
    assert "waits for a second person: Lower the risk tier" in page_text(page)
    assert other.metric == {"metric": "rmse", "greater_is_better": False, "threshold": "4"}
    assert wizard.version == before


def test_form_shows_the_deployed_or_newest_score_but_none_from_training_data(start):
    wizard = start(rmse=24812.4, training_rmse=3)
    wizard.submit("people", **TEAM)
    page = page_text(wizard.client.get("/projects/loans/set-up/"))
    assert "With the scores of the newest version, 1." in page
    assert "rmse: 24,812 on an unnamed dataset" in page
    assert "training_rmse (training data only)" in page

    before = wizard.version.document["gates"][0]["compare"]
    wizard.submit("model", **ANSWERS | {"threshold": "30000", "trainer:dk": "dana@example.com"})
    after = wizard.version.document["gates"][0]["compare"]
    assert after | {"metrics": None} == before | {"metrics": None}
    join(wizard)
    wizard.run_workers()
    deploy_newest(wizard)
    wizard.train(rmse=20000)
    page = page_text(wizard.client.get("/projects/loans/set-up/"))
    assert "version 1, which runs in production" in page and "rmse: 24,812" in page


@pytest.mark.parametrize("approves_code", [True, False])
def test_trainer_is_the_second_developer_by_default(start, approves_code):
    wizard = start()
    wizard.submit("people", **TEAM, **{} if approves_code else {"trainers_review_code": False})
    roles = set(wizard.project.invitations.values_list("role__slug", flat=True))
    assert ("developer" in roles) == approves_code


def test_second_model_gets_its_own_gate(wizard):
    before = wizard.metric
    wizard.mlflow.model("loans-loss")
    wizard.train("loans-loss", rmse=0.5)
    wizard.submit("model", RegisteredModel.objects.get(name="loans-loss").pk, **ANSWERS)
    first, _, second = wizard.version.document["gates"]
    assert (wizard.metric, first["applies_to"]["artifacts"]) == (before, ["loans"])
    assert (second["compare"]["metrics"][0]["metric"], second["applies_to"]["artifacts"]) == (
        "rmse",
        ["loans-loss"],
    )


def test_eu_preset_lists_model_gates_and_asks_for_attributes(start):
    wizard = start(preset="eu-ai-act", names="staging, production")
    page = wizard.submit("people", members="dana@example.com", for_risk="rita")
    assert (
        "quality, card, fairness, reproducible and validation gates and 1 to 3 approvals"
        in page_text(page)
    )
    assert wizard.submit("model", **ANSWERS).status_code == 422
    wizard.submit("model", **ANSWERS, attributes="region, age")
    assert wizard.version.document["gates"][2]["fairness"]["attributes"] == ["region", "age"]
    assert wizard.version.document["requires"] == {"verified_in": ["staging"]}
    assert wizard.production.auto_promote


def test_one_person_can_staff_rules_that_apply_to_different_changes(start):
    page = start().submit("people", members="rita", for_risk_or_validator="rita", include_me=False)
    assert get_next_step(page) == "model"


def test_each_version_is_requested_once_until_turned_off(wizard):
    join(wizard)
    wizard.train(accuracy=0.6)
    wizard.run_workers()
    wizard.submit("model", is_automatic=False)
    wizard.train(accuracy=0.95)
    requests = wizard.project.change_requests.order_by("number")
    assert [(row.release.version, row.state) for row in requests] == [
        ("loans-1", "awaiting_approval"),
        ("loans-2", "blocked"),
    ]


def test_pause_is_suggested_but_does_not_delay_the_first_request(start):
    wizard = start()
    wizard.submit("people", members="dana@example.com", for_risk_or_validator="rita")
    answers = {name: value for name, value in ANSWERS.items() if name != "pause_seconds"}
    assert "After 60 seconds without" in page_text(wizard.submit("model", **answers))
    wizard.run_workers()
    wizard.train(accuracy=0.95)
    wizard.run_workers()
    assert wizard.project.change_requests.get().release.version == "loans-1"
    page = wizard.client.get(f"/models/{ModelSubscription.objects.get().model_id}/", follow=True)
    assert "Best version after a pause of 60 seconds" in page_text(page)


def test_registry_user_cannot_deploy_to_protected_environment_without_approval(wizard):
    admin = factories.admin()
    activate_policy(
        wizard.production, get_or_create_preset_policy("nobody-signs", by=admin), by=admin
    )
    wizard.protect()
    wizard.run_workers()
    assert not wizard.project.change_requests.exists()
    assert "can deploy without approval" in ModelSubscription.objects.get().skip_reason


def test_automatic_requests_need_permission_and_review(wizard):
    model = RegisteredModel.objects.get(name="loans")
    wizard.protect()
    with pytest.raises(NotPermitted):
        set_model_subscription(model, is_active=False, by=factories.person("rita"))
    set_model_subscription(model, is_active=False, by=factories.admin())
    with pytest.raises(ApprovalRequired):
        set_model_subscription(model, is_active=True, by=factories.admin())


def test_risk_officer_raises_floor_alone_and_lowers_it_with_review(wizard, as_):
    join(wizard)
    wizard.run_workers()
    wizard.protect()
    rita = as_("rita")
    page = save_floor(rita, wizard, "0.95")
    assert "accuracy is 0.9, the requirement is at least 0.95" in page_text(page)
    publish_and_activate(rita, page)
    publish_and_activate(rita, save_floor(rita, wizard, "0.5"))
    assert wizard.metric["threshold"] == "0.95"
    assert ConfigChange.objects.pending().get().action == "activate_policy"


def test_project_policy_gives_no_power_elsewhere(wizard, start):
    rita, admin, other = factories.person("rita"), factories.admin(), start("prices")
    shared = get_or_create_preset_policy("small-team", by=admin)
    for user, version in ((rita, other.version), (rita, shared), (join(wizard), wizard.version)):
        with pytest.raises(NotPermitted):
            save_policy_version(version.policy, document=shared.document, by=user)
        with pytest.raises(NotPermitted):
            publish_policy(version, by=user)
    with pytest.raises(NotPermitted):
        create_policy(name="mine", project=wizard.project, by=rita)
    with pytest.raises(InvalidPolicy, match="another project"):
        activate_policy(other.production, wizard.version, by=admin)
    with pytest.raises(InvalidPolicy, match="cannot be a baseline"):
        activate_baseline(wizard.version, by=admin)


def test_editor_offers_only_metrics_of_visible_projects(wizard, start, as_):
    start("prices", secret_score=1)
    get_or_create_preset_policy("small-team", by=factories.admin())
    set_global_permissions(
        factories.person("rita"), permissions=["edit_policies"], by=factories.admin()
    )
    rita = as_("rita")
    page = rita.post(
        "/policies/small-team/edit/",
        {"document": json.dumps(wizard.version.document), "edit": "gates:0"},
    )
    assert '<option value="accuracy">' in page.text
    assert "secret_score" not in page.text
    for prefix in ("", "/api/v1"):
        assert rita.get(f"{prefix}/policies/prices-production/versions/1/").status_code == 404


def deploy_newest(wizard):
    request = wizard.project.change_requests.latest("number")
    approve(request.number, statement_digest=request.statement.digest, by=factories.person("rita"))
    run_deployment(request.number, worker="test")


def test_newer_version_supersedes_request_and_is_champion_in_replay(wizard):
    join(wizard)
    wizard.train(accuracy=0.92)
    deploy_newest(wizard)
    wizard.train(accuracy=0.915)
    states = wizard.project.change_requests.order_by("number").values_list("state", flat=True)
    assert list(states) == ["superseded", "deployed", "awaiting_approval"]
    document = wizard.version.document
    document["gates"][0]["compare"]["metrics"][0]["min_absolute_change"] = "0"
    [case] = replay_policy(Policy.from_document(document), wizard.production).blocked
    assert "accuracy is 0.915, loans 2 has 0.92" in case.why


def test_wizard_gives_the_line_for_the_training_script(wizard):
    steps = wizard.client.get("/projects/loans/set-up/").context["steps"]
    [code] = [row["standing"].code for row in steps if row["step"].name == "model"]
    assert '"--project", "loans", "--model", "loans/" + str(version)]' in code
    compile(code, "train.py", "exec")


def test_version_passes_through_staging_and_needs_a_voucher_for_one_approval(start):
    wizard = start(names="staging, production")
    wizard.submit("people", **TEAM)
    wizard.submit("model", **ANSWERS, **{"trainer:dk": "dana@example.com"})
    dana = join(wizard)
    wizard.protect()
    wizard.run_workers()
    run_deployment(wizard.project.change_requests.get().number, worker="test")
    wizard.run_workers()
    deploy_newest(wizard)
    requests = wizard.project.change_requests.filter(environment=wizard.production)
    assert requests.get().state == "awaiting_approval"
    vouch_for_version(ModelVersion.objects.get(), by=dana)
    wizard.run_workers()
    run_deployment(requests.get().number, worker="test")
    assert requests.get().state == "deployed"
