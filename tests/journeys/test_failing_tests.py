"""With the wizard's defaults, a tarball whose tests fail is blocked until a commit fixes them."""

from playwright.sync_api import expect

from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    create_first_account,
    open_from_inbox,
    set_up_project,
    start_pipeline,
)


def test_tarball_with_failing_tests_is_blocked_and_its_fix_deploys(reader):
    repository = Repository(reader, "orders", author="alice")
    create_first_account(reader)
    links = set_up_project(reader, build_output="orders.tar.gz")
    files = {"orders.py": ORDERS.replace("sum", "len"), "test_orders.py": TESTS}
    repository.commit("alice", "Add up an order", files)
    reader.run("git tag 1.0.0\n! sh ~/release.sh\n")
    reader.expect_output("1 of 2 tests failed: test_orders.test_two_items")
    reader.follow("Open <http://localhost:8123/change-requests/CR-2/>. The request is **Blocked**.")
    expect(reader.page.locator("#cr-gates")).to_contain_text("test_two_items")

    repository.commit(
        "alice", "ORD-7: add the prices instead of counting them", {"orders.py": ORDERS}
    )
    accept_invitation(reader, "bob", links["bob"])
    start_pipeline(reader, "1.0.1")
    reader.expect_text("ORD-7: add the prices instead of counting them; Add up an order")
    reader.run(
        f"python3 gatehouse check production --version 1.0.1 --project orders "
        f"--url http://localhost:{reader.port}\n"
    )
    reader.expect_output("Dry run passed.")
    assert "Not applicable" not in reader.output
    open_from_inbox(reader, "Orders 1.0.1 → production")
    reader.expect_text("3 of 3 passed")
    expect(reader.page.locator("#cr-gates")).to_contain_text("was deployed to staging")
    expect(reader.page.locator("#cr-contents")).to_contain_text("Alice")
    expect(reader.page.locator("#cr-risks")).to_have_count(0)
    assert reader.page.evaluate("document.documentElement.scrollHeight") <= 1200
    reader.select("Approve")
    reader.expect_text("1.0.1 is deployed to production")
    reader.run("wait $!\n")
    assert repository.read_deployments() == ["ORD-7: add the prices instead of counting them"]
