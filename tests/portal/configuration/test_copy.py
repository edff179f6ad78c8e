"""Creating projects with the settings of another."""

from django.db import connection
from django.test import Client
from django.test.utils import CaptureQueriesContext
from rest_framework.test import APIClient

from catalog.actions.decide_config_review import decide_config_review
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.set_pipeline_settings import set_pipeline_settings
from catalog.actions.update_environment import update_environment
from catalog.models import ApiToken, ConfigChange, Environment, Project
from deployments.actions.rename_environment import rename_environment
from deployments.actions.set_target import TargetSpec, set_target
from deployments.models import Target
from integrations.ci_identity.actions.create_trust import create_oidc_trust
from integrations.ci_identity.models import Trust
from releases.actions.activate_baseline import activate_baseline
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.save_policy_version import save_policy_version
from releases.actions.submit import submit
from releases.models import Policy
from releases.policy_presets import get_or_create_preset_policy
from tests import factories
from tests.portal.pages.sample_project import World
from tests.support.oidc_issuer import Signer
from tests.support.previews import confirm

URL = "https://git.example.test/acme/billing"


def sign_in(username):
    client = Client()
    client.force_login(factories.person(username))
    return client


def preview(projects, *, source="payments", by="admin", **options):
    data = {"source": source, "projects": projects, **options}
    return sign_in(by).post("/new-project/copy/", data)


def copy(projects, *, status=200, **options):
    response = confirm(preview(projects, **options))
    assert response.status_code == status, response.context["form"].errors
    return response.context["result"] if status == 200 else response.text


def approve_all(result, by):
    changes = ConfigChange.objects.pending().values_list("pk", flat=True)
    assert decide_config_review(result.review, changes=list(changes), approve=True, by=by) == {}


def get_production(slug="billing"):
    return Environment.objects.get(project__slug=slug, name="production")


def test_copies_ship_to_production_after_one_review(cached_world):
    update_environment(cached_world.production, protected=True, by=factories.admin())
    sign_in("oskar")
    policies = Policy.objects.count()
    result = copy(f"Billing {URL}\nSearch")
    assert (get_production().protected, Policy.objects.count()) == (True, policies)
    assert ConfigChange.objects.count() == 2
    approve_all(result, cached_world.oskar)
    assert not ApiToken.objects.exclude(confirmation_ids=[]).exists()
    ci = APIClient(headers={"Authorization": f"Bearer {result.copies[0].token}"})
    assert [row["slug"] for row in ci.get("/api/v1/projects/").json()["results"]] == ["billing"]
    project = result.copies[0].project
    world = World.for_project(project)
    assert world.deployed(world.request(environment=world.production)).state == "deployed"


def test_destinations_are_left_out_and_protection_waits_for_a_reviewer(oskar):
    result = copy("Billing", source="shop")
    targets = Target.objects.filter(environment__project__slug="billing")
    assert not targets.exclude(executor__in=["manual", "pipeline"], cluster=None).exists()
    assert "The kubernetes target of" in str(result.left_out)
    assert (get_production().protected, get_production().protect_after_setup) == (False, True)


def test_baseline_that_requires_protection_adds_to_the_same_review(cached_world):
    version = get_or_create_preset_policy("nobody-signs", by=factories.admin())
    activate_baseline(version, tiers=["production"], require_protection=True, by=factories.admin())
    approve_all(copy("Billing"), cached_world.oskar)
    assert get_production().policy_activations.exists()
    assert Target.objects.filter(environment=get_production()).exists()


def test_error_creates_nothing(cached_world):
    factories.person("search-ci")
    assert "Line 2: A project with the slug" in copy("Billing\nPayments", status=422)
    assert "Line 2: An account named" in copy("Billing\nSearch", status=422)
    assert "cannot be report-only" in copy("Billing", report_only="on", status=422)
    assert not Project.objects.filter(slug="billing").exists()


def test_deployment_job_gets_a_token_that_cannot_submit(cached_world):
    set_target(cached_world.production, TargetSpec(executor="pipeline"), by=factories.admin())
    sign_in("oskar")
    response = confirm(preview("Billing"))
    [copied] = response.context["result"].copies
    assert copied.deploy_token in response.text
    job = APIClient(headers={"Authorization": f"Bearer {copied.deploy_token}"})
    assert job.get("/api/v1/projects/billing/").status_code == 200
    assert (
        job.post("/api/v1/projects/billing/change-requests/", {}, format="json").status_code == 403
    )


def test_report_only_is_offered_and_follows_the_source(cached_world):
    for environment in (cached_world.staging, cached_world.production):
        set_target(environment, TargetSpec(executor="pipeline"), by=factories.admin())
    update_environment(cached_world.production, protected=True, by=factories.admin())
    assert copy("Billing", report_only="on").review is None
    copy("Search", source="billing")
    assert (get_production("search").report_only, get_production("search").protected) == (
        True,
        False,
    )


