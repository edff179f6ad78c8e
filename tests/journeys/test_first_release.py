"""A team's first day: from an empty installation, through the setup wizard, to production.

Alice administers Gatehouse. She and Carol write the code, and Bob approves it.
"""

import pytest

from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    create_first_account,
    set_up_project,
)


@pytest.mark.smoke
def test_first_release_is_approved_and_reaches_production(reader):
    repository = Repository(reader, "orders", author="departed")
    reader.run("git tag v0.9.0\n")
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS})
    repository.commit("alice", "Test the totals", {"test_orders.py": TESTS})

    create_first_account(reader)
    links = set_up_project(reader, "carol", running_version="v0.9.0")
    # Nobody has accepted yet, so the production job stops for lack of an approver.
    reader.run("git tag v1.0.0\n! sh ~/release.sh\n")
    reader.expect_text("Deployment of v1.0.0 to production was requested.")
    reader.expect_text("production is not protected")

    accept_invitation(reader, "carol", links["carol"])
    reader.follow(
        "Open <http://localhost:8123/change-requests/CR-2/>. It is **Awaiting approval**."
    )
    assert repository.read_deployments("staging") == ["Test the totals"]
    assert repository.read_deployments() == []

    reader.run("sh ~/release.sh &\n")
    # The rerun uploads a new test report, which would invalidate an earlier approval.
    reader.wait_for_output("CR-2")
    accept_invitation(reader, "bob", links["bob"])
    reader.follow("""
        Carol used a copied link, so Bob confirms her address once.
        Select **Orders v1.0.0 → production**, select **Match authors**, and select **Verify**.

        Select **Inbox**, select **Orders v1.0.0 → production**, and select **Approve**.
        The release skips the commits up to v0.9.0, so the page shows **An author is unknown**.
    """)
    reader.sign_in("carol")
    reader.follow("""
        Select **Inbox**, select **Orders v1.0.0 → production**, and select **Approve**.
        The job continues, and the page shows **v1.0.0 is deployed to production**.

        ```sh
        wait $!
        ```

        Open <http://localhost:8123/projects/orders/set-up/>.
        It shows **Setup complete** and **production is protected.**.
    """)
    assert repository.read_deployments() == ["Test the totals"]
