"""The authors of a change, given what was approved, deployed and claimed before."""

import pytest

from catalog.actions.add_authors import add_authors
from catalog.models import ArtifactVersion
from catalog.models.artifact import NULL_COMMIT
from deployments.actions.submit_manual_result import submit_manual_result
from releases.actions.reevaluate import reevaluate
from releases.contents.change_history import find_change_history
from releases.history.promotions import find_promotion_conflict, load_version_changes
from tests import factories
from tests.deployments.live_state.test_authors import (
    ENGINEERING,
    approve_as,
    authors_named,
    deploy,
    governed,
)
from tests.deployments.scenario import run
from tests.releases.history.test_content_identity import refuse

__all__ = ["governed"]


@pytest.fixture
def build(governed):
    """Register a version from CI. Each commit's ID and title are its author's name, newest first."""
    ci = factories.service_account(governed.project).user

    def register(*names, since="", **fields):
        commits = [{"id": name, "title": name, "authors": authors_named(name)} for name in names]
        defaults = {
            "commit": names[0],
            "commits": commits,
            "other_commits": [],
            "authors": [],
            "by": ci,
        }
        return governed.version(authors_since=since, **(defaults | fields))

    return register


def get_history(governed, *versions):
    changes = load_version_changes(governed.create_release(*versions), governed.staging)
    return find_change_history(governed.staging.pk, changes)


def get_authors(governed, *versions):
    authors = (credit.author for credit in get_history(governed, *versions).credits)
    return {author["name"].lower() for author in authors if isinstance(author, dict)}


def finish(request):
    submit_manual_result(
        run(request).pk, result="succeeded", comment="done", by=factories.person("omar")
    )


def test_author_of_unchanged_item_can_approve(governed, build):
    worker = deploy(governed, build("dana", artifact="worker"))
    assert approve_as(governed.submit(build("tom"), worker), "dana").state == "queued"


@pytest.mark.parametrize("was_approved", [True, False])
def test_only_approved_content_returns_without_its_authors(governed, build, was_approved):
    old, new = deploy(governed, build("ann")), build("dana", since="ann")
    if not was_approved:
        governed.policy("free")
        finish(governed.submit(new))
        governed.policy("again", approvals=[ENGINEERING])
    finish(approve_as(governed.submit(new, build("tom", artifact="worker")), "sofia"))
    deploy(governed, old)
    assert get_authors(governed, new) == (set() if was_approved else {"dana"})
    assert get_history(governed, new).commits == {"dana": "dana"}


@pytest.mark.parametrize("kind", ["person", "unconfirmed"])
def test_deployed_claim_marks_no_commit_as_deployed(governed, build, kind):
    deploy(governed, build("ann"))
    build("dana", since="ann")
    if kind == "person":
        claim = build("dana", since="ann", by=factories.admin())
    else:
        claim = build("dana", since="ann")
        ArtifactVersion.objects.filter(pk=claim.pk).update(confirmation_ids=[0])
    deploy(governed, claim)
    assert get_authors(governed, build("tom", since="dana")) == {"dana", "tom"}


@pytest.mark.parametrize("since", ["ann", "unknown", NULL_COMMIT])
def test_claim_neither_skips_nor_replaces_a_commit(governed, build, since):
    deploy(governed, build("ann"))
    build("dana", since="ann")
    commits = [{"id": "dana", "title": "Made up", "authors": authors_named("tom")}]
    history = get_history(
        governed, build("tom", since=since, commits=commits, by=factories.admin())
    )
    assert history.commits["dana"] == "dana"
    assert {row.author["name"]: row.commits for row in history.credits} == {
        "Dana": ("dana",),
        "Tom": (),
    }


@pytest.mark.parametrize("since", ["ann", NULL_COMMIT])
def test_declared_base_hides_no_skipped_author(governed, build, since):
    deploy(governed, build("ann"))
    build("dana", since="ann")
    version = build("tom", since="dana")
    add_authors(version, authors=authors_named("cy"), authors_since=since, by=factories.admin())
    assert get_authors(governed, version) == {"dana", "tom", "cy"}


@pytest.mark.reasons("removed_commits")
def test_rejected_version_keeps_its_authors_although_its_commits_are_deployed(governed, build):
    old = deploy(governed, build("dana"))
    deploy(governed, build("ann", since="dana"))
    assert not get_authors(governed, old)
    refuse(governed.submit(old))
    assert get_authors(governed, old) == {"dana"}


def test_ancestor_is_not_promoted_over_its_descendant(governed, build):
    deploy(governed, build("ben", "ann"))
    request = governed.submit(build("ann"))
    assert request.goes_back
    changes = load_version_changes(request.release, governed.staging)
    assert "The newer" in find_promotion_conflict(changes, governed.staging).message


@pytest.mark.parametrize("predates_upgrade", [True, False])
def test_approval_keeps_the_order_of_versions_from_before_the_upgrade(
    governed, build, predates_upgrade
):
    governed.policy("two", approvals=[{**ENGINEERING, "required": 2}])
    descendant, ancestor = build("omar", "dana"), build("dana")
    if predates_upgrade:
        ArtifactVersion.objects.update(registered_since=None)
    first = governed.submit(descendant)
    pending = approve_as(governed.submit(ancestor), "tom")
    finish(approve_as(approve_as(first, "tom"), "sofia"))
    pending = reevaluate(pending.number, by=pending.requested_by)
    assert pending.approvals.filter(voided_at=None).exists() == predates_upgrade
