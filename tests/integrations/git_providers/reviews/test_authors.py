"""A connected repository is read before approvals count, under a policy without a code review gate."""

from datetime import timedelta

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.artifacts.unmatched_authors import find_unmatched_authors
from catalog.protection.errors import ApprovalRequired
from deployments.models import DeploymentStep
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.sync import sync_repository
from releases.errors import IllegalTransition
from releases.models import ChangeRequest
from tests.assurance.change_report.report import read_rows
from tests.integrations.git_providers.conftest import BASE
from tests.integrations.git_providers.reviews.fakes import FakeHistory
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.releases.approvals.authors.test_difference import get_authors, needs_two_people
from tests.releases.team import author
from tests.support.cached_fixtures import cached_fixture

pytestmark = pytest.mark.django_db


@cached_fixture
def team():
    team = DeliveryTeam(3, "small-team")
    team.first = team.ship(team.request(team.register(BASE)))
    return team


def get_last_row():
    return max(read_rows(), key=lambda row: row.change_request)


def squash_with_commit_by_ben(git):
    first = git.commit("src/a")
    return git.squash(("ann", first), ("ben", git.commit("src/b", parents=[first])))


@pytest.mark.parametrize("git", ["github", "gitlab"], indirect=True)
@pytest.mark.parametrize("route", ["squash", "push"])
def test_user_who_pushed_under_a_colleagues_address_is_an_author(team, git, route):
    commit = squash_with_commit_by_ben(git) if route == "squash" else git.push_as("ben", "src/a")
    request = team.request(team.register(commit))
    assert request.state == "checking"
    with pytest.raises(IllegalTransition):
        team.approve(request, team.ben)

    team.sync(request)

    assert (get_authors(team, request), needs_two_people(request)) == ({"ann", "ben"}, False)
    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.cai) == "queued"
    team.ship(request)
    row = get_last_row()
    assert {person.username for person in row.authors} == {"ann", "ben"}
    assert (row.independent, row.independence_basis) == ("yes", "provider")


def test_copied_commit_has_its_writer_and_the_colleague_who_pushed_it(team, git):
    git.log_push("ben", None, git.commit("src/a", email="ben@example.com"), "draft")
    copy = git.commit("src/a", email="ben@example.com", committer="ann@example.com")

    request = team.check(git.squash(("ann", copy)))

    assert get_authors(team, request) == {"ann", "ben"}
    assert team.approve(request, team.ben) == "awaiting_approval"


def test_rebuild_keeps_the_author_whom_only_the_provider_shows(team, git):
    commit = squash_with_commit_by_ben(git)
    team.ship(team.check(commit))

    request = team.check(commit, label="again", authors_since=BASE)

    assert get_authors(team, request) == {"ann", "ben"}


def test_merger_is_no_author_but_a_co_author_is(team, git):
    commit = git.squash(("ann", git.commit("src/a")))
    people = {"authors": [author("ann"), author("cai")], "committers": [author("ben")]}

    request = team.check(commit, commits=[{"id": commit, "title": "Change", **people}])

    assert get_authors(team, request) == {"ann", "cai"}
    assert team.approve(request, team.ben) == "queued"


def test_unlinked_pusher_needs_two_people_until_the_username_is_linked(team, git):
    request = team.check(git.push_as("bennie", "src/a"))
    assert team.approve(request, team.cai) == "awaiting_approval"
    assert "bennie" in [row.value for row in find_unmatched_authors(team.project)]

    add_identity(team.ben, kind="scm_login", value="bennie", by=team.admin)

    assert team.refresh(request).state == "queued"


def test_unlinked_pusher_does_not_block_a_strict_policy(db, fake_api):
    team = DeliveryTeam(3, "small-team", separation_of_duties={"unknown_authors": "block"})
    team.ship(team.request(team.register(BASE)))
    git = FakeHistory("github", fake_api)
    team.connect(git.address, git.kind)

    request = team.check(git.push_as("stranger", "src/a"))

    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.cai) == "queued"


def test_unlinked_pusher_does_not_block_a_strict_rule_with_one_member(db, fake_api):
    rule = {"name": "release", "roles": ["release-manager"], "required": 1}
    strict = {"separation_of_duties": {"unknown_authors": "block"}, "approvals": [rule]}
    team = DeliveryTeam(3, "small-team", **strict)
    git = FakeHistory("github", fake_api)
    team.connect(git.address, git.kind)
    commit = git.push_as("stranger", "src/a", email="ben@example.com")
    listed = {"id": commit, "title": "Change", "authors": [author("ben")]}

    request = team.check(commit, commits=[listed])

    assert team.approve(request, team.cai) == "awaiting_approval"
    assert team.endorse(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.ann) == "queued"


def test_push_that_the_provider_does_not_show_needs_two_people(team, git):
    commit = git.push("src/a")
    request = team.check(commit)
    assert (request.state, needs_two_people(request)) == ("awaiting_approval", True)

    git.log_push("ann", BASE, commit)

    assert not needs_two_people(team.sync(request))


def test_commits_of_a_branch_that_was_merged_locally_are_read(team, git):
    hidden = git.commit("src/a")
    git.log_push("ben", None, hidden, "feature")
    commit = git.commit("src/a", parents=[BASE, hidden])
    git.log_push("ann", BASE, commit)

    request = team.check(commit)

    assert (get_authors(team, request), needs_two_people(request)) == ({"ann", "ben"}, False)


