"""Keep what a released version stores: ``python -m tests.upgrades.take CHECKOUT NAME`` (see README.md).

The released version runs in its checkout, with its demo. This gives it by its own API what the demo does not
have, and writes its database, its files and what it promised to its clients to the folder ``NAME`` beside
this file.
"""

import argparse
import gzip
import hashlib
import io
import shutil
import subprocess
import sys
import tarfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import psycopg

from devkit.launcher.binaries import postgres_binary
from tests.e2e.api_client import Caller
from tests.upgrades.released import CLIENT, DATABASE, FILES, GUIDE, HERE, SCHEMA

KEPT = (
    "cluster.json", "evidence", "log", "pack-key", "packs", "signer/key", "signer/state.json", "witness",
)  # fmt: skip
"""What is kept of `.gatehouse/`; the database is dumped, and the rest is made anew at every start."""

JUNIT = b'<testsuite name="unit"><testcase classname="t" name="ok"/></testsuite>'
SARIF = b'{"version": "2.1.0", "runs": [{"tool": {"driver": {"name": "scan"}}, "results": []}]}'
COVERAGE = b"SF:refunds.py\nDA:1,1\nend_of_record\n"
TWICE = "Refunds are paid twice."
PATIENCE = 60


class Firm:
    """People and the pipeline of the demo's payments project."""

    def __init__(self, checkout: Path, server: str) -> None:
        self.checkout, self.server = checkout, server
        self.callers: dict[str, Caller] = {}
        self.ci = self.caller("ci-payments")

    def caller(self, account: str) -> Caller:
        if account not in self.callers:
            issue = [sys.executable, "manage.py", "issue_token", account]
            done = subprocess.run(
                issue, cwd=self.checkout, check=True, stdout=subprocess.PIPE, text=True
            )
            self.callers[account] = Caller(self.server, done.stdout.split()[-1])
        return self.callers[account]

    def release(self, version: str) -> dict[str, Any]:
        """Build, test and seal both images."""
        images = []
        for artifact in ("payments-api", "payments-worker"):
            seed = hashlib.sha256(f"{artifact}:{version}".encode()).hexdigest()
            built = {
                "artifact": artifact, "kind": "image", "version": version, "digest": f"sha256:{seed}",
                "uri": f"registry.demo.example/payments/{artifact}",
                "source": {"authors": [{"name": "Dana Kim", "email": "dana@demo.example"}]},
            }  # fmt: skip
            image = self.ci.post("projects/payments/artifact-versions/", built)["id"]
            evidence = f"artifact-versions/{image}/evidence/"
            self.ci.upload(evidence, "junit", JUNIT)
            self.ci.upload(evidence, "sarif", SARIF)
            self.ci.upload(evidence, "coverage", COVERAGE)
            images.append(image)
        sealed = {"version": version, "artifact_versions": images}
        return self.ci.post(
            "projects/payments/releases/", sealed, headers={"Idempotency-Key": f"seal-{version}"}
        )

    def ask(self, release: int | str, environment: str, **more: str) -> int:
        asked = {"release": release, "environment": environment, **more}
        return self.ci.post("projects/payments/change-requests/", asked)["number"]

    def sign(self, number: int, *people: str) -> None:
        self.wait_for(f"change-requests/{number}/", "awaiting_approval")
        for person in people:
            caller = self.caller(person)
            stands = caller.get(f"change-requests/{number}/")["statement_digest"]
            signed = {"statement_digest": stands, "comment": "I have read it."}
            caller.post(f"change-requests/{number}/approve/", signed, status=200)

    def wait_for(self, path: str, state: str) -> None:
        by = self.caller("admin")
        deadline = time.monotonic() + PATIENCE
        while (now := by.get(path))["state"] != state:
            if time.monotonic() > deadline:
                raise SystemExit(f"{path} is {now['state']} and not {state}.")
            time.sleep(0.5)


def live(firm: Firm) -> None:
    """Let happen what the demo does not tell of."""
    hasty = firm.ask(firm.release("3.5.1")["id"], "staging", kind="emergency", reason=TWICE)
    firm.sign(hasty, "priya", "sofia")
    firm.wait_for(f"change-requests/{hasty}/", "deployed")
    back = firm.ask("2026.11.2", "staging", kind="rollback", reason="Now nothing is paid.")
    firm.sign(back, "priya")
    firm.wait_for(f"change-requests/{back}/", "deployed")
    hotfix = firm.release("3.5.2")["id"]
    mended = firm.ask(hotfix, "staging", kind="emergency", reason=TWICE)
    firm.sign(mended, "priya", "sofia")
    firm.wait_for(f"change-requests/{mended}/", "deployed")
    waiting = firm.ask(hotfix, "production", kind="emergency", reason=TWICE)
    firm.sign(waiting, "sofia", "rashid")
    at = (datetime.now(UTC) + timedelta(days=30)).isoformat()
    later = firm.ask(
        firm.release("3.6.1")["id"], "staging", reason="After the audit.", not_before=at
    )
    firm.sign(later, "priya", "sofia")
    add_exceptions(firm)

    auditor = firm.caller("audrey")
    emergencies = {"project": "payments", "text": "emergency"}
    auditor.post("audit/views/", {"name": "Emergencies", "filter": emergencies, "share": True})
    wanted = {"change_requests": [back, mended], "purpose": "What happened with the refunds."}
    pack = auditor.post("audit/packs/", wanted)
    firm.wait_for(f"audit/packs/{pack['id']}/", "ready")


