"""Code review on a real Gitea, read with the token of a user who has only read access."""

import pytest

from integrations.git_providers.models import Repository
from integrations.git_providers.reviews.origins import fetch_commit_origin
from integrations.git_providers.sync import build_repository_client
from tests.integrations.git_providers.reviews.scenario import DeliveryTeam, get_codes
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository

pytestmark = [
    pytest.mark.slow,
    pytest.mark.no_rerun,
    pytest.mark.timeout(600),
    pytest.mark.requires(GITEA, reason="gitea is not installed", is_server=True),
]


@pytest.fixture
def repository():
    with run_gitea() as gitea:
        repository = GiteaRepository(gitea, "api")
        for name, permission in (("ann", "write"), ("ben", "write"), ("reader", "read")):
            repository.add_user(name, permission)
        yield repository


@pytest.fixture
def team(db):
    return DeliveryTeam()


@pytest.fixture
def release(team, secrets, repository):
    """Return a function that deploys the main branch and returns the problems."""
    (secrets / "gitea").write_text(repository.users["reader"].token)
    team.connect(repository.url, "gitea", secret="gitea")

    def release(branch="main"):
        request = team.check(repository.get_head(branch))
        assert (request.state == "queued") == (request.code_review["status"] == "passed")
        return get_codes(team.ship(request))

    assert release() == ["no_base"]
    return release


def test_every_merge_style_passes(repository, release):
    styles = ["fast-forward-only", "squash", "merge", "rebase", "rebase-merge"]
    numbers = [repository.open_pull_request("ann", directory="café menu") for _ in styles]
    for number, style in zip(numbers, styles, strict=True):
        branch = repository.get_pull_request(number)["head"]["ref"]
        repository.users["ann"].call(
            "POST", f"{repository.api}/contents/é{number}.bin", branch=branch, content="AAEC"
        )
        repository.wait_for_push(number)
        repository.review("ben", number)
        repository.merge("ben", number, style)
        assert release() == [], style


def test_unreviewed_content_fails(repository, release):
    for code, reviewer, then in [
        ("changed_after_approval", "ben", lambda number, _: repository.push("ann", number)),
        ("dismissed", "ben", repository.dismiss),
        (
            "changes_requested",
            "ben",
            lambda number, _: repository.review("acme", number, "REQUEST_CHANGES"),
        ),
        ("no_write_access", "reader", lambda *_: None),
        ("direct_push", "ben", lambda *_: repository.commit("ann")),
    ]:
        number = repository.open_pull_request("ann")
        then(number, repository.review(reviewer, number))
        repository.merge("ann", number)
        assert release() == [code]

    number = repository.open_pull_request("ann")
    repository.push("ben", number, author={"name": "Ann", "email": "ann@example.com"})
    repository.review("ben", number)
    repository.merge("ann", number)
    assert release() == ["self_review"]


def test_review_covers_only_the_diff_that_was_shown(repository, release, tmp_path):
    def git(*arguments):
        return repository.git(tmp_path / "clone", *arguments, user="ann")

    repository.commit("ann", new_branch="lower")
    repository.merge_reviewed("ann", "ben", base="lower")
    repository.git(tmp_path, "clone", repository.url, "clone")
    git("push", "origin", "origin/lower:main")
    assert release() == ["direct_push"]

    repository.commit("ann", branch="lower")
    number = repository.open_pull_request("ann", base="lower")
    repository.review("ben", number)
    repository.users["ann"].call("PATCH", f"{repository.api}/pulls/{number}", base="main")
    repository.merge("ann", number)
    assert release() == ["changed_after_approval"]

    repository.gitea.call("PATCH", repository.api, has_pull_requests=True, allow_manual_merge=True)
    number = repository.open_pull_request("ann")
    repository.review("ben", number)
    git("pull")
    git("merge", "--no-ff", "--no-commit", repository.get_pull_request(number)["head"]["sha"])
    (tmp_path / "clone/README").write_text("Not reviewed")
    git("commit", "-am", "Merge")
    git("push")
    repository.merge("ann", number, "manually-merged", MergeCommitID=git("rev-parse", "HEAD"))
    assert release() == ["content_differs"]


