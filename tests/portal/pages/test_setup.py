"""The setup wizard leads from a new project to its first release and shows what is missing."""

import html

import pytest
from django.test import Client
from django.urls import reverse

from catalog.actions.declare_artifact import declare_artifact
from catalog.actions.update_environment import update_environment
from catalog.errors import NotPermitted
from catalog.models import ApiToken, Project, Role, Tier
from deployments.actions.create_cluster import create_cluster
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.lifecycle.setup_protection import protect_after_setup
from deployments.models import TargetTest
from deployments.runner.deploy import run_deployment
from portal.setup.steps.environments import guess_tier
from releases.actions.activate_policy import activate_policy
from releases.actions.create_policy import create_policy
from releases.actions.create_release import create_release
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.actions.submit import submit
from releases.models import Policy, PolicyActivation, PolicyVersion
from releases.policy.document import validate
from releases.policy_presets import get_or_create_preset_policy, get_policy_presets
from releases.tasks import reevaluate_project
from tests import factories
from tests.portal.accounts.test_invitations import accept
from tests.support.previews import confirm


def submitted_value(field):
    """Return the value a browser would submit: the initial value, or else the first choice."""
    value = field.value() or ""
    choices = [key for key, _ in getattr(field.field, "choices", ())]
    return value if not choices or value in choices else choices[0]


def step_submitter(client):
    """Return a function that submits a step with its initial values and any overrides."""

    def submit_step(name="", **overrides):
        page = client.get(reverse("portal:set-up", args=["orders"]))
        if not name:
            return page
        [step] = [item for item in page.context["steps"] if item["step"].name == name]
        initial = {field.html_name: submitted_value(field) for field in step["form"]}
        url = reverse("portal:set-up-step", args=["orders", name])
        return confirm(client.post(url, initial | overrides, follow=True), follow=True)

    return submit_step


@pytest.fixture
def set_up(cached_payments, as_):
    client = as_("admin")
    new = {"name": "Orders", "slug": "orders", "risk_tier": "medium"}
    client.post(reverse("catalog:new-project"), new)
    return step_submitter(client)


@pytest.fixture
def set_up_as_owner(set_up, as_):
    """Like `set_up`, but as a project administrator without global permissions."""
    factories.member("oskar", Project.objects.get(slug="orders"))
    return step_submitter(as_("oskar"))


def publish_version(name, *approvals, **more):
    """Publish a policy version. Each rule is a name, roles and optional extra fields."""
    rules = [
        {"name": rule_name, "title": "Review", "roles": roles, "required": 1} | dict(*more)
        for rule_name, roles, *more in approvals
    ]
    document = get_policy_presets()["nobody-signs"]["document"] | {"approvals": rules} | more
    by = factories.admin()
    policy = Policy.objects.filter(name=name).first()
    policy = policy or create_policy(name=name, title=name.title(), by=by)
    return publish_policy(save_policy_version(policy, document=document, by=by), by=by)


def get_active_versions(project="orders"):
    activations = PolicyActivation.objects.filter(ended_at=None, environment__project__slug=project)
    return {activation.environment.name: activation.policy_version for activation in activations}


def get_order_variant(previous, version):
    """Return the variant of a policy that the wizard made to enforce the promotion order."""
    variant = PolicyVersion.objects.get(policy__name=f"{version.policy.name}-after-{previous}")
    assert variant.document == version.document | {"requires": {"verified_in": [previous]}}
    return variant


def activate_in(version, *names, project="orders"):
    for environment in Project.objects.get(slug=project).environments.filter(name__in=names):
        activate_policy(environment, version, by=factories.admin())


def get_next_step(page):
    return next(item["step"].name for item in page.context["steps"] if item["is_next"])


def page_text(page):
    return " ".join(html.unescape(page.content.decode()).split())


def test_steps_advance_until_the_pipeline_has_a_token(set_up):
    assert get_next_step(set_up()) == "environments"
    assert get_next_step(set_up("environments", reached="manual")) == "policy"
    project = Project.objects.get(slug="orders")
    assert [
        (environment.name, environment.tier)
        for environment in project.environments.order_by("position")
    ] == [
        ("staging", "staging"),
        ("production", "production"),
    ]
    assert (
        get_next_step(set_up("policy")) == "people"
    )  # defaults to the small-team preset when no policy is active
    assert get_next_step(set_up("people", members="tom, sofia", reviewer="priya")) == "pipeline"
    response = set_up("pipeline", use_token="on")
    assert response.context["token"].startswith("gh_")
    assert "no-store" in response["Cache-Control"]
    assert "GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}" in response.context["snippet"].text
    assert "request staging" in response.context["snippet"].text
    assert response.context["token"] not in page_text(set_up())
    factories.version(project, "orders-api")
    page = set_up()
    assert get_next_step(page) == "release" and "Create release" in page_text(page)


