"""A connected repository shows who is behind a bot's commit, under any preset and also afterwards."""

import pytest
from django.utils import timezone

from catalog.actions.add_identity import add_identity
from catalog.actions.decide_config_change import approve_config_change
from catalog.artifacts.unmatched_authors import find_unmatched_authors
from integrations.git_providers.notifier_job import JOB, LOOKUP_INTERVAL
from integrations.git_providers.sync import sync_repository
from releases.models import CommitLookup
from tests.assurance.change_report.report import read_rows, run_check
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam
from tests.integrations.git_providers.reviews.test_gitea import pytestmark, repository  # noqa: F401 -- fixtures
from tests.releases.team import author
from tests.support.wait import wait_for

RENOVATE = {"name": "Renovate Bot", "email": "bot@renovateapp.com"}


@pytest.fixture
def git(db, secrets, repository):  # noqa: F811 -- a fixture
    repository.add_user("updater")
    (secrets / "gitea").write_text(repository.users["reader"].token)
    return repository


def request_update(team, git, *, opener="updater", fixer="", reviewer=""):
    """Ben squashes a pull request, which leaves only the bot's address and his own."""
    number = git.open_pull_request(opener, author=RENOVATE)
    if fixer:
        git.push(fixer, number, author=RENOVATE)
    if reviewer:
        git.review(reviewer, number)
    git.wait_for_log(git.get_pull_request(number)["head"]["sha"])
    commit = git.merge("ben", number)
    listed = {"id": commit, "title": "Update", "authors": [RENOVATE], "committers": [author("ben")]}
    return team.request(team.register(commit, repository=git.url, commits=[listed]))


def link_bot(team):
    team.project.environments.update(protected=False)
    add_identity(team.ci, kind="scm_login", value="updater", by=team.admin)
    team.protect()


def read_results():
    return [(row.independent, [item.code for item in row.exceptions]) for row in read_rows()]


def test_repository_that_is_connected_later_corrects_the_records(git):
    team = DeliveryTeam(preset="small-team")
    for options in ({}, {"fixer": "ann"}, {"opener": "ann"}):
        request = request_update(team, git, **options)
        team.approve(request, team.ann)
        team.ship(request)

    team.connect(git.url, "gitea", secret="gitea", confirm=False)
    sync_repository(team.repository.pk)
    assert read_results() == [("unknown", [])] * 3

    approve_config_change(team.repository.confirmation, by=team.ann)
    team.project.repositories.update(looked_at=timezone.now() - LOOKUP_INTERVAL)
    assert wait_for(JOB.get_due_ids) == [team.repository.pk]
    wait_for(lambda: sync_repository(team.repository.pk) or not CommitLookup.objects.exists(), 120)
    assert read_results() == [("unknown", []), *[("no", ["self_approved"])] * 2]
    assert "updater" in [row.value for row in find_unmatched_authors(team.project)]

    link_bot(team)
    row = read_rows()[0]
    assert (row.independent, [person.username for person in row.merged_by]) == ("yes", ["ben"])
    assert "ben" not in [person.username for person in row.authors]
    assert len(row.corrections) == run_check("makers-did-not-sign").exceptions == 2


def test_connected_repository_keeps_the_writer_from_approving_alone(git):
    team = DeliveryTeam(preset="small-team")
    link_bot(team)
    team.connect(git.url, "gitea", secret="gitea")
    honest = team.sync(request_update(team, git))
    assert team.approve(honest, team.ann) == "queued"
    team.ship(honest)
    assert read_results() == [("yes", [])]

    fixed = team.sync(request_update(team, git, fixer="ann"))

    assert team.approve(fixed, team.ann) == "awaiting_approval"
    team.ship(fixed)
    assert read_results()[-1] == ("yes", [])


def test_code_review_gate_shows_the_merger_and_its_fallback_is_a_note(git):
    team = DeliveryTeam()
    link_bot(team)
    team.connect(git.url, "gitea", secret="gitea")
    team.ship(team.check(git.get_head()))
    team.ship(team.sync(request_update(team, git, reviewer="ben")))
    team.ship(team.sync(request_update(team, git)))

    _, reviewed, fallback = read_rows()
    assert read_results() == [("yes", [])] * 3
    assert (reviewed.approvers, reviewed.corrections, reviewed.merged_by) == (
        [],
        [],
        reviewed.reviewers,
    )
    assert (fallback.code_review, "approved instead" in fallback.notes[0]) == ("failed", True)
    assert (run_check("code-reviewed").standing, run_check("fallbacks-used").listed_count) == (
        "met",
        1,
    )
