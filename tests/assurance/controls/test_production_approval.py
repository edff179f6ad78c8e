"""Compliance reports on unapproved production changes, authors, presets and unprotected environments."""

import pytest
from django.utils import timezone

from assurance.controls.catalog import find_control, get_frameworks
from assurance.controls.checks import get_all_checks
from assurance.controls.evaluation import ControlStatus, evaluate_controls, run_checks
from assurance.controls.scope import ControlScope
from catalog.actions.update_environment import update_environment
from catalog.models import Environment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from releases.actions.activate_policy import activate_policy
from releases.actions.publish_policy import publish_policy
from releases.actions.reevaluate import reevaluate
from releases.actions.save_policy_version import save_policy_version
from releases.models import Approval, PolicyActivation
from releases.policy_presets import get_or_create_preset_policy, get_policy_presets
from releases.policy_presets.updates import get_former_document
from tests import factories
from tests.assurance.change_report.report import store_as_version_0_5
from tests.releases.team import Team
from tests.support.api_clients import create_api_client

PAYMENTS = ControlScope(projects=("payments",))


def check(name, scope=PAYMENTS):
    return run_checks([get_all_checks()[name]], scope, whole=True)[name]


def deploy_unapproved(world, request):
    run_deployment(request.number, worker="celery@one")
    submit_manual_result(
        request.deployments.get().pk, result="succeeded", comment="done", by=world.omar
    )
    return request


def test_switching_production_to_a_policy_without_approvers_is_an_exception(world):
    release = world.release()
    world.deployed(world.request(release))
    request = world.request(release, world.production)
    no_approvers = get_or_create_preset_policy("nobody-signs", by=factories.admin())
    activate_policy(world.production, no_approvers, by=world.oskar)
    deploy_unapproved(world, reevaluate(request.number, by=factories.admin()))
    [evaluation] = evaluate_controls([find_control("soc2/CC8.1")], PAYMENTS, whole=True)
    assert evaluation.standing == ControlStatus.EXCEPTIONS
    [exception] = check("production-changes-approved").shown
    assert exception.label == request.label
    assert "without approval under the policy no-approvals v1" in exception.why


def test_changing_the_tier_afterwards_does_not_hide_the_exception(world):
    world.policy("open", approvals=[])
    deploy_unapproved(world, world.request(environment=world.production))
    Environment.objects.filter(pk=world.production.pk).update(tier="staging")
    assert check("production-changes-approved").exceptions == 1


def test_lowering_the_tier_for_one_deployment_is_listed(world):
    world.policy("open", approvals=[])
    update_environment(world.production, tier="staging", by=factories.admin())
    deploy_unapproved(world, world.request(environment=world.production))
    update_environment(world.production, tier="production", by=factories.admin())

    assert check("production-changes-approved").cases == 0
    [listed] = check("tiers-lowered", ControlScope(projects=None, tier="production")).listed
    assert (listed.label, "changed to staging" in listed.why) == ("payments/production", True)


def test_stricter_policy_is_a_note_and_a_weaker_one_an_exception(db):
    team, since = Team(protected=False), ControlScope(projects=None, since=timezone.now())
    active = team.production.policy_activations.get().policy_version
    for required in (3, 2):
        approvals = [active.document["approvals"][0] | {"required": required}]
        draft = save_policy_version(
            active.policy, document=active.document | {"approvals": approvals}, by=team.admin
        )
        activate_policy(team.production, publish_policy(draft, by=team.admin), by=team.admin)
    stricter = active.policy.versions.get(number=2)
    activate_policy(team.project.environments.get(name="staging"), stricter, by=team.admin)

    for _ in range(2):
        [note], [exception] = (
            check("policies-tightened", since).listed,
            check("policies-activated-by-others", since).shown,
        )
        assert (note.label[:9], exception.label[:9]) == ("orders v2", "orders v3")
        PolicyActivation.objects.update(is_stricter=None)  # as 0.5.0 stores them


