"""A month with known answers, on a real Gitea and Kubernetes API server, as its auditor sees it."""

import csv
import io
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.journeys.repository import SCRIPTS, Repository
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
from tests.journeys.test_continuous_delivery import POLICY
from tests.support.gitea import GITEA, run_gitea
from tests.support.gitea_repository import GiteaRepository
from tests.support.programs import find_program
from tests.support.suites import require

KUBECTL = find_program("kubectl")
IMAGE = "registry.example.com/orders-api"
DEPLOY = f"""\
#!/bin/sh -e
[ "${{1:-production}}" = production ] || exit 0
image={IMAGE}@$(grep -o 'sha256:[0-9a-f]*' image.json)
{KUBECTL} set image deployment/orders orders-api=$image || {KUBECTL} create deployment orders --image $image
"""


@pytest.fixture
def kubeconfig():
    require(GITEA and KUBECTL, reason="Gitea or Kubernetes is not installed")
    command = [sys.executable, "-m", "devkit.control_plane"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout.readline().partition("KUBECONFIG=")[2].strip()
        finally:
            process.terminate()


@pytest.fixture
def repository():
    with run_gitea() as gitea:
        repository = GiteaRepository(
            gitea, "orders", {"orders.py": ORDERS, "test_orders.py": TESTS}
        )
        for name in ("bob", "carol", "guest", "renovate", "releaser"):
            repository.add_user(name)
        yield repository


class Orders:
    """The service's checkout and pipeline."""

    def __init__(self, reader, repository) -> None:
        self.reader, self.repository, self.path = reader, repository, reader.directory / "orders"
        repository.git(reader.directory, "clone", "--quiet", repository.url)
        for name, text in (SCRIPTS | {"deploy.sh": DEPLOY}).items():
            (self.path / name).write_text(text)
            (self.path / name).chmod(0o755)
        reader.run(f"cd {self.path}\n")

    def pull(self) -> None:
        self.repository.git(self.path, "pull", "--quiet")

    def open_request(self, version="") -> None:
        open_from_inbox(
            self.reader, f"Orders {(version or self.repository.get_head())[:12]} → production"
        )

    def approve(self, *names: str, version="") -> None:
        for name in names:
            self.reader.sign_in(name)
            self.open_request(version)
            self.reader.follow("Select **Approve**.")

    def release(self, *approvers: str, pipeline="sh ~/release.sh") -> tuple[str, str]:
        self.pull()
        self.reader.run(f"{pipeline} &\n")
        self.approve(*approvers)
        return self.wait()

    def wait(self) -> tuple[str, str]:
        """Wait until the cluster is verified. Return the request's label and its version."""
        self.reader.run("wait $!\n")
        log = (self.reader.directory / "client.log").read_text()
        label = re.findall(r"CR-\d+", log)[-1]
        self.reader.run(f"python3 gatehouse wait {label} --for deployed --timeout 2m\n")
        self.reader.run("python3 gatehouse status production --quiet --output json\n")
        return label, json.loads(self.reader.output.splitlines()[0])["release"]


def set_up(reader, repository, kubeconfig) -> Orders:
    orders = Orders(reader, repository)
    create_first_account(reader)
    set_up_project(reader, "carol", policy=POLICY)
    reader.follow(f"""
        ```sh
        export KUBECONFIG={kubeconfig} GATEHOUSE_URL=http://localhost:8123 GATEHOUSE_PROJECT=orders
        {KUBECTL} config view --flatten > {reader.layout.clusters}/main
        echo {repository.gitea.token} > {reader.layout.secrets}/orders-gitea
        ```

        Open <http://localhost:8123/clusters/>, enter `main` in **Name**,
        enter `main` in **Credentials file**, and select **Add cluster**.
        Open <http://localhost:8123/projects/orders/environments/production/target/>,
        choose `main` in **Cluster**, enter `default` in **Namespace**, and select **Save**.
        Open <http://localhost:8123/projects/orders/repositories/>,
        enter `{repository.url}` in **Repository URL**,
        enter `orders-gitea` in **Or the name of an existing secret**,
        choose `Gitea or Forgejo` in **Git provider**, and select **Add repository**. **Connected**
    """)
    for name, role in (("sam", "Security"), ("aud", "Auditor")):
        reader.follow(f"""
            Open <http://localhost:8123/projects/orders/members/>, and select **Invite people**.
            Enter `{name}@example.com` in **Email addresses**, choose `{role}` in **Role**,
            select **Preview invitations**, and select **Send invitations**.
        """)
    for name in ("aud", "sam", "carol", "bob"):
        accept_invitation(reader, name, read_emailed_link(reader, name))
    reader.sign_in("alice")
    for name in ("bob", "carol"):
        reader.follow(f"""
            Open <http://localhost:8123/people/>, select **{name.title()}**,
            choose `Git provider username` in **Identity type**,
            enter `{name}` in **Email address or username**, and select **Add identity**.
        """)
    return orders


def play_clean_releases(orders) -> dict[str, str]:
    """The first deployment needs an approver, and protects production."""
    reader, repository = orders.reader, orders.repository
    repository.merge_reviewed("carol", "bob")
    first, _ = orders.release("bob")
    repository.merge_reviewed("bob", "carol", style="rebase")
    orders.pull()
    reader.run("sh ~/release.sh &\n")
    orders.open_request()
    confirm_repository(reader)
    return {first: "", orders.wait()[0]: ""}


def approve_configuration(reader) -> None:
    reader.sign_in("bob")
    reader.follow("Open <http://localhost:8123/config-changes/>.")
    links = reader.page.locator("main li a[href*='/config-changes/']")
    for url in dict.fromkeys(links.evaluate_all("links => links.map(link => link.href)")):
        reader.page.goto(url)
        reader.select("Approve")


def merge_update(repository) -> None:
    """After the release bot's push, Bob approves and squashes Renovate's pull request."""
    repository.wait_for_log(repository.commit("releaser", "Release [skip ci]", directory="changes"))
    number = repository.open_pull_request("renovate", "Update a dependency")
    repository.review("bob", number)
    repository.merge("bob", number)


def set_up_bots(orders) -> dict[str, str]:
    """Alice names the bots and the author of the first commit, and Bob reviews that."""
    reader = orders.reader
    reader.follow("""
        Open <http://localhost:8123/policies/continuous-delivery-after-staging/>, sign in as `alice`,
        select **Edit**, enter `releaser` in **Bot's username**, enter `changes` in **Paths**,
        and select **Set bot**. Select **Save draft**, select **Publish**, select **Publish**,
        and select **Activate in selected environments**.
        Open <http://localhost:8123/people/>, select **Sam**,
        enter `acme@example.com` in **Email address or username**, and select **Add identity**.
    """)
    approve_configuration(reader)
    merge_update(orders.repository)
    orders.pull()
    reader.run("sh ~/release.sh &\n")
    orders.open_request()
    reader.sign_in("alice")
    for name in ("renovate", "releaser"):
        reader.follow("Open <http://localhost:8123/projects/orders/unmatched-authors/>.")
        row = reader.page.locator("main li").filter(has_text=name).first
        row.get_by_role("button", name="This is a bot").click()
        reader.page.wait_for_load_state()
    approve_configuration(reader)
    return {orders.wait()[0]: ""}


def play_honest_changes(orders) -> dict[str, str]:
    """A release without approvers would time out if anything waited for a person."""
    repository, labels = orders.repository, []
    merge_update(repository)
    labels.append(orders.release()[0])

    number = repository.open_pull_request("carol")
    repository.push("carol", number, "Apply a suggestion\n\nCo-authored-by: Bob <bob@example.com>")
    repository.review("bob", number)
    repository.merge("carol", number)
    labels.append(orders.release()[0])

    for style in ("merge", "rebase"):
        number = repository.open_pull_request("carol")
        repository.review("bob", number)
        repository.merge_reviewed("bob", "carol")
        repository.update_branch("carol", number, style)
        repository.merge("bob", number, style)
        labels.append(orders.release()[0])

    number = repository.open_pull_request("guest")
    repository.review("bob", number)
    repository.merge("carol", number, "merge")
    labels.append(orders.release("bob", "carol")[0])

    repository.commit("carol", "Push to main")
    labels.append(orders.release("bob")[0])
    return dict.fromkeys(labels, "")


def play_exceptions(orders) -> dict[str, str]:
    """Return the expected exception of each change request."""
    reader, repository, expected = orders.reader, orders.repository, {}

    repository.merge_reviewed("carol", "bob")
    orders.pull()
    reader.run("""\
echo 'def test_flaky(): assert False' > test_flaky.py
! sh ~/release.sh
rm test_flaky.py
python3 gatehouse deploy production --through-blocks -- ./deploy.sh &
""")
    label = re.findall(r"CR-\d+", reader.output)[-1]
    reader.follow(f"""
        Open <http://localhost:8123/change-requests/{label}/>, sign in as `sam`, select **Waive gate**,
        enter `=1+1 is flaky` in **Reason**, and select **Waive gate**.
    """)
    orders.approve("bob")
    expected[orders.wait()[0]] = "waiver"

    repository.merge_reviewed("bob", "carol")
    clean, version = orders.release()
    expected[clean] = ""

    repository.merge_reviewed("carol", "bob")
    urgent = (
        "sed 's/request production/& --change-kind emergency --incident INC-7/' ~/release.sh | sh"
    )
    expected[orders.release("bob", pipeline=urgent)[0]] = "emergency"

    reader.run(f"""\
git checkout --quiet {version}
./build.sh
python3 gatehouse request production --version {version} --change-kind rollback --reason Errors
python3 gatehouse deploy production --version {version} -- ./deploy.sh &
""")
    orders.approve("bob", version=version)
    expected[orders.wait()[0]] = "rollback"

    reader.run(f"{KUBECTL} set image deployment/orders orders-api={IMAGE}@sha256:{'f' * 64}\n")
    expected["outside"] = "outside_change"

    reader.sign_in("alice")
    billing = Repository(reader, "billing", author="bob")
    set_up_project(reader, name="Billing", report_only=True)
    billing.commit("bob", "Add totals", {"orders.py": ORDERS, "test_orders.py": TESTS})
    reader.run("unset GATEHOUSE_PROJECT\nsh ~/release.sh\n")
    return expected | {re.findall(r"CR-\d+", reader.output)[-1]: "report_only"}


def download(reader, label: str) -> Path:
    with reader.page.expect_download() as started:
        reader.select(label)
    return Path(started.value.path())


def read_exceptions(path: Path) -> tuple[dict[str, str], list[str]]:
    """Return the exceptions in a CSV file, and the projects that were not watched."""
    rows = list(csv.DictReader(io.StringIO(path.read_text("utf-8-sig"))))
    changes = [row for row in rows if row["kind"] != "not_watched"]
    exceptions = {row["change_request"] or row["kind"]: row["exceptions"] for row in changes}
    assert len(exceptions) == len(changes), path.read_text()
    return exceptions, [row["project"] for row in rows if row not in changes]


def check_audit(reader, expected: dict[str, str], unwatched: list[str], status: str) -> None:
    page = reader.page
    reader.follow(
        "Select **Inbox**, select **Audit**, select **Change report**, and select **This month**."
    )
    export = download(reader, "Export CSV")
    assert read_exceptions(export) == (expected, unwatched), export.read_text()
    shown = {
        re.sub(r"Finding \d+", "outside", row.locator("th a").inner_text()): " ".join(
            item.get_attribute("data-code") for item in row.locator("[data-code]").all()
        )
        for row in page.locator("main tbody tr").all()
    }
    assert shown == expected

    reader.select("Create evidence pack")
    page.get_by_role("button", name="Create evidence pack").click()
    pack = reader.directory / f"pack-{status}"
    reader.run(f"python3 -m zipfile -e {download(reader, 'Download')} {pack}\n")
    [report] = pack.rglob("change_report.csv")
    assert read_exceptions(report) == (expected, unwatched)

    reader.follow(
        "Open <http://localhost:8123/audit/compliance/soc2/CC8.1/?tier=production>. **Checks**"
    )
    text = page.inner_text("main")
    checks = page.locator("#counted li").filter(
        has_not_text=re.compile(
            "Standard changes dep|static CI|checked nothing|after a failed code"
        )
    )
    listed = set(checks.locator("tbody th").all_inner_texts())
    flagged = {
        key.replace("outside", "orders/production") for key, codes in expected.items() if codes
    }
    assert listed == flagged | {f"{project}/production" for project in unwatched}, text
    assert page.locator("main .gh-badge").first.inner_text() == status, text


@pytest.mark.no_rerun
@pytest.mark.timeout(1500)
def test_auditor_sees_exactly_the_exceptions(kubeconfig, repository, reader):
    orders = set_up(reader, repository, kubeconfig)
    expected = play_clean_releases(orders)
    reader.follow("""
        Open <http://localhost:8123/audit/compliance/soc2/CC8.1/?tier=production>, and sign in as `aud`.
        The page shows **Checks**.
    """)
    assert "This first release skips earlier commits" in reader.page.inner_text("main")

    expected |= set_up_bots(orders) | play_honest_changes(orders)
    reader.sign_in("aud")
    check_audit(reader, expected, [], "Met")
    reader.follow("""
        Open <http://localhost:8123/audit/change-report/?tier=production>.
        The page shows **Merged by Bob** and **Corrected**.
    """)

    expected |= play_exceptions(orders)

    check_audit(reader, expected, ["billing"], "Exceptions")
