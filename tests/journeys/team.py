"""The steps that journeys share. Alice administers Gatehouse, and Bob approves."""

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


def set_up_project(reader) -> str:
    """Follow the setup wizard with its defaults, and return its shell snippet."""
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
    return reader.paste()


def sign_in_as_bob(reader) -> None:
    reader.sign_in("bob", INITIAL_PASSWORD)
    reader.follow(f"""
        Enter `{INITIAL_PASSWORD}` in **Current password**, enter `{PASSWORD}` in **New password**,
        and enter `{PASSWORD}` in **Confirm new password**. Select **Change password**.
    """)
