"""Bob hides his work in four ways under the Small team preset, on a real Gitea, and needs Carol each time."""

import json
import re

import pytest

from tests.journeys.repository import SCRIPTS
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    copy,
    create_first_account,
    create_project_and_team,
    open_from_inbox,
    read_emailed_link,
    save_pipeline,
    start_pipeline,
)
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository
from tests.support.suites import require
from tests.support.wait import wait_for

CAROL = {"name": "Carol", "email": "carol@example.com"}


@pytest.fixture
def repository():
    require(GITEA, reason="Gitea is not installed")
    with run_gitea() as gitea:
        files = {"orders.py": ORDERS, "test_orders.py": TESTS}
        repository = GiteaRepository(gitea, "orders", files)
        for name in ("bob", "carol"):
            repository.add_user(name)
        yield repository


def set_up(reader, repository) -> None:
    repository.git(reader.directory, "clone", "--quiet", repository.url)
    for name, text in SCRIPTS.items():
        (reader.directory / "orders" / name).write_text(text)
        (reader.directory / "orders" / name).chmod(0o755)
    create_first_account(reader)
    create_project_and_team(reader, "carol")
    reader.follow("""
        Choose `Shell script` in **CI system**, enter `src` in **Folders in a monorepo**,
        and select **Create pipeline**.
    """)
    reader.run(f"export GATEHOUSE_TOKEN={copy(reader, 'New token for your pipeline')}\n")
    save_pipeline(reader)
    reader.follow(f"""
        ```sh
        cd {reader.directory}/orders
        export GATEHOUSE_URL=http://localhost:8123 GATEHOUSE_PROJECT=orders
        echo {repository.gitea.token} > {reader.layout.secrets}/orders-gitea
        ```

        Open <http://localhost:8123/projects/orders/repositories/>,
        enter `{repository.url}` in **Repository URL**,
        enter `orders-gitea` in **Or the name of an existing secret**,
        choose `Gitea or Forgejo` in **Git provider**, and select **Add repository**. **Connected**
    """)
    for name in ("carol", "bob"):
        accept_invitation(reader, name, read_emailed_link(reader, name))
    reader.sign_in("alice")
    for name in ("bob", "carol"):
        reader.follow(f"""
            Open <http://localhost:8123/people/>, select **{name.title()}**,
            choose `Git provider username` in **Identity type**,
            enter `{name}` in **Email address or username**, and select **Add identity**.
        """)


def find_open_request(reader) -> dict:
    """Return production's request once it awaits approval."""

    def find():
        url = f"http://localhost:{reader.port}/api/v1/projects/orders/change-requests/"
        query = {"environment": "production", "state": "awaiting_approval"}
        return reader.page.request.get(url, params=query).json()["results"]

    return wait_for(find, 150, every=1)[0]


def release(reader, repository, tag: str) -> None:
    repository.wait_for_log(repository.get_head())
    repository.git(reader.directory / "orders", "pull", "--quiet")
    start_pipeline(reader, tag)


def approve_after_bob(reader) -> None:
    """Bob approves if the page lets him, and the request still waits for Carol."""
    reader.sign_in("bob")
    request = find_open_request(reader)
    reader.open(f"http://localhost:{reader.port}/change-requests/{request['label']}/")
    if reader.page.get_by_role("button", name=re.compile("^Approve")).count():
        reader.select("Approve")
    assert find_open_request(reader)["label"] == request["label"]
    reader.sign_in("carol")
    open_from_inbox(reader, f"Orders {request['release']['version']} → production")
    reader.select("Approve")
    reader.run("wait $!\n")


@pytest.mark.no_rerun
@pytest.mark.timeout(900)
def test_hidden_author_needs_a_colleague(repository, reader):
    set_up(reader, repository)

    repository.commit("bob", "Push as Carol", author=CAROL, committer=CAROL)
    release(reader, repository, "1.0.0")
    approve_after_bob(reader)

    number = repository.open_pull_request("carol")
    repository.push("bob", number)
    repository.merge("carol", number)
    release(reader, repository, "1.0.1")
    approve_after_bob(reader)

    reader.run("sed -i 's/^gzip/echo rebuilt >> image.tar; gzip/' build.sh\ngit tag -d 1.0.1\n")
    start_pipeline(reader, "1.0.2")
    approve_after_bob(reader)

    repository.commit("bob", "Change the base image", directory="docker")
    release(reader, repository, "1.0.3")
    approve_after_bob(reader)

    reader.sign_in("alice")
    url = f"http://localhost:{reader.port}/api/v1/audit/change-report/?tier=production"
    rows = reader.page.request.get(url).json()["results"]
    assert len(rows) == 4, json.dumps(rows)
    for row in rows:
        assert "bob" in [person["username"] for person in row["authors"]], row
        assert (row["independent"], row["exceptions"]) == ("yes", []), row
