"""What is in a change, as the forge tells it."""

import pytest

from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.notifier_job import JOB
from integrations.git_providers.sync import sync_repository
from portal.change_requests.detail import ChangeRequestDetail
from tests.integrations.git_providers.conftest import BASE, HEAD, LOST, TITLE

pytestmark = pytest.mark.usefixtures("secrets")


@pytest.fixture
def named(world):
    def name(told, **fields):
        named = add_repository(
            world.project, address=told.address, forge=told.kind, **fields, by=world.oskar
        )
        sync_repository(named.pk)
        named.refresh_from_db()
        return named

    return name


def shown(request):
    return ChangeRequestDetail.load(request.number, request.requested_by).commits


def test_commits_pull_requests_and_tickets_are_asked_of_the_forge(world, told, asked, named):
    told.compares([(HEAD, f"{TITLE}\n\nFixes #7"), (LOST, "Round up")])
    told.merged(12, "Refund twice", "Closes #8", HEAD)
    told.ticket(7, "Money is lost")
    told.ticket(8, "Customers wait")
    repository = named(told)
    commits = shown(asked)
    assert [(each.id, each.title) for each in commits.new] == [(HEAD, TITLE), (LOST, "Round up")]
    [merged] = commits.merged
    assert (merged.name.strip("#!"), merged.title) == ("12", "Refund twice")
    tickets = {each.name: each.title for each in commits.tickets}
    assert tickets.items() >= {"#7": "Money is lost", "#8": "Customers wait"}.items()
    assert (repository.trouble, commits.notes) == ("", [])


def test_a_token_for_commits_only_brings_the_commits(told, asked, named):
    told.compares([(HEAD, TITLE)])
    told.has("/merge_requests" if told.kind == "gitlab" else "/pulls", {}, 403)
    named(told)
    commits = shown(asked)
    assert (commits.new[0].id, commits.merged) == (HEAD, [])
    assert "shows no" in commits.notes[0]


def test_what_was_compared_is_never_asked_again(github, asked, named):
    github.compares([(HEAD, TITLE)])
    repository = named(github)
    calls = len(github.forge.calls)
    sync_repository(repository.pk)
    assert len(github.forge.calls) == calls
    assert shown(asked).new[0].id == HEAD


def test_what_runs_and_would_be_lost_is_said(told, asked, named):
    told.compares([(HEAD, TITLE)], [(LOST, "Mend at night")])
    named(told)
    assert [each.title for each in shown(asked).taken_back] == ["Mend at night"]


def test_without_an_answer_the_pipelines_commits_stay(told, asked, named):
    told.has("/commits", {}, 404)
    named(told)
    commits = shown(asked)
    assert [each.title for each in commits.new] == ["As the pipeline saw it"]
    [note] = commits.notes
    assert f"commit {BASE[:8]}, of what runs now" in note and "forced push" in note


def test_a_repository_that_is_not_shown_says_what_it_may_be(told, asked, named):
    told.has("", {}, 404)
    repository = named(told)
    assert "is private and needs a token, or has another address now" in repository.trouble
    assert shown(asked).notes == [repository.trouble]


def test_a_token_is_sent_and_never_shown(secrets, told, asked, named):
    (secrets / "reader").write_text("t0ken\n")
    told.has("", {"message": "Bad credentials t0ken"}, 401)
    repository = named(told, secret="reader")
    assert "refuses the token" in repository.trouble and "t0ken" not in repository.trouble
    [(_, headers, _)] = told.forge.calls
    assert "t0ken" in headers.get("authorization", "") + headers.get("private-token", "")


@pytest.mark.parametrize(
    ("status", "headers"),
    [
        (403, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "99999999999"}),
        (429, {"retry-after": "3000"}),
        (429, {}),
    ],
)
def test_a_limit_that_is_reached_is_waited_for(github, asked, named, status, headers):
    github.has("", {}, status, **headers)
    repository = named(github)
    assert "takes no more calls until" in repository.trouble
    assert repository.not_before and repository.pk not in JOB.get_due_ids()


def test_a_renamed_repository_is_followed_on_its_own_host_only(github, asked, named):
    github.compares([(HEAD, TITLE)])
    old = f"{github.home}/compare/{BASE}...{HEAD}"
    github.has("-new", {"total_commits": 1, "commits": []})
    here = f"GET {old}?per_page=100&page=1"
    github.forge.answers[here] = (301, {}, {"location": f"{github.home}/moved"})
    github.has("/moved", {"total_commits": 1, "commits": [{"sha": HEAD, "commit": {}}]})
    named(github)
    commits = shown(asked)
    assert commits.new[0].id == HEAD and "has another address" in commits.notes[0]