def test_hotfix_from_another_branch_has_its_pusher(team, git):
    request = team.check(git.push_as("ben", "src/a", branch="hotfix"))

    assert (get_authors(team, request), needs_two_people(request)) == ({"ann", "ben"}, False)


def test_other_services_count_only_without_a_commit_inside_the_source_paths(team, git):
    team.project.source_paths = {"*": ["src"]}
    team.project.save()
    git.push_as("cai", "billing/a")
    inside = team.check(git.push_as("ann", "src/a"), paths=["src"])
    assert get_authors(team, inside) == {"ann"}
    team.ship(inside)

    commit = git.push_as("ben", "Dockerfile", email="ben@example.com")
    outside = team.check(commit, paths=["src"], commits=[], other_commits=[commit])

    assert (get_authors(team, outside), needs_two_people(outside)) == ({"ben"}, False)


def test_first_release_of_a_service_leaves_out_later_commits_of_other_services(team, git):
    team.project.source_paths = {"*": ["src"]}
    team.project.save()
    own = git.push_as("ann", "src/a")
    head = git.push_as("cai", "billing/a")
    commits = [{"id": own, "title": "Change", "authors": [author("ann")]}]

    request = team.check(
        head, artifact="worker", paths=["src"], commits=commits, other_commits=[head]
    )

    assert (get_authors(team, request), needs_two_people(request)) == ({"ann"}, False)


def test_commit_of_a_gitops_deployment_has_no_author(team, git):
    own = git.push_as("deploy-bot", "manifests/api.yaml", email="gatehouse@localhost")
    DeploymentStep.objects.update(record={"attempts": {own: ""}})
    head = git.push_as("ann", "src/a")
    commits = [
        {"id": head, "title": "Change", "authors": [author("ann")]},
        {
            "id": own,
            "title": "Deploy",
            "authors": [{"name": "Gatehouse", **author("gatehouse@localhost")}],
        },
    ]

    request = team.check(head, commits=commits)

    assert (get_authors(team, request), needs_two_people(request)) == ({"ann"}, False)


def test_reporting_another_repository_does_not_avoid_the_connected_one(team, git):
    team.ship(team.check(git.push_as("ann", "src/a")))

    request = team.check(git.push_as("ben", "src/b"), repository="https://example.com/other/repo")

    assert "ben" in get_authors(team, request)


@pytest.mark.parametrize("error", ["", "The request timed out."])
def test_silent_provider_costs_a_second_person_after_two_minutes(team, git, error):
    team.project.repositories.update(trouble=error)
    request = team.request(team.register(git.push_as("ben", "src/a")))
    assert request.state == "checking"
    assert request.check_again_at < timezone.now() + timedelta(minutes=2, seconds=1)

    assert team.wait_for_provider(request).state == "awaiting_approval"
    assert team.approve(request, team.ben) == "awaiting_approval"
    assert team.approve(request, team.cai) == "queued"
    team.ship(request)
    assert get_last_row().independence_basis == "commit_addresses"

    sync_repository(team.repository.pk)
    row = get_last_row()
    assert {person.username for person in row.authors} >= {"ann", "ben"}
    assert (row.independent, row.independence_basis) == ("yes", "provider")


@pytest.mark.parametrize("is_by_person", [True, False])
def test_emergency_does_not_wait(team, git, is_by_person):
    version = team.register(git.push_as("ann", "src/a"))

    by = team.ann if is_by_person else team.ci
    request = team.request(version, kind="emergency", reason="Outage.", by=by)

    assert (request.state, needs_two_people(request)) == ("awaiting_approval", not is_by_person)


def test_rollback_does_not_wait(team, git):
    team.ship(team.check(git.push_as("ann", "src/a")))

    request = team.roll_back(team.first, by=team.ben)

    assert request.state != "checking"
    assert not needs_two_people(request)


def test_request_that_was_approved_before_the_upgrade_does_not_wait(team, fake_api):
    git = FakeHistory("github", fake_api)
    commit = git.push_as("ben", "src/a")
    request = team.request(team.register(commit, repository=git.address))
    assert team.approve(request, team.ben) == "queued"
    stored = {key: value for key, value in request.summary.items() if key != "has_earlier_rules"}
    ChangeRequest.objects.filter(pk=request.pk).update(summary=stored)

    team.connect(git.address, git.kind)

    assert [team.sync(request).state for _ in range(2)] == ["queued"] * 2


def test_report_says_what_independence_rests_on_without_a_connection(team):
    row = get_last_row()

    assert (row.independent, row.independence_basis) == ("yes", "commit_addresses")
    assert "rests on commit addresses" in " ".join(row.notes)


def test_one_person_cannot_remove_a_repository_that_was_read(team, git):
    request = team.check(git.push_as("ben", "src/a"))

    with pytest.raises(ApprovalRequired) as required:
        remove_repository(team.repository.pk, by=team.admin)
    assert "ben" in get_authors(team, team.refresh(request))

    approve_config_change(required.value.config_change, by=team.ann)
    assert not team.project.repositories.active().exists()
