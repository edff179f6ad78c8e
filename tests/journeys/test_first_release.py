"""A team's first day: from an empty installation, through the setup wizard, to production.

Alice administers Gatehouse. She and Carol write the code, and Bob approves it.
"""

import pytest

from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS, create_user, set_up_project, sign_in_first


@pytest.mark.smoke
def test_first_release_is_approved_and_reaches_production(reader):
    repository = Repository(reader, "orders", author="alice")
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS})
    repository.commit("alice", "Test the totals", {"test_orders.py": TESTS})

    snippet = set_up_project(reader)
    create_user(reader, "carol")

    # The snippet asks for the digest of the build.
    digest = repository.build()
    reader.run(snippet.replace("sha256:…", digest) + "\n")
    assert repository.read_deployments() == ["Test the totals"]

    # Workaround: the snippet ends in staging and uploads no report, so Alice writes the next job herself.
    reader.follow(f"""
        ## Request production

        Production requires a test report:

        ```sh
        ! python3 gatehouse request production --version 1.0.0
        ```

        ```text
        No JUnit report for orders-api 1.0.0.
        ```

        Upload it, and start a job that runs the deploy script after the approval:

        ```sh
        python3 gatehouse register registry.example.com/orders-api@{digest} --version 1.0.0 \\
          --report 'reports/*'
        python3 gatehouse deploy production --version 1.0.0 --through-blocks --timeout 5m -- ./deploy.sh &
        ```

        Open <http://localhost:8123/change-requests/CR-2/>. The request is **Awaiting approval**,
        and Alice reads **Your commits need approval from someone else.**.
    """)
    assert repository.read_deployments() == ["Test the totals"]

    sign_in_first(reader, "bob")
    reader.follow("""
        ## Approve it

        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.

        The job continues, and the page shows **1.0.0 is deployed to production**.

        ```sh
        wait $!
        ```
    """)
    assert repository.read_deployments() == ["Test the totals", "Test the totals"]
