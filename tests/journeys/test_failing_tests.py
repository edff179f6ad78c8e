"""With the wizard's defaults, a tarball whose tests fail is blocked until a commit fixes them."""

from playwright.sync_api import expect

from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS, set_up_project, sign_in_first


def ship(reader, repository, version):
    repository.build()
    reader.run(
        "gzip < image.tar > ../orders.tar.gz\n"
        f"python3 gatehouse register ../orders.tar.gz --version {version} --report 'reports/*'\n"
        f"python3 gatehouse release --version {version}\n"
        f"python3 gatehouse request staging --version {version}\n"
        f"python3 gatehouse deploy staging --version {version} -- true\n"
    )


def test_tarball_with_failing_tests_is_blocked_and_its_fix_deploys(reader):
    repository = Repository(reader, "orders", author="alice")
    # The snippet's first lines sign in and download the CLI. The others are for an image.
    reader.run(set_up_project(reader).partition("python3 gatehouse")[0] + "\n")
    files = {"orders.py": ORDERS.replace("sum", "len"), "test_orders.py": TESTS}
    repository.commit("alice", "Add up an order", files)
    ship(reader, repository, "1.0.0")
    reader.run("! python3 gatehouse request production --version 1.0.0\n")
    reader.expect_output("1 of 2 tests failed: test_orders.test_two_items")
    reader.follow("Open <http://localhost:8123/change-requests/CR-2/>. The request is **Blocked**.")
    expect(reader.page.locator("#cr-gates")).to_contain_text("test_two_items")

    repository.commit(
        "alice", "ORD-7: add the prices instead of counting them", {"orders.py": ORDERS}
    )
    ship(reader, repository, "1.0.1")
    reader.run("python3 gatehouse check production --version 1.0.1\n")
    reader.expect_output("verified in staging: Not applicable.")
    reader.run(
        "python3 gatehouse request production --version 1.0.1\n"
        "python3 gatehouse deploy production --version 1.0.1 --timeout 5m -- ./deploy.sh &\n"
    )
    sign_in_first(reader, "bob")
    reader.select("Inbox")
    reader.expect_text("ORD-7: add the prices instead of counting them; Add up an order")
    reader.select("Orders 1.0.1 → production")
    reader.expect_text("2 of 2 passed, 1 not applicable")
    expect(reader.page.locator("#cr-contents")).to_contain_text("Alice")
    expect(reader.page.locator("#cr-risks")).to_have_count(0)
    assert reader.page.evaluate("document.documentElement.scrollHeight") <= 1200
    reader.select("Approve")
    reader.expect_text("1.0.1 is deployed to production")
    reader.run("wait $!\n")
    assert repository.read_deployments() == ["ORD-7: add the prices instead of counting them"]
