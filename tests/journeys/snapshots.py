"""The snapshot and drift steps that journeys share."""

import time

from tests.journeys.team import copy


def add_snapshot_job(reader) -> None:
    reader.follow("""
        Open <http://localhost:8123/projects/orders/set-up/>, select **Add a snapshot job**,
        and select **Create token**.
    """)
    (reader.directory / "snapshot-token").write_text(copy(reader, "New token for the snapshot job"))
    script = copy(reader, "Your snapshot job").replace("/srv/orders", "~/production")
    (reader.directory / "snapshot.sh").write_text(script)
    reader.run("! sh ~/snapshot.sh\n")
    assert "not confirmed" in reader.output
    reader.follow("Select **View review**. The page shows **Confirm a new API token**.")
    review = reader.page.url
    reader.sign_in("bob")
    reader.page.goto(review)
    reader.select("Approve")
    reader.sign_in("alice")


def wait_for_findings(reader, count: int):
    links = reader.page.locator("main tbody th a")
    deadline = time.monotonic() + 90
    reader.follow("Open <http://localhost:8123/findings/>.")
    while links.count() != count:
        assert time.monotonic() < deadline, reader.page.inner_text("main")
        time.sleep(1)
        reader.page.reload()
    return links
