"""The manual's "Govern your first service", from an installed wheel."""

import pytest

from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    copy,
    open_from_inbox,
    read_emailed_link,
    save_pipeline,
    start_pipeline,
)
from tests.support.manual_reader import DOCS, open_reader

MAX_FORMS = 8
SECTIONS = dict(
    section.split("\n", 1) for section in (DOCS / "first-service.md").read_text().split("\n## ")
)


@pytest.fixture
def reader(browser):
    with open_reader(browser) as reader:
        reader.install_wheel()
        reader.run(f"gatehouse run --no-demo --port {reader.port}\n")
        yield reader


def accept_elsewhere(reader, *names):
    """Colleagues use their own browsers, so Alice stays signed in."""
    page = reader.page
    with page.context.browser.new_context() as context:
        reader.page = context.new_page()
        for name in names:
            accept_invitation(reader, name, read_emailed_link(reader, name))
    reader.page = page


def approve_review(reader, count):
    reader.sign_in("bob")
    open_from_inbox(reader, f"Review {count} changes")
    reader.follow(f"Select **Approve selected**. **{count} changes approved and applied.**")


def govern_first_service(reader):
    forms = []
    reader.page.on("request", lambda sent: sent.method == "POST" and forms.append(sent.url))
    orders = Repository(reader, "orders", author="departed")
    reader.run("git tag v1.0.0\n")
    reader.follow(SECTIONS["Create the first account"] + SECTIONS["Set up the project"])
    reader.run("unset -f gatehouse\n")  # no server shell from here on
    accept_elsewhere(reader, "bob", "carol", "dan")
    reader.follow(SECTIONS["Connect the pipeline"])
    reader.run(f"export GATEHOUSE_TOKEN={copy(reader, 'New token for your pipeline')}\n")
    save_pipeline(reader)

    orders.commit(
        "carol", "Add totals", {"orders.py": ORDERS.replace("sum", "len"), "test_orders.py": TESTS}
    )
    reader.follow(SECTIONS["Deploy in report-only mode"])
    reader.follow("**1 of 1 would have been blocked** by **Gate: tests**")
    reader.follow(SECTIONS["Enforce the policy"])
    assert len(forms) <= MAX_FORMS, forms

    orders.commit("dan", "Fix totals", {"orders.py": ORDERS})
    reader.follow(SECTIONS["Approve a deployment"])
    reader.run("wait $!\n")
    assert orders.read_deployments() == ["Add totals", "Fix totals"]


def copy_services(reader):
    others = "".join(
        f"\nService {n}, https://git.example.com/acme/service-{n}.git" for n in range(10)
    )
    reader.follow(SECTIONS["Add your other services"].replace("v3.0.0`", f"v3.0.0{others}`"))
    reader.expect_text("11 projects created")
    row = reader.page.locator("#copy-billing")
    reader.run(f"export GATEHOUSE_TOKEN={row.locator('code').last.inner_text()}\n")
    reader.open(row.get_by_role("link", name="Pipeline snippet").evaluate("link => link.href"))
    save_pipeline(reader)
    reader.select("Inbox")
    approve_review(reader, 11)

    billing = Repository(reader, "billing", author="departed")
    reader.run("git tag v3.0.0\n")
    billing.commit("carol", "Add totals", {"orders.py": ORDERS, "test_orders.py": TESTS})
    start_pipeline(reader, "v3.1.0")
    for name, result in (("erin", "An author is unknown"), ("dan", "v3.1.0 is deployed")):
        reader.sign_in(name)
        open_from_inbox(reader, "Billing v3.1.0")
        reader.follow(f"Select **Approve**. **{result}**")
    reader.run("wait $!\n")
    assert billing.read_deployments() == ["Add totals"]


@pytest.mark.timeout(900)
def test_team_adopts_gatehouse(reader):
    govern_first_service(reader)

    reader.follow(SECTIONS["Add a colleague"])
    accept_elsewhere(reader, "erin")
    reader.select("Inbox")
    reader.sign_in("bob")
    open_from_inbox(reader, "Developer")
    reader.select("Approve")

    copy_services(reader)

    edit = "select **Remove: All tests passed**"
    reader.follow(SECTIONS["Change the shared policy"].replace("change the rules", edit))
    approve_review(reader, 12)
