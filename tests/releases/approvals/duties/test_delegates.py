"""A delegate acts for an absent user, counts once with them, and shares their conflicts of interest."""

from datetime import timedelta
from itertools import combinations

import pytest
from django.utils import timezone
from hypothesis import given
from hypothesis import strategies as st

from catalog.actions.end_absence import end_absence
from catalog.actions.end_membership import end_membership
from catalog.actions.expire_memberships import expire_memberships
from catalog.models import Absence, Membership
from releases.actions.review_emergency import review_emergency
from releases.errors import AlreadyDecided, SelfApproval, SelfReview
from releases.policy.quorum import QuorumRule, solve_quorum
from tests.integrations.notifications.helpers import queue_and_send
from tests.releases.approvals.duties.helpers import approve_as, delegate, refresh, waive_as
from tests.releases.approvals.test_emergencies import emergency, finish_deployment
from tests.releases.scenario import ENGINEERING, SECURITY

pytestmark = pytest.mark.core

TWO_FROM_SECURITY = {**SECURITY, "required": 2}
RISK = {"name": "risk", "roles": ["risk"], "required": 1}


@pytest.fixture
def vera(scene):
    return scene.person("vera", "viewer")


@pytest.mark.parametrize("order", [("sofia", "vera"), ("vera", "sofia")])
@pytest.mark.reasons("counted_once")
def test_approver_and_delegate_count_once(scene, vera, order, client):
    scene.use_policy(approvals=[TWO_FROM_SECURITY])
    sam = scene.person("sam", "security")
    delegate(scene, scene.sofia, "security", to=vera)
    first, second = (scene.people[name] for name in order)
    request = approve_as(scene.request(), first)
    assert request.waiting_for == [sam.pk]
    with pytest.raises(AlreadyDecided, match="count as the same person"):
        approve_as(request, second)
    client.force_login(second)
    assert "Another approver is required" in client.get(f"/change-requests/{request}/").text
    assert approve_as(request, sam).state == "queued"


def test_request_is_blocked_if_only_a_delegate_could_complete_the_quorum(scene, vera):
    scene.use_policy(approvals=[TWO_FROM_SECURITY])
    delegate(scene, scene.sofia, "security", to=vera)
    assert "and their delegate count once" in scene.request().blocking[0]


def test_ending_the_absence_does_not_give_a_second_vote(scene, vera):
    scene.use_policy(approvals=[TWO_FROM_SECURITY])
    scene.person("sam", "security")
    absence = delegate(scene, scene.sofia, "security", to=vera)
    request = approve_as(scene.request(), vera)
    end_absence(absence, by=scene.sofia)
    with pytest.raises(AlreadyDecided):
        approve_as(request, scene.sofia)


def test_two_delegates_of_one_user_count_once(scene, vera):
    scene.use_policy(approvals=[SECURITY, RISK])
    scene.person("sofia", "risk")
    walt = scene.person("walt", "viewer")
    delegate(scene, scene.sofia, "security", to=vera)
    delegate(scene, scene.sofia, "risk", to=walt)
    request = approve_as(scene.request(), vera, walt)
    assert request.state == "awaiting_approval"
    assert approve_as(request, scene.rashid).state == "queued"


def test_two_users_with_the_same_delegate_count_separately(scene, vera):
    scene.use_policy(approvals=[SECURITY, RISK])
    delegate(scene, scene.sofia, "security", to=vera)
    delegate(scene, scene.rashid, "risk", to=vera)
    assert approve_as(scene.request(), scene.sofia, scene.rashid).state == "queued"


def test_early_approval_by_a_delegate_does_not_make_the_request_impossible(scene, vera):
    scene.use_policy(approvals=[SECURITY, {"name": "ciso", "roles": ["operator"], "required": 1}])
    scene.person("sofia", "operator")
    sam = scene.person("sam", "security")
    delegate(scene, scene.sofia, "security", to=vera)
    request = approve_as(scene.request(), vera)
    assert request.waiting_for == [scene.sofia.pk]
    assert approve_as(request, scene.sofia).waiting_for == [sam.pk]
    assert approve_as(request, sam).state == "queued"


people = st.frozensets(st.integers(0, 5))


@given(
    st.lists(st.tuples(st.integers(1, 3), people), min_size=1, max_size=3),
    st.frozensets(st.sampled_from(list(combinations(range(6), 2))), max_size=5),
    people,
)
def test_quorum_equals_the_best_subset_without_a_pair(shapes, pairs, approvers):
    plain = [QuorumRule(str(index), *shape) for index, shape in enumerate(shapes)]
    paired = [QuorumRule(rule.name, rule.required, rule.eligible, pairs) for rule in plain]
    best = max(
        len(solve_quorum(plain, set(group)).assignment)
        for size in range(len(approvers) + 1)
        for group in combinations(sorted(approvers), size)
        if not pairs & set(combinations(group, 2))
    )
    assert len(solve_quorum(paired, approvers).assignment) == best


@pytest.mark.parametrize("ends", ["early", "on time"])
def test_approval_stays_valid_after_the_absence(scene, vera, ends):
    scene.use_policy()
    absence = delegate(scene, scene.sofia, "security", to=vera)
    request = approve_as(scene.request(), vera)
    if ends == "early":
        end_absence(absence, by=scene.sofia)
    else:
        now = timezone.now()
        Absence.objects.update(ends_at=now)
        Membership.objects.filter(as_deputy__isnull=False).update(expires_at=now)
        assert expire_memberships() == 1
    assert approve_as(request, scene.tom).state == "queued"
    assert vera.pk not in scene.request().waiting_for


