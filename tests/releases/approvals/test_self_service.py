"""A block that an involved person lifts takes away approval-free paths, and approvers see it."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_authors import add_authors
from catalog.actions.decide_config_change import approve_config_change
from catalog.errors import InvalidInput
from catalog.models import Deputy
from models_registry.inventory.actions.import_records import ImportRow, import_inventory_records
from models_registry.inventory.actions.save_record import save_inventory_record
from releases.actions.activate_policy import activate_policy
from releases.actions.add_quarantine import add_quarantine
from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.publish_policy import publish_policy
from releases.actions.remove_period import remove_calendar_period
from releases.actions.remove_quarantine import remove_quarantine
from releases.actions.save_policy_version import save_policy_version
from releases.actions.submit import submit
from releases.actions.unlock_environment import unlock_environment
from releases.actions.unpin import unpin_environment
from releases.actions.validator_findings import raise_finding, resolve_validator_finding
from releases.actions.withdraw import withdraw
from releases.context.change import ChangeContext
from releases.erasure import erase
from releases.errors import SelfApproval
from releases.evaluation.evaluator import evaluate
from releases.models import Policy
from tests import factories
from tests.catalog.protection.helpers import proposed
from tests.guarantees.inputs.responsibility import shows_responsibility
from tests.releases.duties_scenario import Production
from tests.releases.scenario import ENGINEERING, TESTS_PASS, policy_document
from tests.releases.team import Team
from tests.releases.validation.helpers import create_record, validate
from tests.releases.validation.test_validations import GATE, delegate
from tests.support.cached_fixtures import cached_fixture

PRIYA = "Priya Raman (priya) is involved in this change and "
NO_RULES = {"approvals": [], "standard": None, "rollback": None}


@cached_fixture
def site(cached_scenario):
    site = Production(cached_scenario)
    site.first = site.deploy(site.submit())
    return site


def get_acts(request):
    return [notice.removeprefix(PRIYA) for notice in request.notices if notice.startswith(PRIYA)]


def quarantine(site, version):
    return add_quarantine(version, reason="It leaks.", by=site.sofia)


def test_patch_is_standard_after_independent_person_removes_quarantine(site):
    version = site.version()
    remove_quarantine(quarantine(site, version), reason="False alarm.", by=site.rashid)
    assert site.submit(version, by=site.priya).state == "queued"


@pytest.mark.parametrize("is_requested_first", [True, False])
def test_requester_who_removes_quarantine_needs_approver(site, is_requested_first):
    version = site.version()
    request = site.submit(version, by=site.priya) if is_requested_first else None
    remove_quarantine(quarantine(site, version), reason="Mine.", by=site.priya)
    request = site.refresh(request) if request else site.submit(version, by=site.priya)
    assert request.state == "awaiting_approval"
    assert get_acts(request) == [f"removed the quarantine of {version}."]
    assert "priya" not in str(request.statement.document).lower()
    site.deploy(request)


@pytest.mark.reasons("self_service")
def test_self_service_follows_content_to_later_request_from_ci(site):
    version = site.version()
    request = site.submit(version, by=site.priya)
    remove_quarantine(quarantine(site, version), reason="Mine.", by=site.priya)
    withdraw(request.number, by=site.priya)
    relabeled = site.version(digest=version.digest)
    assert site.submit(relabeled).state == "awaiting_approval"


@shows_responsibility("remove_quarantine")
@pytest.mark.reasons("lifted_block")
def test_person_who_lifted_block_cannot_approve_later_request(site):
    release = site.release(site.version())
    own = site.submit(release=release, by=site.priya)
    ban = quarantine(site, release)
    withdraw(own.number, by=site.priya)
    remove_quarantine(ban, reason="Mine.", by=site.priya)
    request = site.submit(release=release)
    assert get_acts(request) == [f"removed the quarantine of release {release.version}."]
    assert site.priya.pk in evaluate(ChangeContext(request)).involvement.direct
    with pytest.raises(SelfApproval, match="lifted a block"):
        site.approve(request, by=site.priya)


def test_delegate_of_delegate_of_author_is_involved(site):
    version = site.version()
    delegate(site.tom, site.ines)
    delegate(site.ines, site.rashid)
    remove_quarantine(quarantine(site, version), reason="For Tom.", by=site.rashid)
    Deputy.objects.update(named_at=timezone.now() - timedelta(hours=1))
    assert site.submit(version).state == "awaiting_approval"


@pytest.mark.parametrize("kind", ["rollback", "emergency"])
def test_self_service_ends_approval_free_rollback_and_emergency(cached_scenario, kind):
    site = Production(cached_scenario, emergency={"approvals": []})
    good = site.deploy(site.submit())
    site.deploy(site.submit())
    remove_quarantine(quarantine(site, good.release), reason="Needed.", by=site.priya)
    request = site.submit(release=good.release, kind=kind, incident="INC-1", by=site.priya)
    assert request.state == "awaiting_approval"


def test_rollback_needs_no_approver_for_removal_that_was_approved(site):
    version = site.version()
    remove_quarantine(quarantine(site, version), reason="Mine.", by=site.priya)
    good = site.deploy(site.submit(version, by=site.priya))
    site.deploy(site.submit())
    assert site.submit(release=good.release, kind="rollback", by=site.priya).state == "queued"


def test_removal_needs_second_person_if_no_approval_rule_applies(cached_scenario):
    site = Production(cached_scenario, **NO_RULES)
    version = site.version()
    release = site.release(version, by=site.priya)
    ban = quarantine(site, version)
    change = proposed(lambda: remove_quarantine(ban, reason="Mine.", by=site.priya))
    ban.refresh_from_db()
    assert ban.lifted_at is None
    approve_config_change(change, by=site.rashid)
    assert site.submit(release=release, by=site.priya).state == "queued"


def test_becoming_involved_after_removal_needs_independent_review(cached_scenario):
    site = Production(cached_scenario, **NO_RULES)
    version = site.version()
    remove_quarantine(quarantine(site, version), reason="Not mine yet.", by=site.priya)
    request = site.submit(version, by=site.priya)
    assert [rule["name"] for rule in request.rules] == ["independent-review"]
    with pytest.raises(SelfApproval):
        site.approve(request, by=site.priya)
    assert site.approve(request, by=site.ines).state == "queued"


@pytest.mark.parametrize("has_failed", [True, False])
def test_manual_report_that_unblocks_patch_needs_approver(cached_scenario, has_failed):
    site = Production(cached_scenario, gates=[TESTS_PASS])
    first, version = site.version(), site.version()
    site.upload(first)
    site.deploy(site.submit(first))
    if has_failed:
        site.upload(version, failed=1)
    request = site.submit(version)
    assert request.state == "blocked"
    site.upload(version, by=site.priya)
    request = site.refresh(request)
    assert (request.state, len(get_acts(request))) == ("awaiting_approval", 1)
    site.upload(version)
    assert site.refresh(request).state == "queued"


@pytest.mark.parametrize(
    ("uploads", "state"),
    [
        ([("tom", 0)], "queued"),
        ([("tom", 1)], "blocked"),
        ([("ci", 1), ("tom", 0)], "blocked"),
        ([("ci", 1), ("tom", 0), ("tom", 0)], "blocked"),
    ],
)
def test_manual_report_adds_no_step_to_rollback_if_it_hides_nothing(
    cached_scenario, uploads, state
):
    site = Production(cached_scenario, gates=[{**TESTS_PASS, "require_ci": True}])
    versions = [site.version(), site.version()]
    for version in versions:
        site.upload(version)
    good, _ = (site.deploy(site.submit(version)) for version in versions)
    for name, failed in uploads:
        site.upload(versions[0], failed=failed, by=getattr(site, name))
    assert site.submit(release=good.release, kind="rollback", by=site.priya).state == state


def test_person_who_declares_authors_needs_approver(site):
    version = add_authors(
        site.version(authors=[]), authors=[{"email": site.tom.email}], by=site.priya
    )
    request = site.submit(version)
    assert request.state == "awaiting_approval"
    assert get_acts(request) == [f"declared the authors of {version}."]


def test_person_cannot_supply_missing_authors_with_new_label(site):
    digest = site.version(authors=[]).digest
    relabeled = site.version(digest=digest, authors_since="0" * 40, by=site.priya)
    assert site.submit(relabeled, by=site.priya).state == "awaiting_approval"


@pytest.fixture
def rejected(cached_scenario):
    """A patch of a model that Rashid, its validator, has rejected. Priya requested it."""

    factories.member("priya", cached_scenario.project, "product-owner")

    def build(**policy):
        site = Production(cached_scenario, gates=[GATE], **policy)
        first, version = site.model(), site.model()
        site.record = create_record(site.project, "fraud-model", validator=site.rashid)
        validate(site.record, by=site.rashid)
        site.deploy(site.submit(first))
        validate(site.record, outcome="rejected", version=version.version, by=site.rashid)
        site.request = site.submit(version, by=site.priya)
        assert site.request.state == "blocked"
        return site

    return build


def assign_validator(site, person, by):
    return save_inventory_record(site.project, "fraud-model", {"validator": person}, by=by)


@shows_responsibility("record_validation")
def test_requester_who_overrules_validator_needs_approver(rejected):
    site = rejected()
    validate(assign_validator(site, site.priya, by=site.priya), by=site.priya)
    request = site.refresh(site.request)
    assert request.state == "awaiting_approval"
    assert get_acts(request) == [
        "replaced the validator of fraud-model after a validator rejected it.",
        "validated fraud-model after a validator rejected it.",
    ]


def test_requester_who_picks_another_validator_needs_approver(rejected):
    site = rejected()
    validate(assign_validator(site, site.sofia, by=site.priya), by=site.sofia)
    request = site.refresh(site.request)
    assert request.state == "awaiting_approval"
    assert site.approve(request, by=site.sofia).state == "queued"


def test_validator_who_changes_their_mind_restores_standard_change(rejected):
    site = rejected()
    validate(site.record, by=site.rashid)
    assert site.refresh(site.request).state == "queued"


def test_replacing_validator_needs_second_person_if_no_approval_rule_applies(rejected):
    site = rejected(**NO_RULES)
    proposed(lambda: assign_validator(site, site.priya, by=site.priya))
    row = ImportRow(2, "payments", "fraud-model", {"validator": "priya"})
    with pytest.raises(InvalidInput) as caught:
        import_inventory_records([row], by=site.priya)
    assert "needs a second person" in caught.value.fields["file"][1]


@shows_responsibility("resolve_validator_finding")
def test_requester_who_resolves_finding_needs_approver(cached_scenario):
    site = Production(cached_scenario, gates=[GATE])
    first, version = site.model(), site.model()
    record = create_record(site.project, "fraud-model")
    validate(record, by=site.rashid)
    site.deploy(site.submit(first))
    finding = raise_finding(record, description="Unstable.", severity="high", by=site.rashid)
    resolve_validator_finding(finding, comment="Stable enough.", by=site.priya)
    request = site.submit(version, by=site.priya)
    assert get_acts(request) == ["resolved a validator's finding about fraud-model."]
    site.deploy(request)
    assert site.submit(site.model(), by=site.priya).state == "queued"


def test_lifted_restrictions_are_shown_but_need_no_approver(site):
    freeze = create_calendar_period(
        "freeze", name="Closing", reason="Books.", projects=[site.project], by=site.oskar
    )
    lock_environment(site.environment, reason="Wait.", by=factories.admin())
    request = site.submit(by=site.priya)
    remove_calendar_period(freeze, reason="Urgent.", by=site.priya)
    unlock_environment(site.environment, by=site.priya)
    request = site.refresh(request)
    assert request.state == "queued"
    assert get_acts(request) == ["removed the freeze Closing.", "unlocked production."]


@pytest.mark.reasons("first_deployment")
def test_own_report_of_earlier_deployment_is_shown(cached_scenario):
    site = Production(cached_scenario, protect=False)
    cached_scenario.set_executor("manual")
    release = site.release(site.version())
    site.deploy(site.refresh(submit(release, cached_scenario.staging, reason="Try.", by=site.ci)))
    document = policy_document(gates=[], requires={"verified_in": ["staging"]})
    admin = factories.admin()
    draft = save_policy_version(Policy.objects.get(name="governed"), document=document, by=admin)
    activate_policy(site.environment, publish_policy(draft, by=admin), by=admin)
    assert get_acts(site.submit(release=release, by=site.priya)) == [
        "reported the result of the deployment to staging manually."
    ]


def test_erasure_removes_name_from_notices(site):
    version = site.version()
    remove_quarantine(quarantine(site, version), reason="Mine.", by=site.priya)
    request = site.submit(version, by=site.priya)
    erase(site.priya)
    request.refresh_from_db()
    assert "priya" not in " ".join(request.notices).lower()
    assert request.notices[0].startswith(f"{site.priya.pseudonym} is involved in this change")


@pytest.mark.reasons("not_a_promotion")
def test_author_may_approve_rollback_but_requester_may_not(cached_scenario):
    site = Production(cached_scenario, rollback={"approvals": [ENGINEERING]})
    authors = [{"email": site.tom.email}, {"email": site.priya.email}]
    good = site.deploy(site.submit(release=site.release(site.version(authors=authors), site.tom)))
    site.deploy(site.submit())
    rollback = site.submit(release=good.release, kind="rollback", by=site.priya)
    with pytest.raises(SelfApproval):
        site.approve(rollback, by=site.priya)
    assert site.approve(rollback, by=site.tom).state == "queued"
    assert list(rollback.contributors.values_list("person", flat=True)) == [site.priya.pk]


def test_author_may_not_approve_rollback_to_content_quarantined_since(cached_scenario):
    site = Production(cached_scenario, rollback={"approvals": [ENGINEERING]})
    good = site.deploy(site.submit())
    site.deploy(site.submit())
    remove_quarantine(quarantine(site, good.release), reason="Needed.", by=site.priya)
    with pytest.raises(SelfApproval):
        site.approve(site.submit(release=good.release, kind="rollback", by=site.priya), site.tom)


@pytest.mark.reasons("not_from_ci")
def test_report_is_not_late_because_another_item_was_requested(cached_scenario):
    site = Production(cached_scenario, gates=[{**TESTS_PASS, "applies_to": {"kinds": ["image"]}}])
    chart, image = site.version(artifact="chart", kind="chart"), site.version()
    site.submit(release=cached_scenario.create_release(chart, site.version()))
    site.upload(image, by=site.priya)
    assert (
        get_acts(site.submit(release=cached_scenario.create_release(chart, image), by=site.priya))
        == []
    )


def test_unpinning_is_shown_until_the_next_deployment(db):
    team = Team()
    first, _ = (team.ship(team.request(team.build("ann"))) for _ in range(2))
    team.ship(team.roll_back(first, by=team.ann))
    unpin_environment(team.production, reason="Fixed.", by=team.ann)
    fix = team.request(team.build("ann"))
    assert "unpinned production" in str(fix.notices)
    team.ship(fix)
    assert "unpinned production" not in str(team.request(team.build("ann")).notices)