def test_invalid_input_does_not_complete_a_step(set_up):
    invalid = set_up(
        "environments", reached="manual", names="Stag ing", **{"tier_Stag ing": "staging"}
    )
    assert invalid.status_code == 422 and get_next_step(invalid) == "environments"
    set_up("environments", reached="manual")
    set_up("policy")
    invalid = set_up("people", reviewer="nobody-here")
    assert "No user is named nobody-here." in page_text(invalid)
    assert get_next_step(set_up()) == "people"


def test_approver_can_be_entered_by_full_name(set_up):
    set_up("environments", reached="manual")
    set_up("policy")
    person = factories.person("tom")
    set_up("people", reviewer=person.display_name)
    assert get_next_step(set_up()) == "pipeline"


def test_viewer_can_see_progress_but_not_submit_steps(set_up, as_):
    project = Project.objects.get(slug="orders")
    factories.member("tom", project, "viewer")
    page = as_("tom").get(reverse("portal:set-up", args=["orders"]))
    assert "A project administrator must complete this step." in page_text(page)
    url = reverse("portal:set-up-step", args=["orders", "environments"])
    assert as_("tom").post(url, {"names": "x", "reached": "manual"}).status_code == 403


def test_policy_presets_are_valid_and_created_once(db):
    roles = set(Role.objects.values_list("slug", flat=True))
    assert all(
        not validate(preset["document"], known_roles=roles)
        for preset in get_policy_presets().values()
    )
    by = factories.admin()
    assert get_or_create_preset_policy("soc-2", by=by) == get_or_create_preset_policy(
        "soc-2", by=by
    )
    assert PolicyVersion.objects.count() == 1


@pytest.mark.parametrize(
    ("name", "tier"),
    [
        ("production", Tier.PRODUCTION),
        ("eu-production", Tier.PRODUCTION),
        ("payments-prod", Tier.PRODUCTION),
        ("prd", Tier.PRODUCTION),
        ("device-prod", Tier.PRODUCTION),
        ("pre-prod", Tier.STAGING),
        ("preprod-eu", Tier.STAGING),
        ("eu-test", Tier.TESTING),
        ("dev2", Tier.DEVELOPMENT),
        ("uat", Tier.STAGING),
        ("us-east-1", None),
    ],
)
def test_tier_is_guessed_from_any_word_of_the_name(name, tier):
    assert guess_tier(name) == tier


def test_project_administrator_chooses_among_published_policies(set_up_as_owner):
    page = set_up_as_owner("environments", reached="manual", names="staging, eu-prd")
    assert "eu-prd (tier production): deployed manually." in page_text(page)
    assert "No policy is published yet." in page_text(page)
    first, _ = publish_version("audited"), publish_version("basic")
    assert "A project administrator must complete this step." not in page_text(set_up_as_owner())
    assert set_up_as_owner("policy").status_code == 422  # no policy is preselected
    assert get_active_versions() == {}
    environments = Project.objects.get(slug="orders").environments.all()
    set_up_as_owner(
        "policy", **{f"in_{environment.pk}": f"version:{first.pk}" for environment in environments}
    )
    assert get_active_versions() == {
        "staging": first,
        "eu-prd": get_order_variant("staging", first),
    }