@pytest.mark.parametrize("holder", ["vera", "sofia"])
def test_approval_is_invalidated_when_the_role_is_removed(scene, vera, holder):
    scene.use_policy()
    scene.person("sam", "security")
    delegate(scene, scene.sofia, "security", to=vera)
    request = approve_as(scene.request(), vera)
    role = Membership.objects.get(user__username=holder, role__slug="security")
    end_membership(role, by=scene.admin)
    assert refresh(request).approvals.get().voided_at


def test_approval_given_before_the_delegation_keeps_its_own_role_only(scene):
    scene.use_policy()
    request = approve_as(scene.request(), scene.tom)
    delegate(scene, scene.sofia, "security", to=scene.tom)
    assert approve_as(request, scene.sofia).state == "queued"


@pytest.mark.parametrize("has_the_role", [False, True])
def test_delegate_can_approve_when_rule_names_the_absent_user(scene, has_the_role):
    scene.use_policy(approvals=[{"name": "ciso", "users": ["sofia"], "required": 1}])
    sam = scene.person("sam", "security" if has_the_role else "viewer")
    request = scene.request()
    assert request.waiting_for == [scene.sofia.pk]
    delegate(scene, scene.sofia, "security", to=sam)
    assert approve_as(request, sam).state == "queued"


def test_delegated_role_without_approve_permission_does_not_satisfy_named_rule(scene):
    scene.use_policy(approvals=[{"name": "ciso", "users": ["sofia"], "required": 1}])
    scene.person("sofia", "auditor")
    delegate(scene, scene.sofia, "auditor", to=scene.tom)
    assert scene.request().waiting_for == [scene.sofia.pk]


def test_delegate_is_notified_of_a_request_that_is_already_waiting(scene, vera):
    scene.use_policy(approvals=[SECURITY])
    request = scene.request()
    assert set(queue_and_send()) == {"sofia"}
    delegate(scene, scene.sofia, "security", to=vera)
    refresh(request)
    assert queue_and_send() == {"vera": ["[payments] CR-N needs approval for staging"]}


@pytest.mark.reasons("delegate")
def test_requesters_delegate_cannot_waive_or_approve_with_their_own_role(scene):
    scene.use_policy(approvals=[SECURITY])
    scene.person("sam", "security")
    delegate(scene, scene.priya, "release-manager", to=scene.sofia)
    with pytest.raises(SelfApproval, match="are a delegate of someone involved"):
        waive_as(scene.request(scene.release(tested=False), by=scene.priya), scene.sofia, "tests")
    with pytest.raises(SelfApproval, match="are a delegate of someone involved"):
        approve_as(scene.request(by=scene.priya), scene.sofia)


def test_delegate_of_a_delegate_is_excluded_too(scene, vera):
    scene.use_policy(approvals=[ENGINEERING])
    walt = scene.person("walt", "viewer")
    delegate(scene, scene.dana, "developer", to=vera)
    delegate(scene, vera, "developer", to=walt)
    with pytest.raises(SelfApproval):
        approve_as(scene.request(), walt)


@pytest.mark.reasons("principal")
def test_absent_user_cannot_approve_their_delegates_request_until_they_return(scene, vera):
    scene.use_policy(approvals=[ENGINEERING])
    absence = delegate(scene, scene.priya, "release-manager", to=vera)
    request = scene.request(by=vera)
    with pytest.raises(SelfApproval, match="delegated a role"):
        approve_as(request, scene.priya)
    end_absence(absence, by=scene.priya)
    assert approve_as(request, scene.priya).state == "queued"


@pytest.mark.reasons("waived_gate")
def test_version_waiver_by_a_delegate_does_not_count_in_the_principals_request(scene):
    scene.use_policy()
    delegate(scene, scene.priya, "release-manager", to=scene.rashid)
    version = scene.version()
    request = scene.request(scene.release(version, tested=False))
    waive_as(request, scene.rashid, "tests", artifact_version=version.pk)
    assert refresh(request).state == "awaiting_approval"
    assert scene.request(scene.release(version, tested=False), by=scene.priya).state == "blocked"


def test_requesters_delegate_cannot_review_the_emergency(scene):
    scene.use_policy(approvals=[])
    delegate(scene, scene.priya, "release-manager", to=scene.tom)
    request = finish_deployment(emergency(scene))
    assert request.review.owner == scene.sofia
    with pytest.raises(SelfApproval, match="are a delegate of someone involved"):
        review_emergency(request.number, outcome="accepted", notes="Fine.", by=scene.tom)


def test_model_card_is_not_reviewed_by_the_trainer_or_the_authors_delegate(cards):
    version = cards.scene.version("credit", kind="model", by=cards.lena)
    revision = cards.saved(version, by=cards.mei)
    delegate(cards.scene, cards.mei, "data-scientist", to=cards.ines)
    for reviewer, reason in (
        (cards.lena, "registered the model"),
        (cards.ines, "are a delegate of someone involved"),
    ):
        with pytest.raises(SelfReview, match=reason):
            cards.reviewed(revision, by=reviewer)
    assert cards.reviewed(revision).is_reviewed


def test_trainer_stays_excluded_when_the_model_gets_a_new_label(scene):
    scene.use_policy(approvals=[ENGINEERING])
    original = scene.version("credit", kind="model", by=scene.tom)
    relabelled = scene.version("credit", kind="model")
    relabelled.digest = original.digest
    relabelled.save()
    with pytest.raises(SelfApproval, match="registered the model"):
        approve_as(scene.request(scene.release(relabelled)), scene.tom)


def test_future_delegate_is_not_excluded_yet(scene):
    scene.use_policy(approvals=[SECURITY])
    delegate(scene, scene.priya, "release-manager", to=scene.sofia)
    Absence.objects.update(starts_at=timezone.now() + timedelta(days=1))
    assert approve_as(scene.request(by=scene.priya), scene.sofia).state == "queued"