def test_copying_needs_access_and_grants_no_roles_to_oneself(cached_world):
    copy("Billing", by="tom", status=403)
    for username in ("olga", "tom"):
        set_global_permissions(
            factories.person(username), permissions=["add_project"], by=factories.admin()
        )
    assert "Payments" not in copy("Billing", by="olga", status=422)
    assert "The role developer for you" in str(copy("Billing", by="tom").left_out)


def test_trust_is_for_the_new_repository(cached_world):
    shared = {"repository_owner_id": "7", "ref": "refs/tags/*"}
    shared["job_workflow_ref"] = "acme/payments-ci/build.yml@main"
    create_oidc_trust(
        factories.service_account(cached_world.project, "builder"),
        issuer="https://git.example.test/_services/token",
        claims=shared | {"repository_id": "1", "workflow_ref": "acme/payments/ci.yml@main"},
        keys={"keys": [Signer().public]},
        by=factories.admin(),
    )
    errors = copy(f"{URL}\nother/web 3", status=422)
    assert "Line 1: Add repository_id=" in errors
    assert "Line 2: Add repository_owner_id=" in errors
    result = copy(f"{URL} 2\nother/web 3 8")
    assert [Trust.objects.get(account__project=row.project).claims for row in result.copies] == [
        shared | {"repository_id": "2", "workflow_ref": "acme/billing/ci.yml@main"},
        shared
        | {
            "repository_id": "3",
            "repository_owner_id": "8",
            "workflow_ref": "other/web/ci.yml@main",
        },
    ]
    assert "workflow_ref=…" in copy("Search, repository_id=4", status=422)
    assert not result.copies[0].token
    assert copy("Search", use_tokens="on").copies[0].token


def test_snippet_has_the_ci_system_but_not_the_running_version_of_the_source(cached_world):
    shared = {"system": "gitlab", "build_output": "dist/app.zip"}
    set_pipeline_settings(
        cached_world.project, **shared, running_version="v9.9.9", by=factories.admin()
    )
    copy("Billing\nSearch, running=v1.4.2")
    assert get_production().project.pipeline_settings == shared | {
        "running_version": "",
        "file": "",
    }
    assert "v1.4.2" in sign_in("admin").get("/projects/search/pipeline/").text


def test_build_output_is_named_after_the_copy(cached_world):
    values = {"system": "shell", "running_version": "", "build_output": "prepayments/payments.tgz"}
    set_pipeline_settings(cached_world.project, **values, by=factories.admin())
    result = copy("acme/billing")
    assert result.copies[0].project.pipeline_settings["build_output"] == "prepayments/billing.tgz"
    assert "Git provider" not in str(result.notes)


def test_preview_creates_nothing_and_ends_when_the_source_changes(cached_world):
    page = preview(f"Repos:\nBilling\tCore team\t{URL}")
    assert page.context["preview"].rows == [("Billing", "billing", URL, "", "Token")]
    assert [row.text for row in page.context["preview"].ignored] == ["Repos:", "Core team"]
    assert "git.example.test are not added" in page.text
    factories.member("olga", cached_world.project, "developer")
    assert confirm(page).context["is_outdated"]
    assert not Project.objects.filter(slug="billing").exists()


def test_preview_has_a_constant_query_count(cached_world):
    counts = []
    for size in (1, 1, 25):
        with CaptureQueriesContext(connection) as queries:
            assert preview("\n".join(f"{URL}{n}" for n in range(size))).status_code == 200
        counts.append(len(queries))
    assert counts[1] == counts[2]


def activate_in_production(world, **document):
    admin = factories.admin()
    current = world.production.policy_activations.get(ended_at=None).policy_version
    draft = save_policy_version(current.policy, document=current.document | document, by=admin)
    activate_policy(world.production, publish_policy(draft, by=admin), by=admin)


def test_copy_reaches_production_after_the_source_renamed_an_environment(cached_world):
    activate_in_production(cached_world, requires={"verified_in": ["staging"]})
    cached_world.deployed(cached_world.request(environment=cached_world.staging))
    rename_environment(cached_world.staging, name="preview", by=factories.admin())
    assert not preview("Billing").context["preview"].warnings
    copy("Billing")
    project = copy("Search", source="billing").copies[0].project
    world = World.for_project(project)
    first = world.deployed(world.request(environment=world.staging))
    request = submit(first.release, world.production, reason="Promote.", by=first.requested_by)
    assert world.deployed(request).state == "deployed"


def test_preview_warns_about_policy_names_that_a_copy_lacks(cached_world):
    gate = {
        "name": "labeled",
        "expression": "item.version != ''",
        "applies_to": {"artifacts": ["payments-*"]},
    }
    activate_in_production(cached_world, requires={"verified_in": ["qa"]}, gates=[gate])
    page = preview("Billing").text
    assert "requires a deployment to qa" in page and "names payments-*" in page
