"""A change includes its commits and Helm values, whatever happens to the digest."""

import pytest

from catalog.models import Environment
from releases.actions.approve import endorse_change
from releases.actions.reject import reject
from releases.actions.unpin import unpin_environment
from releases.context.change import ChangeContext
from releases.erasure import erase
from releases.errors import SelfApproval
from releases.models import ChangeRequest
from releases.policy_presets import get_policy_presets
from tests import factories
from tests.catalog.protection.helpers import tightens
from tests.releases.approvals.duties.helpers import approve_as, refresh
from tests.releases.policy.baselines.test_effective_policy import deploy
from tests.releases.scenario import ENGINEERING, TESTS_PASS, digest, policy_document

BLOCKING = {"approvals": [ENGINEERING], "separation_of_duties": {"unknown_authors": "block"}}
STANDARD = BLOCKING | {"standard": {"checked_by": ["tests"]}}
POLICIES = {
    name: get_policy_presets()[name]["document"] for name in ("small-team", "continuous-delivery")
} | {"blocking": BLOCKING}


def source(number, since=None, by="dana"):
    commit = str(number) * 40
    commits = [{"id": commit, "title": "A change", "authors": [{"email": f"{by}@example.com"}]}]
    base = str(number - 1 if since is None else since) * 40
    return {"commit": commit, "authors_since": base, "commits": commits}


def build(scene, number, *, like=None, since=None, by="dana", name="api"):
    return factories.version(
        scene.project, name, f"1.0.{number}", digest=digest((name, like or number)), authors=[],
        other_commits=[], **source(number, since, by), by=scene.ci,
    )  # fmt: skip


def request(scene, number, **options):
    return scene.request(scene.release(build(scene, number, **options)))


def ship(scene, change, *approvers):
    assert approve_as(change, *approvers).state == "queued", change.blocking
    deploy(scene, change)
    return change


def start(scene, policy=BLOCKING, *, protected=True):
    scene.use_policy(**policy)
    Environment.objects.filter(pk=scene.staging.pk).update(protected=protected)
    return ship(scene, request(scene, 1), scene.tom)


def get_refusals(change):
    return [risk["message"] for risk in change.risks if risk["code"] == "refused_commit"]


@pytest.mark.parametrize("like", [1, 2], ids=["approved before", "deployed"])
def test_new_commit_with_a_known_digest_has_its_author(scene, like):
    start(scene)
    ship(scene, request(scene, 2), scene.tom)
    change = request(scene, 3, like=like, by="tom")
    context = ChangeContext(change)
    assert [row.id for row in context.commits.new] == list(context.history.commits) == ["3" * 40]
    with pytest.raises(SelfApproval):
        approve_as(change, scene.tom)
    ship(scene, change, scene.dana)


@pytest.mark.parametrize(("covered", "state"), [("web", "queued"), ("docs", "awaiting_approval")])
def test_new_commit_is_standard_only_through_a_covered_artifact(scene, covered, state):
    start(scene, BLOCKING | {"standard": {"touches": {"artifacts": [covered]}}})
    ship(scene, request(scene, 1, name="web"), scene.tom)
    versions = [build(scene, 2, like=1, name=name) for name in ("api", "web")]
    assert scene.request(scene.release(*versions)).state == state


def test_rejected_commit_without_new_content_needs_an_approver_in_the_next_build(scene):
    start(scene)
    change = request(scene, 2, like=1)
    reject(change.number, statement_digest=change.statement.digest, comment="No.", by=scene.tom)
    assert "22222222, which was rejected" in get_refusals(request(scene, 3))[0]


@pytest.mark.parametrize("since", [2, 3])
def test_rolled_back_commit_needs_an_approver_once(scene, since):
    first = start(scene, STANDARD)
    build(scene, 2)
    faulty = ship(scene, request(scene, 3))
    ship(scene, scene.request(first.release, kind="rollback", by=scene.priya), scene.tom)
    unpin_environment(scene.staging, reason="Fixed.", by=scene.priya)
    change = request(scene, 4, since=since)
    assert change.state == "awaiting_approval"
    assert get_refusals(change) == [
        f"It brings back commit {str(since) * 8} of {faulty.label}, which was rolled back."
    ]
    ship(scene, change, scene.tom)
    ship(scene, request(scene, 5))


def test_approval_stays_valid_when_an_author_becomes_unknown(scene):
    release = start(scene, protected=False).release
    ship(scene, request(scene, 2), scene.tom)
    change = approve_as(scene.request(release), scene.dana)
    assert change.state == "queued"
    Environment.objects.update(protected=True)
    assert refresh(change).state == "awaiting_approval"
    ship(scene, change, scene.tom)


def test_erasure_covers_the_authors_of_values(scene):
    scene.request(start(scene).release, values={"replicas": 2}, values_source=source(2))
    erase(scene.dana)
    [commit] = ChangeRequest.objects.first().values_source["commits"]
    assert commit["authors"] == [{"login": scene.dana.pseudonym}]


@pytest.mark.parametrize("policy", POLICIES)
@pytest.mark.parametrize("like", [1, 2], ids=["same digest", "other digest"])
def test_promotion_that_removes_commits_needs_two_people(scene, policy, like):
    first = start(scene, POLICIES[policy])
    ship(scene, request(scene, 2, like=like), scene.tom)
    change = approve_as(scene.request(first.release, by=scene.dana), scene.tom)
    assert (change.state, change.unknown_authors) == ("awaiting_approval", [{}])
    endorse_change(change.number, statement_digest=change.statement.digest, by=scene.dana)
    ship(scene, change)


@pytest.mark.parametrize("path", [{}, STANDARD, {"rollback": {"approvals": []}}])
def test_gate_for_unread_reports_weakens_an_approval_free_path(path):
    scan = {"name": "scan", "evidence": "vulnerabilities", "expression": "evidence.critical >= 0"}
    new = policy_document(gates=[TESTS_PASS, scan], **path)
    for gates in ([], [scan | {"applies_to": {"kinds": ["chart"]}}]):
        assert tightens(new, new | {"gates": [TESTS_PASS, *gates]}) == (not path)
    assert tightens(new | {"gates": [*new["gates"], scan | {"name": "second"}]}, new)
