"""The steps that journeys share. Alice administers Gatehouse, and Bob is her reviewer."""

import json

from tests.support.manual_reader import PASSWORD
from tests.support.wait import wait_for

ORDERS = "def total(prices):\n    return sum(prices)\n"
TESTS = """\
from orders import total

def test_empty_order():
    assert total([]) == 0

def test_two_items():
    assert total([3, 4]) == 7
"""


def create_first_account(reader) -> None:
    reader.follow("""
        ```sh
        gatehouse manage create_admin alice --email alice@example.com
        ```

        Open <http://localhost:8123/>, and sign in as `alice`.
    """)


def create_project_and_team(
    reader, *members: str, name="Orders", report_only=False, policy=""
) -> None:
    reader.follow(f"""
        1. Open <http://localhost:8123/projects/>, and select **New project**.
        2. Enter `{name}` in **Name**, and select **Create project**.
        3. {"" if name == "Orders" else "Choose `Your pipeline (easiest)` in **Deployed by**."}
           {"Check **Start in report-only mode**." if report_only else ""} Select **Save environments**.
        4. {f"Choose `{policy}` in **production**." if policy else ""} Select **Save policies**.
        5. Enter `{format_addresses("bob", *members)}` in **Team members**,
           enter `bob@example.com` in **Reviewer**, select **Preview team**, and select **Add team**.
    """)


def set_up_project(
    reader,
    *members: str,
    name="Orders",
    report_only=False,
    running_version="",
    build_output="image.json",
    policy="",
    copies_links=True,
) -> dict[str, str]:
    """Create a project, follow the wizard and save `release.sh`. Return the invitation links by name."""
    create_project_and_team(reader, *members, name=name, report_only=report_only, policy=policy)
    # In a later project, they have accounts.
    links = copy_links(reader, "bob", *members) if copies_links and name == "Orders" else {}
    reader.choose("`Shell script` in **CI system")
    reader.enter(f"`{running_version}` in **Version in production today")
    reader.enter(f"`{build_output}` in **Build output")
    reader.select("Create pipeline")
    reader.run(f"export GATEHOUSE_TOKEN={copy(reader, 'New token for your pipeline')}\n")
    save_pipeline(reader)
    return links


def format_addresses(*names: str) -> str:
    return ", ".join(f"{name.title()} <{name}@example.com>" for name in names)


def copy(reader, section: str) -> str:
    reader.page.evaluate("navigator.clipboard.writeText('')")
    reader.page.get_by_label(section, exact=True).get_by_role("button", name="Copy").click()
    return reader.paste()


def copy_links(reader, *names: str) -> dict[str, str]:
    return {name: copy(reader, f"Link for {name}@example.com") for name in names}


def save_pipeline(reader) -> None:
    """Copy the pipeline on the current page to `~/release.sh`."""
    (reader.directory / "release.sh").write_text(copy(reader, "Your pipeline"))


def start_pipeline(reader, tag: str) -> None:
    """Tag the current commit, and run the pipeline in the background. `wait $!` gives its result."""
    reader.run(f"git tag {tag}\nsh ~/release.sh &\n")


def open_from_inbox(reader, title: str) -> None:
    """Wait for the request, and open it."""
    reader.select("Inbox")
    reader.page.get_by_role("link", name=title).first.click()


def invite(reader, *names: str) -> dict[str, str]:
    """Invite further developers to Orders, and return their links."""
    reader.follow(f"""
        Open <http://localhost:8123/projects/orders/members/>, and select **Invite people**.
        Enter `{format_addresses(*names)}` in **Email addresses**, select **Preview invitations**,
        and select **Send invitations**.
    """)
    return copy_links(reader, *names)


def read_emailed_link(reader, name: str) -> str:
    """Return the link that verifies the address. A local installation writes its mail to files."""

    def find():
        mails = [
            json.loads(path.read_text()) for path in reader.layout.home.glob("**/mailbox/*.json")
        ]
        return next((mail for mail in mails if mail["place"] == f"{name}@example.com"), None)

    return wait_for(find, 60)["messages"][0]["url"]


def accept_invitation(reader, name: str, link: str) -> None:
    """Create the account, which leaves the browser signed in to it."""
    reader.page.context.clear_cookies()
    reader.open(link)
    reader.follow(f"""
        Enter `{name.title()}` in **Full name**, enter `{PASSWORD}` in **Password**,
        enter `{PASSWORD}` in **Repeat password**, and select **Create account**.
        The page shows **Your account is ready**.
    """)


def sign_in_first(reader, name: str) -> None:
    """Replace the initial password of an account that was created with New user."""
    initial = "only for the first sign-in"
    reader.sign_in(name, initial)
    reader.follow(f"""
        Enter `{initial}` in **Current password**, enter `{PASSWORD}` in **New password**,
        and enter `{PASSWORD}` in **Repeat new password**. Select **Change password**.
    """)


def confirm_repository(reader) -> None:
    """Start on a change request. A worker asks for the confirmation after it has read the repository."""
    link = "a second person confirms it"
    reader.select("View repositories")
    wait_for(lambda: link in reader.page.reload().text(), seconds=90, every=1)
    reader.follow(f"Select **{link}**, and select **Approve**.")
