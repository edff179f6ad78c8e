"""Bob, Carol and Dan all commit, and review each other. Alice, the superuser, only sets them up."""

from tests.journeys.repository import Repository
from tests.journeys.team import ORDERS, TESTS, add_developer, set_up_project, sign_in_first
from tests.support.manual_reader import PASSWORD


def deploy(reader, repository, version):
    reader.run(f"""\
python3 gatehouse register registry.example.com/orders-api@{repository.build()} --version {version} \\
  --report 'reports/*'
python3 gatehouse release --version {version}
python3 gatehouse request staging --version {version}
python3 gatehouse deploy staging --version {version} -- true
python3 gatehouse request production --version {version}
python3 gatehouse deploy production --version {version} --timeout 5m -- ./deploy.sh &
""")


def test_a_team_of_three_ships_reverts_and_rolls_back(reader):
    repository = Repository(reader, "orders", author="bob")
    snippet = set_up_project(reader)
    for name in ("carol", "dan"):
        add_developer(reader, name)
    repository.commit("carol", "Add up an order", {"orders.py": ORDERS})
    repository.commit("dan", "Test the totals", {"test_orders.py": TESTS})
    repository.commit("bob", "Describe the service", {"README.md": "Orders\n"})
    reader.run(snippet.replace("sha256:…", repository.build()) + "\n")
    deploy(reader, repository, "1.0.0")

    sign_in_first(reader, "bob")
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.
        The page shows **Commits by Bob need someone else's review.**
    """)
    sign_in_first(reader, "carol")
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.
        The page shows **1.0.0 is deployed to production**.
    """)
    reader.run("wait $!\n")

    reader.run(
        "git -c user.name=Dan -c user.email=42+dan@users.noreply.github.com revert --no-edit HEAD\n"
    )
    deploy(reader, repository, "1.0.1")
    sign_in_first(reader, "dan")
    reader.follow("""
        Select **Inbox**, and select **Orders 1.0.1 → production**.
        The page shows **An author is unknown, so two people must review.**
        Select **Match authors**, and select **This is me**.
    """)
    reader.sign_in("bob", PASSWORD)
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.1 → production**, select **Match authors**,
        and select **Confirm**.
        Select **Inbox**, select **Orders 1.0.1 → production**, and select **Approve**.
        The page shows **1.0.1 is deployed to production**.
    """)
    reader.run("wait $!\n")
    assert repository.read_deployments()[-1] == 'Revert "Describe the service"'

    reader.run("""\
git checkout --quiet HEAD~
python3 gatehouse request production --version 1.0.0 --change-kind rollback --reason 'Errors'
python3 gatehouse deploy production --version 1.0.0 --timeout 5m -- ./deploy.sh &
""")
    reader.follow("""
        Select **Inbox**, select **Orders 1.0.0 → production**, and select **Approve**.
    """)
    reader.run("wait $!\n")
    assert repository.read_deployments()[-1] == "Describe the service"