def test_missing_reports_are_an_exception_only_in_production_if_the_policy_has_no_gates(world):
    world.policy("open", gates=[], approvals=[])
    release = world.release(tested=False)
    deploy_unapproved(world, world.request(release))
    assert check("evidence-attached").exceptions == 0
    deploy_unapproved(world, world.request(release, world.production))
    assert check("evidence-attached").exceptions == 1


def test_emergency_without_approvers_is_an_exception(world):
    world.policy("break-glass", emergency={"approvals": []})
    request = world.request(environment=world.production, kind="emergency", incident="INC-1")
    deploy_unapproved(world, request)
    assert "This emergency" in check("production-changes-approved").shown[0].why


def test_standard_change_is_named_and_is_not_an_exception(world):
    world.deployed(world.request(environment=world.production))
    world.policy("routine", standard={"max_artifacts": 1})
    release = world.release(world.version(authors=[{"email": world.tom.email}]))
    request = deploy_unapproved(world, world.request(release, world.production))
    approved = check("production-changes-approved")
    assert (approved.cases, approved.exceptions) == (2, 0)
    [listed] = check("standard-changes").listed
    assert (listed.label, listed.why) == (
        request.label,
        "Standard change under the policy routine v1.",
    )


def test_every_control_about_approvals_checks_production_changes():
    for control in (control for framework in get_frameworks() for control in framework.controls):
        names = {check.name for check in control.checks}
        if "approved-before-deployment" in names:
            assert {"production-changes-approved", "unprotected-production"} <= names, control.name


def test_author_of_a_skipped_version_who_approved_is_an_exception(world):
    world.deployed()
    world.version(authors=[{"email": world.vera.email}])
    request = world.deployed()
    assert check("makers-did-not-sign").exceptions == 0
    Approval.objects.filter(change_request=request, person=world.tom).update(person=world.vera)
    store_as_version_0_5()
    assert check("makers-did-not-sign").exceptions == 1


@pytest.mark.parametrize("preset", get_policy_presets())
def test_unmodified_preset_is_not_an_exception(world, preset):
    since = ControlScope(projects=("payments",), since=timezone.now())
    activate_policy(
        world.staging,
        get_or_create_preset_policy(preset, by=factories.admin()),
        by=factories.admin(),
    )
    result = check("policies-activated-by-others", since)
    assert (result.cases, result.exceptions) == (1, 0)


@pytest.mark.parametrize(
    ("change", "exceptions"),
    [
        ({"approvals": []}, 1),
        ({"description": "The wording of an earlier release."}, 0),
        (None, 0),
        ({"requires": {"verified_in": ["staging"]}}, 0),
    ],
)
def test_modified_preset_is_an_exception_unless_it_only_adds_promotion_order(
    world, change, exceptions
):
    admin, since = factories.admin(), ControlScope(projects=("payments",), since=timezone.now())
    document = get_policy_presets()["soc-2"]["document"]
    document = document | change if change else get_former_document(document)
    activate_policy(world.production, factories.policy("soc-2", document), by=admin)
    assert check("policies-activated-by-others", since).exceptions == exceptions


def test_unprotected_production_environments_are_listed(world, client):
    client.force_login(factories.admin())
    for path in ("/audit/compliance/", "/audit/compliance/soc2/CC8.1/"):
        assert "payments/production" in client.get(path).text
    body = create_api_client(factories.admin()).get("/api/v1/audit/controls/soc2/CC8.1/").json()
    [result] = [row for row in body["checks"] if row["name"] == "unprotected-production"]
    assert ([row["id"] for row in result["listed"]], result["exceptions"]) == (
        ["payments/production"],
        0,
    )
    assert check("unprotected-production", ControlScope(projects=("lending",))).listed_count == 0
    Environment.objects.update(protected=True)
    assert check("unprotected-production").listed_count == 0