class Checkout:
    """Ann's clone. Each character of a text is one line of the file ``code``."""

    def __init__(self, repository, path):
        self.repository, self.path = repository, path
        repository.git(path.parent, "clone", repository.url, path.name)

    def git(self, *arguments, user="ann"):
        return self.repository.git(self.path, *arguments, user=user)

    def start(self, branch):
        self.git("fetch")
        self.git("checkout", "-B", branch, "origin/main")

    def push(self, text, user="ann"):
        (self.path / "code").write_text("\n".join(text) + "\n")
        self.git("add", "--all")
        self.git("commit", "-m", "Change", user=user)
        self.git("push", "origin", "HEAD", user=user)
        return self.git("rev-parse", "HEAD")

    def propose(self, branch, text):
        self.start(branch)
        self.push(text)
        fields = {"title": branch, "head": branch, "base": "main"}
        return self.repository.users["ann"].call("POST", f"{self.repository.api}/pulls", **fields)[
            "number"
        ]

    def merge(self, number, style="squash", **fields):
        self.repository.wait_for_push(number)
        self.repository.review("ben", number)
        self.repository.merge("ann", number, style, **fields)


@pytest.fixture
def checkout(repository, release, tmp_path):
    checkout = Checkout(repository, tmp_path / "clone")
    checkout.merge(checkout.propose("first", "a123456b123456"))
    return checkout


def test_reviewed_lines_may_shift_but_not_move(repository, release, checkout):
    behind = checkout.propose("behind", "a123456b12345x6")
    checkout.merge(checkout.propose("ahead", "0a123456b123456"))
    checkout.merge(behind)
    assert release() == []

    repository.gitea.call("PATCH", repository.api, has_pull_requests=True, allow_manual_merge=True)
    number = checkout.propose("moved", "0a12y3456b12345x6")
    checkout.start("main")
    checkout.merge(number, "manually-merged", MergeCommitID=checkout.push("0a123456b12y345x6"))
    assert release() == ["content_differs"]


@pytest.mark.parametrize(
    ("user", "style", "text", "codes"),
    [
        ("ben", "merge", "0a123456b123x456", []),
        ("ben", "squash", "0a123x456b123456", ["self_review"]),
        ("ben", "squash", "a123456b123x456", ["self_review"]),
        ("ann", "rebase", "0a123456b123x456", []),
        ("ann", "rebase", "0a123456b12345x6", ["content_differs"]),
    ],
    ids=["by-reviewer", "reviewer-edits", "reviewer-discards", "rebased", "rebase-drops-edit"],
)
def test_branch_update(repository, release, checkout, user, style, text, codes):
    number = checkout.propose("behind", "a123456b123x456")
    checkout.merge(checkout.propose("ahead", "0a123456b123456"))
    checkout.git("fetch")
    checkout.git("checkout", "behind")
    checkout.git("merge", "--no-commit", "origin/main")
    checkout.push(text, user)
    if style == "rebase":
        repository.merge_reviewed("ann", "ben")
    checkout.merge(number, style)
    assert release() == codes


def test_large_rename_and_long_discussion(repository, release, checkout):
    (checkout.path / "old").mkdir()
    for index in range(120):
        (checkout.path / f"old/{index}").write_text(str(index))
    checkout.merge(checkout.propose("add", "a"))
    checkout.git("mv", "old", "new")
    checkout.merge(checkout.propose("rename", "a"))
    assert release() == []

    number = checkout.propose("discussed", "b")
    comments = [{"path": "code", "new_position": 1, "body": "Why?"}] * 105
    path = f"{repository.api}/pulls/{number}/reviews"
    repository.users["ben"].call("POST", path, event="COMMENT", comments=comments)
    ann = {"name": "Ann", "email": "ann@example.com"}
    repository.push("ben", number, author=ann, committer=ann)
    checkout.merge(number)
    assert release() == ["self_review"]


