"""A file on a host: its snapshots, a change by hand, and an advisory that is published later."""

import json
import time

import pytest

from tests.deployments.advisories.mirror import record
from tests.journeys.repository import Repository
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
    copy,
    create_first_account,
    open_from_inbox,
    read_emailed_link,
    set_up_project,
    start_pipeline,
)

PRODUCTION = "http://localhost:8123/projects/orders/environments/production/"
DEPLOY = """\
#!/bin/sh -e
mkdir -p ~/"${1:-production}"
cp orders.tar.gz ~/"${1:-production}"
"""


def release(reader, repository, tag: str, pyyaml: str) -> None:
    """Alice changes a dependency, and Bob approves."""
    repository.commit("alice", f"Use PyYAML {pyyaml}", {"requirements.txt": f"pyyaml=={pyyaml}\n"})
    component = {
        "type": "library",
        "name": "PyYAML",
        "version": pyyaml,
        "purl": f"pkg:pypi/pyyaml@{pyyaml}",
    }
    sbom = {"bomFormat": "CycloneDX", "specVersion": "1.6", "components": [component]}
    (repository.path / "reports").mkdir(exist_ok=True)
    (repository.path / "reports/sbom.json").write_text(json.dumps(sbom))
    start_pipeline(reader, tag)
    reader.sign_in("bob")
    open_from_inbox(reader, f"Orders {tag} → production")
    reader.follow(f"Select **Approve**. The page shows **{tag} is deployed to production**.")
    reader.run("wait $!\n")
    reader.sign_in("alice")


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


def read_control(reader) -> str:
    reader.follow(
        "Open <http://localhost:8123/audit/compliance/soc2/CC8.1/?tier=production>. **Checks**"
    )
    return reader.page.locator("main .gh-badge").first.inner_text()


def wait_for_findings(reader, count: int):
    links = reader.page.locator("main tbody th a")
    deadline = time.monotonic() + 90
    reader.follow("Open <http://localhost:8123/findings/>.")
    while links.count() != count:
        assert time.monotonic() < deadline, reader.page.inner_text("main")
        time.sleep(1)
        reader.page.reload()
    return links


@pytest.mark.timeout(900)
def test_change_by_hand_and_new_advisory_are_noticed(reader, mirror):
    repository = Repository(reader, "orders", author="alice")
    repository.commit(
        "alice", "Add totals", {"orders.py": ORDERS, "test_orders.py": TESTS, "deploy.sh": DEPLOY}
    )
    create_first_account(reader)
    set_up_project(reader, build_output="orders.tar.gz", copies_links=False)
    accept_invitation(reader, "bob", read_emailed_link(reader, "bob"))
    release(reader, repository, "v1.0.0", "5.3")
    assert read_control(reader) == "Not shown"
    reader.expect_text("Set up snapshots")

    add_snapshot_job(reader)
    reader.run("sh ~/snapshot.sh\n")
    reader.follow(f"Open <{PRODUCTION}>. It shows **In sync** and **reported by**.")
    assert read_control(reader) == "Met", reader.page.inner_text("main")

    reader.run("echo hotfix > ~/production/orders.tar.gz\nsh ~/snapshot.sh\nsh ~/snapshot.sh\n")
    assert "Drift detected" in wait_for_findings(reader, 1).inner_text()
    reader.follow("Open <http://localhost:8123/audit/change-report/?tier=production>.")
    assert reader.page.locator("main [data-code=outside_change]").count() == 1
    reader.run("./deploy.sh\nsh ~/snapshot.sh\n")
    wait_for_findings(reader, 0)

    reader.follow(f"""
        Open <http://localhost:8123/advisory-feeds/>, enter `{mirror.osv_url}` in **OSV address**,
        enter `{mirror.kev_url}` in **KEV address**, check **Match packages against advisories**,
        and select **Save**. The page shows **PyPI**.
    """)
    reader.page.get_by_text("Syncing").wait_for(state="hidden", timeout=90_000)
    mirror.publish(
        record(
            "GHSA-2222-3333-4444",
            "PyPI",
            "pyyaml",
            fixed="5.4",
            severity="CRITICAL",
            aliases=["CVE-2027-1000"],
        )
    )
    reader.select("Sync now")
    wait_for_findings(reader, 1).click()
    reader.page.wait_for_url("**/findings/*/")
    text = reader.page.inner_text("main")
    assert all(fact in text for fact in ("CVE-2027-1000", "production", "5.4", "Bob")), text

    release(reader, repository, "v1.0.1", "5.4")
    reader.run("sh ~/snapshot.sh\n")
    wait_for_findings(reader, 0)
    reader.follow(f"Open <{PRODUCTION}>. It shows **In sync**.")
    assert set(mirror.requests) == {"/PyPI/all.zip", "/kev.json"}
