"""Rejections, objections and failed attempts follow the content in its environment."""

import pytest

from releases.actions.comment import add_comment
from releases.actions.withdraw import withdraw
from releases.erasure import erase
from tests.support.broker import capture_tasks

pytestmark = pytest.mark.core


def test_rejection_is_shown_when_the_content_returns_as_an_emergency(project):
    world, version = project.world, project.build()
    rejected = world.reject(project.request(version))
    assert project.get_risks(project.request(version, environment=world.production)) == {}
    relabeled = project.build(digest=version.digest)
    request = project.request(relabeled, kind="emergency", incident="INC-1")
    message = f"Sofia Marino rejected {relabeled} in {rejected.label}: “Not before the audit.”"
    assert project.get_risks(request) == {"earlier_rejection": message}
    assert message in project.read_overview(request)
    assert message in project.read("/")
    assert message in project.read_overview(world.deployed(request))
    erase(world.sofia)
    request.refresh_from_db()
    assert "Sofia" not in str(request.risks) and "audit" not in str(request.risks)


def test_rejection_reaches_a_request_that_is_already_open(project):
    version = project.build()
    first, second = project.request(version), project.request(version, project.build("worker"))
    with capture_tasks() as tasks:
        project.world.reject(first)
    assert ("releases.reevaluate", second.number) in tasks
    assert project.get_risks(second).keys() == {"earlier_rejection"}


def test_objection_outlasts_a_withdrawal_until_its_author_resolves_it(project):
    sofia, first = project.world.sofia, project.request(project.build())
    objection = add_comment(first.number, text="Add a\nlimit.", kind="changes_asked", by=sofia)
    assert "Sofia Marino requested changes." in project.read("/")
    withdraw(first.number, by=project.ci)
    second = project.request(release=first.release)
    assert project.get_risks(second)["open_objection"].endswith(f"{first.label}: “Add a limit.”")
    add_comment(first.number, text="There is one.", answers=objection.pk, by=sofia)
    assert project.get_risks(second) == {}
    assert f"Requested before as {first.label} (withdrawn)" in project.read_overview(second)


@pytest.mark.reasons("failed_attempt")
def test_failed_attempt_is_shown_until_the_content_is_deployed(project):
    world, version = project.world, project.build()
    failed = world.deployed(project.request(version), result="failed")
    retry = project.request(version)
    assert f"{failed.label} (failed)" in project.get_risks(retry)["failed_attempt"]
    world.deployed(retry)
    assert project.get_risks(retry).keys() == {"failed_attempt"}  # as its approvers saw it
    world.reject(project.request(version, project.build("worker")))  # not about this version
    world.deployed(project.request(project.build()))
    rollback = project.request(release=retry.release, kind="rollback")
    assert project.get_risks(rollback).keys() == {"downgrade"}


@pytest.mark.reasons("refused_commit")
def test_rejection_follows_the_commit_to_another_build(project):
    version = project.build()
    project.world.reject(project.request(version))
    rebuilt = project.request(project.build(commit=version.commit))
    assert (
        f"another build of commit {version.commit[:8]}"
        in project.get_risks(rebuilt)["earlier_rejection"]
    )
    project.world.deployed(rebuilt)
    assert "earlier_rejection" in project.get_risks(project.request(version))
