"""The set-up leads from a new project to a first release, and says at each step what is missing."""

import html

import pytest
from django.urls import reverse

from catalog.actions.declare_artifact import declare_artifact
from catalog.errors import NotPermitted
from catalog.models import Project, Role, Tier
from deployments.actions.create_cluster import create_cluster
from deployments.actions.submit_manual_result import submit_manual_result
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
from tests import factories


def sent(field):
    """Return what a browser sends; of a list that does not hold what is proposed, the first."""
    value = field.value() or ""
    choices = [key for key, _ in getattr(field.field, "choices", ())]
    return value if not choices or value in choices else choices[0]


def doing(client):
    """Do a step with what its form proposes, and what is given instead."""

    def do(name="", **instead):
        page = client.get(reverse("portal:set-up", args=["orders"]))
        if not name:
            return page
        [step] = [each for each in page.context["steps"] if each["step"].name == name]
        usual = {field.html_name: sent(field) for field in step["form"]}
        where = reverse("portal:set-up-step", args=["orders", name])
        return client.post(where, usual | instead, follow=True)

    return do


@pytest.fixture
def set_up(db, as_):
    factories.staffed_project("payments")
    client = as_("admin")
    new = {"name": "Orders", "slug": "orders", "risk_tier": "medium"}
    client.post(reverse("catalog:new-project"), new)
    return doing(client)


@pytest.fixture
def own(set_up, as_):
    """The same by the project's own administrator, to whom the portal allows nothing else."""
    factories.member("oskar", Project.objects.get(slug="orders"))
    return doing(as_("oskar"))


def published(name, *approvals, **more):
    """Publish a version of the policy with these rules: a name and its roles, perhaps with more."""
    rules = [
        {"name": each, "title": "Review", "roles": roles, "required": 1} | dict(*more)
        for each, roles, *more in approvals
    ]
    document = get_policy_presets()["nobody-signs"]["document"] | {"approvals": rules} | more
    by = factories.admin()
    policy = Policy.objects.filter(name=name).first()
    policy = policy or create_policy(name=name, title=name.title(), by=by)
    return publish_policy(save_policy_version(policy, document=document, by=by), by=by)


def in_force(project="orders"):
    found = PolicyActivation.objects.filter(ended_at=None, environment__project__slug=project)
    return {each.environment.name: each.policy_version for each in found}


def after(previous, version):
    """Return the variant of a policy that the wizard made to enforce the promotion order."""
    variant = PolicyVersion.objects.get(policy__name=f"{version.policy.name}-after-{previous}")
    assert variant.document == version.document | {"requires": {"verified_in": [previous]}}
    return variant


def put_in_force(version, *places, project="orders"):
    for each in Project.objects.get(slug=project).environments.filter(name__in=places):
        activate_policy(each, version, by=factories.admin())


def following(page):
    return next(each["step"].name for each in page.context["steps"] if each["is_next"])


def said(page):
    return " ".join(html.unescape(page.content.decode()).split())


def test_each_step_leads_to_the_next_until_the_pipeline_has_its_token(set_up):
    assert following(set_up()) == "environments"
    assert following(set_up("environments", reached="manual")) == "policy"
    project = Project.objects.get(slug="orders")
    assert [(each.name, each.tier) for each in project.environments.order_by("position")] == [
        ("staging", "staging"),
        ("production", "production"),
    ]
    assert following(set_up("policy")) == "people"  # a small team's, where nothing else is in force
    assert following(set_up("people")) == "pipeline"
    answer = set_up("pipeline", system="github")
    assert answer.context["token"].startswith("gh_")
    assert "no-store" in answer["Cache-Control"]
    assert "GATEHOUSE_TOKEN: ${{ secrets.GATEHOUSE_TOKEN }}" in answer.context["pipeline"]
    assert "request staging" in answer.context["pipeline"]
    assert answer.context["token"] not in said(set_up())
    factories.version(project, "orders-api")
    page = set_up()
    assert following(page) == "release" and "Seal the first release" in said(page)


def test_what_cannot_work_is_not_called_done(set_up):
    refused = set_up(
        "environments", reached="manual", names="Stag ing", **{"tier_Stag ing": "staging"}
    )
    assert refused.status_code == 422 and following(refused) == "environments"
    set_up("environments", reached="manual")
    set_up("policy")
    refused = set_up("people", **{"for_developer_or_release-manager": "nobody-here"})
    assert "There is no person of that user name." in said(refused)
    assert following(set_up()) == "people"


def test_a_person_is_found_by_name(set_up):
    set_up("environments", reached="manual")
    set_up("policy")
    person = factories.person("tom")
    set_up("people", **{"for_developer_or_release-manager": person.display_name})
    assert following(set_up()) == "pipeline"


