"""Commits, pull requests and tickets of a change, as read from the Git provider."""

import pytest

from catalog.errors import AlreadyExists, InvalidInput, NotPermitted
from catalog.secrets.actions import set_secret
from integrations.git_providers.actions.add_repository import add_repository
from integrations.git_providers.actions.remove_repository import remove_repository
from integrations.git_providers.notifier_job import JOB
from integrations.git_providers.sync import sync_repository
from portal.change_requests.detail import ChangeRequestDetail
from tests.integrations.git_providers.conftest import BASE, HEAD, LOST, TITLE
from tests.support.cached_fixtures import cached_fixture
from tests.support.closed_port import CLOSED_PORT

pytestmark = pytest.mark.usefixtures("secrets")


@cached_fixture
def change(cached_world):
    """A request to deploy ``HEAD`` over ``BASE``, with a commit reported by the pipeline."""
    world = cached_world
    world.deployed(world.request(world.release(world.version(commit=BASE, repository=""))))
    reported = [{"id": "d" * 40, "title": "As the pipeline saw it"}]
    version = world.version(commit=HEAD, commits=reported, repository="")
    return world.request(world.release(version))


@pytest.fixture
def add_and_sync(world):
    def add(provider, **fields):
        repository = add_repository(
            world.project, address=provider.address, forge=provider.kind, **fields, by=world.oskar
        )
        sync_repository(repository.pk)
        repository.refresh_from_db()
        return repository

    return add


def get_commits(request):
    return ChangeRequestDetail.load(request.number, request.requested_by).commits


def test_commits_pull_requests_and_tickets_are_fetched(world, provider, change, add_and_sync):
    provider.set_comparison([(HEAD, f"{TITLE}\n\nFixes #7"), (LOST, "Round up")])
    provider.add_pull_request(12, "Refund twice", "Closes #8", HEAD)
    provider.add_ticket(7, "Money is lost")
    provider.add_ticket(8, "Customers wait")
    repository = add_and_sync(provider)
    commits = get_commits(change)
    assert [(item.id, item.title) for item in commits.new] == [(HEAD, TITLE), (LOST, "Round up")]
    [merged] = commits.merged
    assert (merged.name.strip("#!"), merged.title) == ("12", "Refund twice")
    tickets = {ticket.name: ticket.title for ticket in commits.tickets}
    assert tickets.items() >= {"#7": "Money is lost", "#8": "Customers wait"}.items()
    assert (repository.trouble, commits.notes) == ("", [])


def test_commits_are_shown_when_pull_requests_are_forbidden(provider, change, add_and_sync):
    provider.set_comparison([(HEAD, TITLE)])
    provider.respond("/merge_requests" if provider.kind == "gitlab" else "/pulls", {}, 403)
    add_and_sync(provider)
    commits = get_commits(change)
    assert (commits.new[0].id, commits.merged) == (HEAD, [])
    assert "Cannot read" in commits.notes[0]


def test_comparison_is_cached(github, change, add_and_sync):
    github.set_comparison([(HEAD, TITLE)])
    repository = add_and_sync(github)
    calls = len(github.fake_api.calls)
    sync_repository(repository.pk)
    assert len(github.fake_api.calls) == calls
    assert get_commits(change).new[0].id == HEAD


def test_commits_removed_by_release_are_listed(provider, change, add_and_sync):
    provider.set_comparison([(HEAD, TITLE)], [(LOST, "Fix at night")])
    add_and_sync(provider)
    assert [item.title for item in get_commits(change).taken_back] == ["Fix at night"]


def test_pipeline_commits_are_shown_when_commit_is_missing(provider, change, add_and_sync):
    provider.respond("/commits", {}, 404)
    add_and_sync(provider)
    commits = get_commits(change)
    assert [item.title for item in commits.new] == ["As the pipeline saw it"]
    [note] = commits.notes
    assert f"deployed commit {BASE[:8]}" in note and "force push" in note


def test_missing_repository_error_lists_likely_causes(provider, change, add_and_sync):
    provider.respond("", {}, 404)
    repository = add_and_sync(provider)
    assert "is private and needs a token, or it has moved" in repository.trouble
    assert get_commits(change).notes == [repository.trouble]


def test_a_token_is_sent_and_never_get_commits(secrets, provider, change, add_and_sync):
    (secrets / "reader").write_text("t0ken\n")
    provider.respond("", {"message": "Bad credentials t0ken"}, 401)
    repository = add_and_sync(provider, secret="reader")
    assert "rejected the token" in repository.trouble and "t0ken" not in repository.trouble
    [(_, headers, _)] = provider.fake_api.calls
    assert "t0ken" in headers.get("authorization", "") + headers.get("private-token", "")


@pytest.mark.parametrize(
    ("status", "headers"),
    [
        (403, {"x-ratelimit-remaining": "0", "x-ratelimit-reset": "99999999999"}),
        (429, {"retry-after": "3000"}),
        (429, {}),
    ],
)
def test_rate_limit_postpones_sync(github, change, add_and_sync, status, headers):
    github.respond("", {}, status, **headers)
    repository = add_and_sync(github)
    assert "rate limit is exceeded until" in repository.trouble
    assert repository.not_before and repository.pk not in JOB.get_due_ids()