def test_nobody_is_followed_to_another_host(github, asked, named):
    github.has("", {}, 301, location="http://localhost:1/elsewhere")
    assert "does not follow" in named(github).trouble


def test_of_very_many_commits_the_newest_are_read(github, asked, named):
    def page(number):
        return {
            "total_commits": 1100,
            "commits": [
                {"sha": f"{number:02}{each:038}", "commit": {"message": f"{number}.{each}"}}
                for each in range(100)
            ],
        }

    github.compares([])
    for number in range(1, 12):
        path = f"/compare/{BASE}...{HEAD}?per_page=100&page={number}"
        github.has(path, page(number))
    named(github)
    commits = shown(asked)
    assert (commits.new[0].title, commits.new[-1].title, len(commits.new)) == ("11.99", "7.0", 500)
    assert commits.notes == ["GitHub counts 1,100 commits; the newest 500 are shown."]


def test_tickets_elsewhere_are_linked_by_their_sign(github, asked, named):
    github.compares([(HEAD, "PAY-12: refund, in UTF-8\n\nSee pay-3 and XPAY-9.")])
    named(github, tickets="https://acme.example/browse/PAY-")
    assert [(each.name, each.url) for each in shown(asked).tickets] == [
        ("PAY-12", "https://acme.example/browse/PAY-12"),
        ("PAY-3", "https://acme.example/browse/PAY-3"),
    ]


def test_without_a_sign_of_their_own_tickets_elsewhere_follow_a_hash(github, asked, named):
    github.compares([(HEAD, "Refund 3 of 10 in 2026 (#12)")])
    named(github, tickets="https://redmine.example.com/issues/")
    [ticket] = shown(asked).tickets
    assert (ticket.name, ticket.url) == ("#12", "https://redmine.example.com/issues/12")


@pytest.mark.parametrize("sent", ["main", f"../../other/commits/{HEAD}", f"{HEAD}#", HEAD[:8]])
def test_the_forge_is_asked_for_whole_commits_only(world, github, asked, named, sent):
    github.compares([(HEAD, TITLE)])
    listed = [{"id": "d" * 40, "title": "As the pipeline saw it"}]
    version = world.version(commit=sent, commits=listed, repository="")
    other = world.request(world.release(version))
    named(github)
    compared = [call for call, _, _ in github.forge.calls if "/compare/" in call]
    assert len(compared) == 2 and all(BASE in call and HEAD in call for call in compared)
    assert [each.title for each in shown(asked).new] == [TITLE]
    assert {each.title for each in shown(other).new} == {"As the pipeline saw it"}


def test_a_forge_that_is_not_there_is_left_alone_for_a_while(world, github, asked, named):
    github.forge.stop()
    repository = named(github)
    assert "did not answer" in repository.trouble
    assert repository.pk not in JOB.get_due_ids()


@pytest.mark.parametrize(
    ("fields", "complaint"),
    [
        ({"address": "acme/api"}, "address"),
        ({"address": "https://github.com/acme"}, "address"),
        ({"address": "https://forge.example.com/acme/api"}, "forge"),
        ({"address": "https://github.com/acme/api", "forge": "svn"}, "forge"),
        ({"address": "https://github.com/acme/api", "secret": "/etc/passwd"}, "secret"),
        ({"address": "https://github.com/acme/api", "tickets": "PAY-"}, "tickets"),
        ({"address": "http://forge.example.com/acme/api", "forge": "gitea"}, "address"),
    ],
)
def test_a_repository_that_could_not_be_asked_is_refused(world, fields, complaint):
    with pytest.raises(InvalidInput) as refused:
        add_repository(world.project, **fields, by=world.oskar)
    assert list(refused.value.fields) == [complaint]


def test_who_manages_the_project_names_and_forgets_its_repositories(world):
    address = "git@github.com:acme/api.git"
    with pytest.raises(NotPermitted):
        add_repository(world.project, address=address, by=world.priya)
    named = add_repository(world.project, address=address, by=world.oskar)
    assert (named.address, named.forge) == ("https://github.com/acme/api", "github")
    with pytest.raises(AlreadyExists):
        add_repository(world.project, address="https://github.com/Acme/API", by=world.oskar)
    remove_repository(named.pk, by=world.oskar)
    assert not world.project.repositories.active()
