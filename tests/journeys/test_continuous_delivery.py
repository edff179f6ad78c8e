"""Bob and Carol review each other's pull requests on a real Gitea, and their commits are the versions."""

import pytest

from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    confirm_repository,
    create_first_account,
    open_from_inbox,
    read_emailed_link,
    set_up_project,
)
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository
from tests.support.suites import require

POLICY = "New: Continuous delivery (requires 1 JUnit report and 1 approval or a code review)"


@pytest.fixture
def remote():
    require(GITEA, reason="gitea is not installed")
    with run_gitea() as gitea:
        remote = GiteaRepository(gitea, "orders")
        for name in ("bob", "carol"):
            remote.add_user(name)
        yield remote


def test_a_reviewed_pull_request_deploys_by_itself_unless_it_has_a_migration(reader, remote):
    repository = Repository(reader, "orders", author="carol")
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS, "test_orders.py": TESTS})
    remote.git(repository.path, "remote", "set-url", "origin", f"{remote.url}.git")
    remote.git(repository.path, "push", "--force", "origin", "main")

    def release() -> str:
        remote.git(repository.path, "pull", "origin", "main")
        reader.run("sh ~/release.sh &\n")
        return f"Orders {remote.get_head()[:7]}"

    create_first_account(reader)
    set_up_project(reader, "carol", policy=POLICY)
    assert "run it for a commit on main" in reader.page.content()
    reader.follow(f"""
        Open <http://localhost:8123/projects/orders/set-up/>, and select **Connect repository**.
        Enter `{remote.url}` in **Repository URL**, enter `{remote.gitea.token}` in **Access token**,
        choose `Gitea or Forgejo` in **Git provider**, and select **Add repository**.
    """)
    for name in ("carol", "bob"):
        accept_invitation(reader, name, read_emailed_link(reader, name))
    first = release()
    open_from_inbox(reader, first)
    reader.follow("""
        Select **Approve**. The pusher has no account, so the page shows **An author is unknown**.
    """)
    reader.sign_in("carol")
    open_from_inbox(reader, first)
    reader.select("Approve")
    reader.run("wait $!\n")
    reader.sign_in("bob")

    remote.merge_reviewed("carol", "bob", "Round up")
    open_from_inbox(reader, release())
    request = reader.page.url
    confirm_repository(reader)
    reader.page.goto(request)
    reader.select("Match usernames")
    for name in ("bob", "carol"):
        reader.sign_in(name)
        reader.page.goto(request)
        reader.select("Match usernames")
        row = reader.page.get_by_role("listitem").filter(
            has=reader.page.get_by_text(name, exact=True)
        )
        row.get_by_role("button", name="This is me").click()
    reader.select("Verify")
    authors = reader.page.url
    reader.sign_in("bob")
    reader.page.goto(authors)
    reader.select("Verify")
    reader.run("wait $!\n")

    remote.merge_reviewed("bob", "carol", "Round down")
    release()
    reader.run("wait $!\n")
    assert repository.read_deployments()[1:] == ["Round up (#1)", "Round down (#2)"]
    require_review_of_migrations(reader, remote, repository, release)


def require_review_of_migrations(reader, remote, repository, release):
    """The build with the migration is skipped, and the next one still asks the database owner."""
    reader.sign_in("alice")
    reader.follow("""
        Open <http://localhost:8123/policies/continuous-delivery-after-staging/>, select **Edit**,
        and select **For changes**.
        Enter `Database` in **Title**, check **Release manager**,
        enter `migrations/**` in **When these paths change**, and select **Save draft**.
        Select **Publish**, select **Publish** again, and select **Activate in selected environments**.
    """)
    remote.merge_reviewed("carol", "bob", "Add tax")
    release()
    reader.run("wait $!\n")

    remote.merge_reviewed("carol", "bob", "Drop a column", directory="migrations")
    reader.sign_in("bob")
    open_from_inbox(reader, release())
    remote.merge_reviewed("carol", "bob", "Fix a typo")
    open_from_inbox(reader, release())
    reader.expect_text("Database is required because it changes migrations")
    assert repository.read_deployments()[3:] == ["Add tax (#3)"]
    reader.select("Approve")
    reader.run("wait $!\n")
    assert repository.read_deployments()[4:] == ["Fix a typo (#5)"]