def test_active_policy_is_kept_unless_another_is_chosen(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    other, old = publish_version("audited"), publish_version("basic")
    activate_in(old, "staging", "production")
    publish_version("basic", ("look", ["developer"]))
    staging = Project.objects.get(slug="orders").environments.get(name="staging")
    set_up_as_owner("policy", **{f"in_{staging.pk}": f"version:{other.pk}"})
    assert get_active_versions() == {"staging": other, "production": old}


def test_newest_version_of_the_most_used_policy_is_preselected(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    publish_version("audited")
    activate_in(publish_version("basic"), "staging", "production", project="payments")
    newest = publish_version("basic", ("look", ["developer"]))
    set_up_as_owner("policy")
    assert get_active_versions() == {
        "staging": newest,
        "production": get_order_variant("staging", newest),
    }


def test_model_policy_is_not_preselected(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    about_models = {"applies_to": {"kinds": ["model"]}, "evidence": "metrics"}
    gate = {"name": "auc", "expression": "evidence.auc > 0.7", **about_models}
    rule = ("look", ["developer"])
    models = publish_version("models", rule, gates=[gate])
    activate_in(models, "staging", "production", project="payments")
    other = factories.staffed_project("ledger")
    activate_in(publish_version("basic", rule), "staging", "production", project=other.slug)
    set_up_as_owner("policy")
    assert {version.policy.name for version in get_active_versions().values()} == {
        "basic",
        "basic-after-staging",
    }


def test_example_pipeline_uploads_the_reports_that_any_environment_requires(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    tests = {"name": "tests", "evidence": "junit", "expression": "evidence.failed == 0"}
    plain, requiring = publish_version("plain"), publish_version("asking", gates=[tests])
    activate_in(requiring, "staging", "production")
    assert "staging: Asking (requires 1 JUnit report)" in page_text(set_up_as_owner())
    context = set_up_as_owner("pipeline", system="shell").context
    assert context["snippet"].plan.reports == ["JUnit report"]
    assert "--report 'reports/*'" in context["snippet"].text
    activate_in(plain, "staging", "production")
    assert "--report" not in set_up_as_owner("pipeline", system="shell").context["snippet"].text


def test_user_with_two_roles_does_not_satisfy_two_rules(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    rules = ("first", ["developer"]), ("second", ["security"])  # both have the same title
    activate_in(publish_version("two-eyes", *rules), "staging", "production")
    project = Project.objects.get(slug="orders")
    factories.member("tom", project, "developer")
    factories.member("tom", project, "security")
    page = set_up_as_owner()
    assert get_next_step(page) == "people"
    assert "Rules first and second together need 2 different approvers" in page_text(page)
    assert f'href="{reverse("catalog:project-members", args=["orders"])}"' in page_text(page)
    assert "Manage members" in page_text(page)


def test_project_administrator_adds_existing_users_but_cannot_invite(set_up_as_owner):
    set_up_as_owner("environments", reached="manual")
    two = publish_version("two-eyes", ("look", ["developer"], {"required": 2}))
    activate_in(two, "staging", "production")
    factories.member("tom", Project.objects.get(slug="orders"))
    factories.member("wim", Project.objects.get(slug="payments"), "developer")
    assert "has no account" in page_text(set_up_as_owner("people", members="wim, new@example.com"))
    assert get_next_step(set_up_as_owner("people", members="wim")) == "pipeline"


def test_existing_service_account_gets_the_ci_role(set_up_as_owner):
    project = Project.objects.get(slug="orders")
    account = factories.service_account(project, "orders-ci", role="")
    assert set_up_as_owner("pipeline", use_token="on").context["token"]
    another = {f"token_after_{account.user.api_tokens.get().pk}": "on"}
    assert set_up_as_owner("pipeline", **another).context["token"]
    memberships = account.user.memberships.active().filter(project=project)
    assert [membership.role.slug for membership in memberships] == ["ci"]


def test_images_can_be_bound_to_an_untested_target(set_up_as_owner):
    create_cluster("sandbox", server="http://127.0.0.1:1", by=factories.admin())
    set_up_as_owner("environments")
    TargetTest.objects.all().delete()  # like a target that was configured in 0.1.0
    project = Project.objects.get(slug="orders")
    factories.version(project, "orders-api")
    assert "staging: deployed on a cluster." in page_text(set_up_as_owner())
    assert "Bindings saved." in page_text(set_up_as_owner("release"))
    assert all(
        environment.target.bindings.count() == 1 for environment in project.environments.all()
    )


def test_tier_is_required_when_it_cannot_be_guessed(set_up):
    fields = {"reached": "manual", "names": "devices, us-east-1"}
    response = set_up("environments", **fields)
    assert response.status_code == 422
    assert "Choose the tier of us-east-1" in page_text(response)
    assert "Choose the tier of devices" in page_text(response)
    environments = Project.objects.get(slug="orders").environments
    assert not environments.exists()
    set_up("environments", **fields, **{"tier_devices": "staging", "tier_us-east-1": "production"})
    assert dict(environments.values_list("name", "tier")) == {
        "devices": "staging",
        "us-east-1": "production",
    }


def test_names_cannot_contradict_the_existing_order(set_up):
    set_up("environments", reached="manual")
    invalid = set_up("environments", reached="manual", names="testing, staging, production")
    assert "The promotion order is staging, production." in page_text(invalid)
    assert Project.objects.get(slug="orders").environments.count() == 2


@pytest.mark.parametrize("popular", ["open", "small-team"])
def test_policy_without_approvers_is_never_preselected_for_production(set_up, popular):
    activate_in(publish_version(popular), "staging", "production", project="payments")
    set_up("environments", reached="manual")
    response = set_up("policy")
    if popular == "small-team":  # the usual preset was edited to have no approvers
        assert (response.status_code, get_active_versions()) == (422, {})
    else:
        assert get_active_versions()["production"].document["approvals"]


def test_variant_of_another_project_is_not_reused_for_other_environment_names(set_up):
    publish_version("basic", ("look", ["developer"]))
    variant = publish_version(
        "basic-after-qa", ("look", ["developer"]), requires={"verified_in": ["qa"]}
    )
    activate_in(variant, "production", project="payments")
    set_up("environments", reached="manual")
    set_up("policy")
    assert get_active_versions()["production"].policy.name == "basic-after-staging"


def deploy_manually(request):
    run_deployment(request.number, worker="one")
    submit_manual_result(request.deployments.get().pk, result="succeeded", by=factories.admin())


@pytest.mark.slow
@pytest.mark.parametrize("signs_in", ["before", "after"])
def test_protection_waits_for_a_deployment_and_the_reviewer(set_up, signs_in):
    set_up("environments", reached="manual")
    project, admin = Project.objects.get(slug="orders"), factories.admin()
    staging, production = project.environments.order_by("position")
    set_up("policy", **{f"in_{production.pk}": f"version:{publish_version('open').pk}"})
    assert set_up("people", members="tom").status_code == 422
    assert "Choose a colleague" in page_text(set_up("people", reviewer="admin"))
    page = set_up("people", members="tom\nada@example.com", reviewer="Ada <ada@example.com>")
    [link] = page.context["invitation_links"]
    if signs_in == "before":
        accept(link.url)
    assert not project.environments.protected()
    version = factories.version(project, "orders-api")
    release = create_release(project, version="1.0.0", artifact_versions=[version.pk], by=admin)
    skipping = submit(release, production, reason="Skip staging.", by=admin)
    assert "has not been deployed to staging" in " ".join(skipping.blocking)

    deploy_manually(submit(release, staging, reason="First release.", by=admin))
    if signs_in == "after":
        assert "once the reviewer has accepted the invitation." in page_text(set_up())
        assert "Production is not protected" in page_text(page.client.get("/projects/orders/"))
        accept(link.url)
    assert list(project.environments.protected()) == [production]
    assert "Setup complete" not in page_text(set_up())
    reevaluate_project(project.pk)
    deploy_manually(skipping)
    assert "Setup complete" in page_text(set_up())


def test_production_can_be_protected_early_once_the_reviewer_has_signed_in(set_up):
    set_up("environments", reached="manual")
    client = set_up("people", reviewer="priya").client
    assert client.post("/projects/orders/set-up/protection/").status_code == 409
    Client().force_login(factories.person("priya"))
    assert "production is protected." in page_text(set_up("protection"))


def test_report_only_mode_defers_protection_and_the_pipeline_follows_it(set_up):
    set_up("environments", report_only="on")
    set_up("policy")
    client = set_up("people", reviewer="priya").client
    Client().force_login(factories.person("priya"))
    project = Project.objects.get(slug="orders")
    protect_after_setup(project.pk)
    assert "Protection turns on once you enforce it." in page_text(set_up())
    assert "FAIL_OPEN=1" in page_text(client.get("/projects/orders/pipeline/"))
    factories.version(project, "orders-api")
    assert "/environments/production/readiness/" in page_text(set_up())
    for environment in project.environments.all():
        update_environment(environment, report_only=False, by=factories.admin())
    protect_after_setup(project.pk)
    assert project.environments.protected()
    assert "FAIL_OPEN=1" not in page_text(client.get("/projects/orders/pipeline/"))


def test_pipeline_needs_ids_or_a_token_and_plain_values(set_up):
    assert "use a token instead" in page_text(set_up("pipeline"))
    for field in ("running_version", "build_output"):
        assert set_up("pipeline", system="shell", **{field: "v1'; id"}).status_code == 422
    assert set_up().context["snippet"] is None
    page = set_up("pipeline", system="shell").client.get("/service-accounts/orders-ci/")
    assert page.context["form"]["scopes"].value() == ["read", "artifacts", "releases", "changes"]


def test_source_paths_include_the_pipeline_file_dockerfile_and_deploy_script(set_up):
    assert "without wildcards" in page_text(
        set_up("pipeline", system="shell", source_paths="api/*")
    )

    set_up("pipeline", system="shell", source_paths="services/api/, libs")

    project = Project.objects.get(slug="orders")
    assert project.pipeline_files == ["Dockerfile", "build.sh", "deploy.sh", "release.sh"]
    assert project.source_paths == {"*": sorted([*project.pipeline_files, "libs", "services/api"])}


@pytest.mark.slow
def test_invalid_workload_can_be_corrected_and_the_script_names_the_image(set_up_as_owner):
    create_cluster("sandbox", server="http://127.0.0.1:1", by=factories.admin())
    set_up_as_owner("environments")
    assert (
        set_up_as_owner(
            "pipeline", use_token="on", image="shop", workload="Not_Valid/app"
        ).status_code
        >= 400
    )
    script = (
        set_up_as_owner("pipeline", use_token="on", workload="shop/web").context["snippet"].text
    )
    assert "register image.json --name shop --rebuild\n" in script
    for environment in Project.objects.get(slug="orders").environments.all():
        binding = environment.target.bindings.get()
        assert (binding.artifact.name, binding.container) == ("shop", "web")


def test_declaring_an_artifact_needs_manage_project(db):
    project = factories.staffed_project("payments")
    with pytest.raises(NotPermitted):
        declare_artifact(project, name="api", kind="image", by=factories.person("tom"))


def test_pipeline_target_is_offered_first_and_needs_no_cluster(set_up):
    assert "Your pipeline (easiest)" in page_text(set_up("environments", names=""))
    set_up("environments", reached="pipeline")
    environments = Project.objects.get(slug="orders").environments
    assert set(environments.values_list("target__executor", flat=True)) == {"pipeline"}
    pipeline = set_up("pipeline", system="gitlab", use_token="on").context["snippet"].text
    assert "gatehouse deploy staging --timeout 15m --no-downgrade -- ./deploy.sh" in pipeline


@pytest.mark.parametrize("removed", ["nothing", "order", "approvals"])
def test_current_version_of_a_variant_is_used(set_up, removed):
    set_up("environments", reached="manual")
    assert "New: Small team" not in page_text(set_up("policy"))
    requires = {"requires": {"verified_in": ["staging"]}} if removed != "order" else {}
    rules = [("look", ["security"])] if removed != "approvals" else []
    edited = publish_version("small-team-after-staging", *rules, **requires)
    production = Project.objects.get(slug="orders").environments.last()
    base = PolicyVersion.objects.get(policy__name="small-team")
    set_up("policy", **{f"in_{production.pk}": f"version:{base.pk}"})
    active = get_active_versions()["production"]
    assert (active == edited) == (removed == "nothing")
    assert active.document["requires"]["verified_in"] == ["staging"]


def test_resubmission_keeps_the_links_and_the_token(set_up):
    set_up("environments", reached="manual")
    [link] = set_up("people", reviewer="ada@example.com").context["invitation_links"]
    assert "already invited" in page_text(set_up("people", reviewer="ada@example.com"))
    assert (
        Project.objects.get(slug="orders").invitations.get(role__slug="security") == link.invitation
    )
    tokens = ApiToken.objects.filter(user__username="orders-ci")
    for _ in range(2):
        set_up("pipeline", system="shell")
    another = {f"token_after_{tokens.get().pk}": "on"}
    for _ in range(2):
        set_up("pipeline", **another)
    assert tokens.count() == 2


def test_person_with_several_invitations_counts_once(set_up):
    set_up("environments", reached="manual")
    set_up("policy")
    set_up("people", reviewer="ada@example.com")
    page = set_up("people", members="ada@example.com")
    roles = Project.objects.get(slug="orders").invitations.values_list("role__slug", flat=True)
    assert sorted(roles) == ["developer", "on-call", "release-manager", "security"]
    assert "2 people, including 1 invited" in page_text(page)
