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
    reader.follow("""
        ```sh
        gatehouse manage create_admin alice --email alice@example.com
        ```

        Open <http://localhost:8123/>, and sign in as `alice`.
    """)
    create_user(reader, "bob")
    reader.follow("""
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


def create_user(reader, name: str) -> None:
    # Workaround: there are no invitations, so Alice chooses the password.
    reader.follow(f"""
        1. Open <http://localhost:8123/>. Select **Settings**, select **Users**, and select **New user**.
        2. Enter `{name}` in **Username**, enter `{name.title()}` in **Full name**,
           enter `{name}@example.com` in **Email**, and enter `{INITIAL_PASSWORD}` in **Initial password**.
           Select **Create user**.
    """)


def add_developer(reader, name: str) -> None:
    create_user(reader, name)
    reader.follow(f"""
        Open <http://localhost:8123/projects/orders/members/>. Enter `{name}` in **User or service account**,
        choose `Developer` in **Role**, and select **Assign role**.
    """)


def sign_in_first(reader, name: str) -> None:
    reader.sign_in(name, INITIAL_PASSWORD)
    reader.follow(f"""
        Enter `{INITIAL_PASSWORD}` in **Current password**, enter `{PASSWORD}` in **New password**,
        and enter `{PASSWORD}` in **Confirm new password**. Select **Change password**.
    """)