def add_exceptions(firm: Firm) -> None:
    """Add a waiver and a delegate, each with a pending approval, and a subscription with a secret."""
    admin = firm.caller("admin")
    next_week = (datetime.now(UTC) + timedelta(days=7)).isoformat()
    [blocked] = admin.get("change-requests/", project="payments", state="blocked")["results"]
    path = f"change-requests/{blocked['number']}/"
    for gate in {gate["name"] for gate in admin.get(path)["gates"] if gate["outcome"] != "pass"}:
        waiver = {"gate": gate, "reason": "Not reachable in production.", "expires_at": next_week}
        firm.caller("rashid").post(f"{path}waivers/", waiver)
    firm.sign(blocked["number"], "priya")

    absence = {"starts_at": datetime.now(UTC).isoformat(), "ends_at": next_week}
    absence = firm.caller("sofia").post("absences/", absence)
    members = admin.get("projects/payments/members/")["results"]
    [membership] = [member["id"] for member in members if member["user"] == "sofia"]
    admin.post(f"absences/{absence['id']}/deputies/", {"membership": membership, "person": "ines"})
    firm.sign(firm.ask(firm.release("3.7.0")["id"], "staging", reason="Faster refunds."), "ines")

    secrets = firm.checkout / ".gatehouse" / "secrets"
    (secrets / "release-hook").write_text("whsec_b25seS1mb3ItdGVzdHMtMDEyMzQ1Njc4OQ==")
    subscription = {
        "channel": "webhook", "events": ["waiver_ending"], "project": "payments",
        "address": "https://hooks.example.com/releases", "secret": "release-hook",
    }  # fmt: skip
    admin.post("subscriptions/", subscription)


def keep(home: Path, place: Path) -> None:
    """Write the database and the files, at a moment in which nothing was written."""
    told = dict(
        line.split("=", 1) for line in (home / "env").read_text().splitlines() if "=" in line
    )
    owner = told["DATABASE_OWNER_URL"]
    dump = [postgres_binary("pg_dump"), "--dbname", owner]
    for _ in range(PATIENCE):
        before = _signed(owner)
        files = _packed(home)
        rows = subprocess.run(dump, check=True, capture_output=True).stdout
        if before and before == _signed(owner) and files == _packed(home):
            (place / FILES).write_bytes(gzip.compress(files, mtime=0))
            (place / DATABASE).write_bytes(gzip.compress(rows, mtime=0))
            return
        time.sleep(1)
    raise SystemExit("The log never stood still.")


def _signed(url: str) -> int:
    """Return how many events there are, once all of them are signed; else 0."""
    with psycopg.connect(url) as connection:
        row = connection.execute(
            "SELECT (SELECT count(*) FROM audit_event), (SELECT max(size) FROM audit_checkpoint)"
        ).fetchone()
    return row[0] if row and row[0] == row[1] else 0


def _packed(home: Path) -> bytes:
    def nobodys(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        file = home / entry.name
        if file.parent.suffix == ".p" and any(
            int(e.name) > int(file.name) for e in file.parent.iterdir()
        ):
            return None  # the unfinished tile of a smaller tree, which nobody needs any more
        entry.uid = entry.gid = entry.mtime = 0
        entry.uname = entry.gname = ""
        return entry

    written = io.BytesIO()
    with tarfile.open(fileobj=written, mode="w") as archive:
        for name in KEPT:
            archive.add(home / name, name, filter=nobodys)
    return written.getvalue()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("checkout", type=Path, help="where the released version runs")
    parser.add_argument("name", help="what it is called")
    parser.add_argument("--port", type=int, default=8123)
    given = parser.parse_args()
    place = HERE / given.name
    live(Firm(given.checkout, f"http://127.0.0.1:{given.port}"))
    place.mkdir()
    keep(given.checkout / ".gatehouse", place)
    schema = (given.checkout / "docs" / "openapi.json").read_bytes()
    (place / SCHEMA).write_bytes(gzip.compress(schema, mtime=0))
    shutil.copy(given.checkout / "docs" / "integrations" / "ci-pipelines.md", place / GUIDE)
    client = (given.checkout / "integrations" / "cli" / "gatehouse.py").read_bytes()
    (place / CLIENT).write_bytes(gzip.compress(client, mtime=0))


if __name__ == "__main__":
    main()