AS_BOT = {role: {"name": "Bot", "email": "bot@example.com"} for role in ("author", "committer")}


def test_commit_origins(repository, release):
    def fetch(commit):
        connection = Repository.objects.get()
        origin = fetch_commit_origin(connection, build_repository_client(connection), commit)
        return {row["login"] for row in origin.writers}, origin.merged_by

    repository.add_user("bot")
    for style, update in (("squash", "rebase"), ("merge", "merge"), ("rebase", "rebase")):
        number = repository.open_pull_request("bot")
        repository.push("ann" if style == "squash" else "bot", number, **AS_BOT)
        pushed = repository.commit("ann", **AS_BOT)
        repository.update_branch("ben", number, update)
        merged = repository.merge("ben", number, style)
        assert fetch(pushed) == ({"ann", "bot"}, "")
        writers = {"ann", "bot"} if style == "squash" else {"bot"}
        for row in repository.gitea.call("GET", f"{repository.api}/compare/{pushed}...{merged}")[
            "commits"
        ]:
            assert fetch(row["sha"]) == (writers, "ben"), style
    number = repository.open_pull_request("ann", **AS_BOT)
    repository.wait_for_log(repository.get_pull_request(number)["head"]["sha"])
    assert fetch(repository.merge("ben", number)) == ({"ann", "bot"}, "ben")


def test_approval_survives_only_the_same_diff(repository, release, checkout):
    text = "a123456b123456"
    for user, style in (("ann", "rebase"), ("ben", "merge"), ("ben", "rebase")):
        number = checkout.propose(f"{user}-{style}", f"{text}x")
        repository.review("ben", number)
        checkout.merge(checkout.propose(f"ahead-{number}", f"0{text}"))
        repository.update_branch(user, number, style)
        repository.merge("ann", number)
        assert release() == [], (user, style)
        text = f"0{text}x"

    for edit in ("revert", "indent", "mode"):
        number = checkout.propose(edit, f"{text}y")
        repository.review("ben", number)
        checkout.merge(checkout.propose(f"ahead-{number}", f"9{text}"))
        checkout.git("fetch")
        checkout.git("checkout", edit)
        checkout.git("merge", "--no-commit", "origin/main")
        (checkout.path / "code").chmod(0o755 if edit == "mode" else 0o644)
        checkout.push(
            {"revert": f"{text}y", "indent": ["9", *text, " y"], "mode": f"9{text}y"}[edit]
        )
        repository.wait_for_push(number)
        repository.merge("ann", number)
        assert release() == ["changed_after_approval"], edit
        checkout.merge(checkout.propose(f"reset-{number}", text))


def test_suggestions_bots_and_branches(team, repository, release):
    ann = {"name": "Ann", "email": "ann@example.com"}
    for applier, codes in (("ann", []), ("ben", ["self_review"])):
        number = repository.open_pull_request("ann")
        repository.push(applier, number, "Fix\n\nCo-authored-by: Ben <ben@example.com>", author=ann)
        repository.review("ben", number)
        repository.merge("ann", number)
        assert release() == codes

    repository.add_user("bot")
    team.allow_bot("bot", "changes")
    for pusher, directory, codes in (
        ("bot", "changes", []),
        ("ann", "changes", ["direct_push"]),
        ("bot", "src", ["direct_push"]),
    ):
        repository.wait_for_log(
            repository.commit(pusher, "Release [skip ci]", directory=directory, **AS_BOT)
        )
        repository.merge_reviewed("ann", "ben")
        assert release() == codes

    repository.gitea.call("POST", f"{repository.api}/branches", new_branch_name="playground")
    repository.merge_reviewed("ann", "ben", base="playground")
    assert release("playground") == ["not_on_release_branch"]