def test_redirect_on_same_host_is_followed(github, change, add_and_sync):
    github.set_comparison([(HEAD, TITLE)])
    old = f"{github.home}/compare/{BASE}...{HEAD}"
    github.respond("-new", {"total_commits": 1, "commits": []})
    request_line = f"GET {old}?per_page=100&page=1"
    github.fake_api.answers[request_line] = (301, {}, {"location": f"{github.home}/moved"})
    github.respond("/moved", {"total_commits": 1, "commits": [{"sha": HEAD, "commit": {}}]})
    add_and_sync(github)
    commits = get_commits(change)
    assert commits.new[0].id == HEAD and "has moved to a new URL" in commits.notes[0]


def test_redirect_to_another_host_is_not_followed(github, change, add_and_sync):
    github.respond("", {}, 301, location=f"http://localhost:{CLOSED_PORT}/elsewhere")
    assert "does not follow" in add_and_sync(github).trouble


def test_only_newest_commits_of_large_comparison_are_read(github, change, add_and_sync):
    def page(number):
        return {
            "total_commits": 1100,
            "commits": [
                {"sha": f"{number:02}{item:038}", "commit": {"message": f"{number}.{item}"}}
                for item in range(100)
            ],
        }

    github.set_comparison([])
    for number in range(1, 12):
        path = f"/compare/{BASE}...{HEAD}?per_page=100&page={number}"
        github.respond(path, page(number))
    add_and_sync(github)
    commits = get_commits(change)
    assert (commits.new[0].title, commits.new[-1].title, len(commits.new)) == ("11.99", "7.0", 500)
    assert commits.notes == ["GitHub reports 1,100 commits. The newest 500 are shown."]


def test_external_tickets_are_linked_by_prefix(github, change, add_and_sync):
    github.set_comparison([(HEAD, "PAY-12: refund, in UTF-8\n\nSee pay-3 and XPAY-9.")])
    add_and_sync(github, tickets="https://acme.example/browse/PAY-")
    assert [(ticket.name, ticket.url) for ticket in get_commits(change).tickets] == [
        ("PAY-12", "https://acme.example/browse/PAY-12"),
        ("PAY-3", "https://acme.example/browse/PAY-3"),
    ]


def test_external_tickets_without_prefix_are_linked_by_hash_sign(github, change, add_and_sync):
    github.set_comparison([(HEAD, "Refund 3 of 10 in 2026 (#12)")])
    add_and_sync(github, tickets="https://redmine.example.com/issues/")
    [ticket] = get_commits(change).tickets
    assert (ticket.name, ticket.url) == ("#12", "https://redmine.example.com/issues/12")


@pytest.mark.parametrize("sent", ["main", f"../../other/commits/{HEAD}", f"{HEAD}#", HEAD[:8]])
def test_only_full_commit_shas_are_sent_to_provider(world, github, change, add_and_sync, sent):
    github.set_comparison([(HEAD, TITLE)])
    reported = [{"id": "d" * 40, "title": "As the pipeline saw it"}]
    version = world.version(commit=sent, commits=reported, repository="")
    other = world.request(world.release(version))
    add_and_sync(github)
    compared = [call for call, _, _ in github.fake_api.calls if "/compare/" in call]
    assert len(compared) == 2 and all(BASE in call and HEAD in call for call in compared)
    assert [item.title for item in get_commits(change).new] == [TITLE]
    assert {item.title for item in get_commits(other).new} == {"As the pipeline saw it"}


def test_unreachable_provider_is_retried_after_backoff(world, github, change, add_and_sync):
    github.fake_api.stop()
    repository = add_and_sync(github)
    assert "did not respond" in repository.trouble
    assert repository.pk not in JOB.get_due_ids()


@pytest.mark.parametrize(
    ("fields", "field"),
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
def test_invalid_repository_fields_are_rejected(world, fields, field):
    with pytest.raises(InvalidInput) as error:
        add_repository(world.project, **fields, by=world.oskar)
    assert list(error.value.fields) == [field]


def test_project_admin_adds_and_removes_repositories(world):
    address = "git@github.com:acme/api.git"
    with pytest.raises(NotPermitted):
        add_repository(world.project, address=address, by=world.priya)
    repository = add_repository(world.project, address=address, by=world.oskar)
    assert (repository.address, repository.forge) == ("https://github.com/acme/api", "github")
    with pytest.raises(AlreadyExists):
        add_repository(world.project, address="https://github.com/Acme/API", by=world.oskar)
    remove_repository(repository.pk, by=world.oskar)
    assert not world.project.repositories.active()


def test_expiry_that_github_reports_is_stored(world, github, change, add_and_sync):
    secret, _ = set_secret(
        world.project, name="pat", value="t0ken", hosts=["127.0.0.1"], by=world.oskar
    )
    header = {"github-authentication-token-expiration": "2099-01-01 00:00:00 UTC"}
    github.respond("", {"name": "api", "default_branch": "main"}, **header)
    add_and_sync(github, secret="pat")
    secret.refresh_from_db()
    assert secret.expires_at.year == 2099
