"""A team's first day: from an empty installation, through the setup wizard, to production.

Alice administers Gatehouse. She and Carol write the code, and Bob approves it.
"""

import pytest

from tests.journeys.repository import Repository
from tests.support.manual_reader import PASSWORD

INITIAL_PASSWORD = "only for the first sign-in"
ORDERS = "def total(prices):\n    return sum(prices)\n"
TESTS = """\
from orders import total

def test_empty_order():
    assert total([]) == 0

def test_two_items():
    assert total([3, 4]) == 7
"""


@pytest.mark.smoke
def test_first_release_is_approved_and_reaches_production(reader):
    repository = Repository(reader, "orders", author="alice")
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS})
    repository.commit("alice", "Test the totals", {"test_orders.py": TESTS})

    # Workaround: there are no invitations, so Alice chooses Bob's password.
    reader.follow(f"""
        ## Create the accounts

        ```sh
        gatehouse manage create_admin alice --email alice@example.com
        ```

        1. Open <http://localhost:8123/>, and sign in as `alice`.
        2. Select **Settings**, select **Users**, and select **New user**.
        3. Enter `bob` in **Username**, enter `Bob` in **Full name**, enter `bob@example.com` in **Email**,
           and enter `{INITIAL_PASSWORD}` in **Initial password**. Select **Create user**.

        ## Set up the project

        1. Open <http://localhost:8123/projects/>, and select **New project**.
        2. Enter `Orders` in **Name**, and select **Create project**.
        3. Keep the suggested environments, and select **Save environments**.
        4. Keep the suggested policies, and select **Activate**.
        5. Enter `bob` in **Engineering**, and select **Assign roles**.
        6. Choose `Shell (quick test)` in **CI system**, and select **Create token**.
    """)
    reader.page.get_by_role("region", name="Example pipeline").get_by_role("button").click()

    # The snippet asks for the digest of the build.
    digest = repository.build()
    reader.run(reader.paste().replace("sha256:…", digest) + "\n")
    assert repository.read_deployments() == ["Test the totals"]

    # Workaround: the snippet ends in staging and uploads no report, so Alice writes the next job herself.
    reader.follow(f"""
        ## Request production

        Production requires a test report:

        ```sh
        ! python3 gatehouse request production --version 1.0.0 --reason "First release"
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
        and Alice reads **Your approval is not required**.
    """)
    assert repository.read_deployments() == ["Test the totals"]

    reader.sign_in("bob", INITIAL_PASSWORD)
    reader.follow(f"""
        ## Approve it

        1. Enter `{INITIAL_PASSWORD}` in **Current password**, enter `{PASSWORD}` in **New password**,
           and enter `{PASSWORD}` in **Confirm new password**. Select **Change password**.
        2. Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.

        The job continues, and the page shows **1.0.0 is deployed to production**.

        ```sh
        wait $!
        ```
    """)
    assert repository.read_deployments() == ["Test the totals", "Test the totals"]
