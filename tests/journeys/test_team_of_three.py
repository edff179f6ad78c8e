"""Bob, Carol and Dan all commit, and review each other. Alice, the superuser, only sets them up."""

from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    create_first_account,
    invite,
    open_from_inbox,
    read_emailed_link,
    set_up_project,
    start_pipeline,
)
from tests.support.manual_reader import PASSWORD


def test_a_team_of_three_ships_reverts_and_rolls_back(reader):
    repository = Repository(reader, "orders", author="bob")
    reader.run("git tag 0.9.0\n")
    create_first_account(reader)
    set_up_project(reader, "carol", running_version="0.9.0")
    invite(reader, "dan")
    for name in ("carol", "dan", "bob"):
        accept_invitation(reader, name, read_emailed_link(reader, name))
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS})
    repository.commit("dan", "Test the totals", {"test_orders.py": TESTS})
    repository.commit("bob", "Describe the service", {"README.md": "Orders\n"})
    start_pipeline(reader, "1.0.0")

    open_from_inbox(reader, "Orders 1.0.0 → production")
    reader.follow("""
        Select **Approve**.
        The page shows **Bob cannot be the only approver of their own work.**
    """)
    reader.sign_in("carol")
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.
        The page shows **1.0.0 is deployed to production**.
    """)
    reader.run("wait $!\n")

    reader.run(
        "git -c user.name=Dan -c user.email=42+dan@users.noreply.github.com revert --no-edit HEAD\n"
    )
    start_pipeline(reader, "1.0.1")
    reader.sign_in("dan")
    open_from_inbox(reader, "Orders 1.0.1 → production")
    reader.follow("""
        The page shows **An author is unknown, so two people must review.**
        Select **Match authors**, and select **This is me**.
    """)
    reader.sign_in("bob", PASSWORD)
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.1 → production**, select **Match authors**,
        and select **Verify**.
        Select **Inbox**, select **Orders 1.0.1 → production**, and select **Approve**.
        The page shows **1.0.1 is deployed to production**.
    """)
    reader.run("wait $!\n")
    assert repository.read_deployments()[-1] == 'Revert "Describe the service"'

    reader.run(f"""\
export GATEHOUSE_URL=http://localhost:{reader.port} GATEHOUSE_PROJECT=orders
git checkout --quiet HEAD~
python3 gatehouse request production --version 1.0.0 --change-kind rollback --reason 'Errors'
python3 gatehouse deploy production --version 1.0.0 --timeout 5m -- ./deploy.sh &
""")
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.
    """)
    reader.run("wait $!\n")
    assert repository.read_deployments()[-1] == "Describe the service"
