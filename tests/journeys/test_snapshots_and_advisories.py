"""A file on a host: its snapshots, a change by hand, and an advisory that is published later."""

import json
import re
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from zipfile import ZipFile

import pytest

from tests.journeys.repository import Repository
from tests.journeys.snapshots import add_snapshot_job, wait_for_findings
from tests.journeys.team import (
    ORDERS,
    TESTS,
    accept_invitation,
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


@pytest.fixture
def mirror_url(tmp_path):
    """Serve the folder, with feeds that do not concern the team."""
    (tmp_path / "kev.json").write_text(
        '{"count": 1, "vulnerabilities": [{"cveID": "CVE-1999-0001"}]}'
    )
    (tmp_path / "PyPI").mkdir()
    publish(tmp_path, "CVE-2020-1000", "unrelated")
    with ThreadingHTTPServer(
        ("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)
    ) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


def publish(folder, cve: str, package: str) -> None:
    """Add a critical advisory that version 5.4 fixes."""
    ranges = [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": "5.4"}]}]
    record = {
        "id": cve.replace("CVE", "PYSEC"),
        "aliases": [cve],
        "affected": [{"package": {"ecosystem": "PyPI", "name": package}, "ranges": ranges}],
        "database_specific": {"severity": "CRITICAL"},
    }
    with ZipFile(folder / "PyPI/all.zip", "a") as archive:
        archive.writestr(f"{record['id']}.json", json.dumps(record))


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


def read_control(reader) -> str:
    reader.follow(
        "Open <http://localhost:8123/audit/compliance/soc2/CC8.1/?tier=production>. **Checks**"
    )
    return reader.page.locator("main .gh-badge").first.inner_text()


@pytest.mark.timeout(900)
def test_change_by_hand_and_new_advisory_are_noticed(reader, mirror_url, tmp_path, capsys):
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
        Open <http://localhost:8123/advisory-feeds/>, enter `{mirror_url}` in **OSV address**,
        enter `{mirror_url}kev.json` in **KEV address**, check **Match packages against advisories**,
        and select **Save**. The page shows **PyPI**.
    """)
    reader.page.get_by_text("Syncing").wait_for(state="hidden", timeout=90_000)
    publish(tmp_path, "CVE-2027-1000", "pyyaml")
    reader.select("Sync now")
    wait_for_findings(reader, 1).click()
    reader.page.wait_for_url("**/findings/*/")
    text = reader.page.inner_text("main")
    assert all(fact in text for fact in ("CVE-2027-1000", "production", "5.4", "Bob")), text

    release(reader, repository, "v1.0.1", "5.4")
    reader.run("sh ~/snapshot.sh\n")
    wait_for_findings(reader, 0)
    reader.follow(f"Open <{PRODUCTION}>. It shows **In sync**.")
    assert set(re.findall(r'"GET (\S+)', capsys.readouterr().err)) == {"/PyPI/all.zip", "/kev.json"}