def test_who_may_not_manage_the_project_reads_how_far_it_is(set_up, as_):
    project = Project.objects.get(slug="orders")
    factories.member("tom", project, "viewer")
    page = as_("tom").get(reverse("portal:set-up", args=["orders"]))
    assert "Somebody who administers the project does this." in said(page)
    where = reverse("portal:set-up-step", args=["orders", "environments"])
    assert as_("tom").post(where, {"names": "x", "reached": "manual"}).status_code == 403


def test_every_policy_to_start_with_is_one_that_somebody_can_satisfy(db):
    roles = set(Role.objects.values_list("slug", flat=True))
    assert all(
        not validate(each["document"], known_roles=roles) for each in get_policy_presets().values()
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
def test_any_word_of_a_name_says_what_kind_of_place_it_is(name, tier):
    assert guess_tier(name) == tier


def test_a_projects_own_administrator_chooses_among_the_published_policies(own):
    page = own("environments", reached="manual", names="staging, eu-prd")
    assert "eu-prd (tier production): is served by hand." in said(page)
    assert "No policy is published yet." in said(page)
    first, _ = published("audited"), published("basic")
    assert "Somebody who administers the project does this." not in said(own())
    assert own("policy").status_code == 422  # nothing is chosen for anybody
    assert in_force() == {}
    places = Project.objects.get(slug="orders").environments.all()
    own("policy", **{f"in_{each.pk}": f"version:{first.pk}" for each in places})
    assert in_force() == {"staging": first, "eu-prd": after("staging", first)}


def test_a_policy_in_force_stays_where_nobody_chooses_another(own):
    own("environments", reached="manual")
    other, old = published("audited"), published("basic")
    put_in_force(old, "staging", "production")
    published("basic", ("look", ["developer"]))
    staging = Project.objects.get(slug="orders").environments.get(name="staging")
    own("policy", **{f"in_{staging.pk}": f"version:{other.pk}"})
    assert in_force() == {"staging": other, "production": old}


def test_a_new_project_is_offered_the_newest_version_of_what_others_use(own):
    own("environments", reached="manual")
    published("audited")
    put_in_force(published("basic"), "staging", "production", project="payments")
    newest = published("basic", ("look", ["developer"]))
    own("policy")
    assert in_force() == {"staging": newest, "production": after("staging", newest)}


def test_a_policy_for_models_is_not_what_a_new_project_is_offered_first(own):
    own("environments", reached="manual")
    about_models = {"applies_to": {"kinds": ["model"]}, "evidence": "metrics"}
    gate = {"name": "auc", "expression": "evidence.auc > 0.7", **about_models}
    rule = ("look", ["developer"])
    models = published("models", rule, gates=[gate])
    put_in_force(models, "staging", "production", project="payments")
    other = factories.staffed_project("ledger")
    put_in_force(published("basic", rule), "staging", "production", project=other.slug)
    own("policy")
    assert {each.policy.name for each in in_force().values()} == {"basic", "basic-after-staging"}


def test_the_pipeline_brings_the_reports_that_the_first_environment_asks_for(own):
    own("environments", reached="manual")
    tests = {"name": "tests", "evidence": "junit", "expression": "evidence.failed == 0"}
    plain, asking = published("plain"), published("asking", gates=[tests])
    put_in_force(asking, "staging", "production")
    assert "staging: Asking (asks for 1 report)" in said(own())
    made = own("pipeline", system="shell").context
    assert made["reports"] == "staging asks for: JUnit report"
    assert "--report 'reports/*'" in made["pipeline"]
    put_in_force(plain, "staging")
    assert "--report" not in own("pipeline", system="shell").context["pipeline"]


def test_one_person_with_two_functions_is_not_enough_and_the_page_leads_to_the_members(own):
    own("environments", reached="manual")
    rules = ("first", ["developer"]), ("second", ["security"])  # of one title
    put_in_force(published("two-eyes", *rules), "staging", "production")
    project = Project.objects.get(slug="orders")
    factories.member("tom", project, "developer")
    factories.member("tom", project, "security")
    page = own()
    assert following(page) == "people"
    assert "Rules first and second together need 2 different people" in said(page)
    assert f'href="{reverse("catalog:project-members", args=["orders"])}"' in said(page)
    assert "Give somebody else a role" in said(page)


def test_whoever_signs_already_is_not_proposed_as_the_second_person(own):
    own("environments", reached="manual")
    two = published("two-eyes", ("look", ["developer"], {"required": 2}))
    put_in_force(two, "staging", "production")
    factories.member("tom", Project.objects.get(slug="orders"))
    factories.member("wim", Project.objects.get(slug="payments"), "developer")
    assert following(own("people")) == "pipeline"


def test_a_machine_made_by_hand_gets_the_role_that_its_token_needs(own):
    project = Project.objects.get(slug="orders")
    machine = factories.service_account(project, "orders-ci", role="")
    for _ in range(2):
        assert own("pipeline", system="github").context["token"]
    held = machine.user.memberships.active().filter(project=project)
    assert [each.role.slug for each in held] == ["ci"]


def test_images_get_their_place_in_a_target_that_was_never_tested(own):
    create_cluster("sandbox", server="http://127.0.0.1:1", by=factories.admin())
    own("environments")
    TargetTest.objects.all().delete()  # as an upgrade finds targets that 0.1.0 set
    project = Project.objects.get(slug="orders")
    factories.version(project, "orders-api")
    assert "staging (tier staging): is served on a cluster." in said(own())
    assert "It is known where the images run." in said(own("release"))
    assert all(each.target.bindings.count() == 1 for each in project.environments.all())


def test_tier_is_asked_for_when_the_name_does_not_settle_it(set_up):
    fields = {"reached": "manual", "names": "devices, us-east-1"}
    asked = set_up("environments", **fields)
    assert asked.status_code == 422
    assert "Choose the tier of us-east-1" in said(asked)
    assert "Choose the tier of devices" in said(asked)
    environments = Project.objects.get(slug="orders").environments
    assert not environments.exists()
    set_up("environments", **fields, **{"tier_devices": "staging", "tier_us-east-1": "production"})
    assert dict(environments.values_list("name", "tier")) == {
        "devices": "staging",
        "us-east-1": "production",
    }


def test_names_cannot_contradict_the_existing_order(set_up):
    set_up("environments", reached="manual")
    refused = set_up("environments", reached="manual", names="testing, staging, production")
    assert "The promotion order is staging, production." in said(refused)
    assert Project.objects.get(slug="orders").environments.count() == 2


@pytest.mark.parametrize("popular", ["open", "small-team"])
def test_policy_without_approvers_is_never_preselected_for_production(set_up, popular):
    put_in_force(published(popular), "staging", "production", project="payments")
    set_up("environments", reached="manual")
    answer = set_up("policy")
    if popular == "small-team":  # the usual preset was edited to have no approvers
        assert (answer.status_code, in_force()) == (422, {})
    else:
        assert in_force()["production"].document["approvals"]


def test_variant_of_another_project_is_not_reused_for_other_environment_names(set_up):
    published("basic", ("look", ["developer"]))
    variant = published("basic-after-qa", ("look", ["developer"]), requires={"verified_in": ["qa"]})
    put_in_force(variant, "production", project="payments")
    set_up("environments", reached="manual")
    set_up("policy")
    assert in_force()["production"].policy.name == "basic-after-staging"


@pytest.mark.slow
def test_order_is_enforced_and_the_first_deployment_protects_production(set_up):
    for step, fields in (("environments", {"reached": "manual"}), ("policy", {}), ("people", {})):
        set_up(step, **fields)
    set_up("pipeline")
    project, admin = Project.objects.get(slug="orders"), factories.admin()
    staging, production = project.environments.order_by("position")
    assert not production.protected
    version = factories.version(project, "orders-api")
    release = create_release(project, version="1.0.0", artifact_versions=[version.pk], by=admin)
    skipping = submit(release, production, reason="Skip staging.", by=admin)
    assert "has not been deployed to staging" in " ".join(skipping.blocking)

    first = submit(release, staging, reason="First release.", by=admin)
    run_deployment(first.number, worker="one")
    submit_manual_result(first.deployments.get().pk, result="succeeded", by=admin)
    assert [env.protected for env in project.environments.order_by("position")] == [False, True]
    assert set_up().context["is_done"]


def test_production_can_be_protected_before_the_first_release(set_up):
    set_up("environments", reached="manual")
    assert "production is protected." in said(set_up("protection"))


@pytest.mark.slow
def test_invalid_workload_can_be_corrected_and_the_script_names_the_image(own):
    create_cluster("sandbox", server="http://127.0.0.1:1", by=factories.admin())
    own("environments")
    assert own("pipeline", image="shop", workload="Not Valid/app").status_code >= 400
    script = own("pipeline", system="github", workload="shop/web").context["pipeline"]
    assert "register api.json --name shop\n" in script
    for environment in Project.objects.get(slug="orders").environments.all():
        binding = environment.target.bindings.get()
        assert (binding.artifact.name, binding.container) == ("shop", "web")


def test_declaring_an_artifact_needs_manage_project(db):
    project = factories.staffed_project("payments")
    with pytest.raises(NotPermitted):
        declare_artifact(project, name="api", kind="image", by=factories.person("tom"))
