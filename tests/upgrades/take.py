"""Take a snapshot of a release: ``python -m tests.upgrades.take CHECKOUT NAME`` (see README.md).

The release must be running with its demo in its own checkout. This script adds data that the demo
lacks through the release's API, then writes the database, files, API schema, CI guide and CLI to
the folder ``NAME`` next to this file.
"""

import argparse
import gzip
import hashlib
import io
import shutil
import subprocess
import tarfile
import time
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import httpx
import psycopg
import yaml

from devkit.launcher.binaries import find_postgres_binary
from tests.e2e.api_client import ApiClient
from tests.support.fake_mlflow import FakeMlflow
from tests.support.mlflow_writer import MlflowWriter
from tests.support.wait import wait_for
from tests.upgrades.released import CLIENT, DATABASE, FILES, GUIDE, HERE, SCHEMA, VERIFIER
from tests.upgrades.take_ledger import add_ledger_project

SNAPSHOT_FILES = (
    "cluster.json", "evidence", "log", "pack-key", "packs", "signer/key", "signer/state.json", "witness",
)  # fmt: skip
"""Files copied from `.gatehouse/`. The database is dumped, and the rest is recreated at startup."""

JUNIT = b'<testsuite name="unit"><testcase classname="t" name="ok"/></testsuite>'
SARIF = b'{"version": "2.1.0", "runs": [{"tool": {"driver": {"name": "scan"}}, "results": []}]}'
COVERAGE = b"SF:refunds.py\nDA:1,1\nend_of_record\n"
EMERGENCY = {"kind": "emergency", "reason": "Refunds are paid twice.", "incident": "INC-7"}
TIMEOUT_SECONDS = 60
CHURN = "projects/churn/"


class Demo:
    """API clients for the users and the CI account of the demo's payments project."""

    def __init__(self, checkout: Path, server: str) -> None:
        self.checkout, self.server = checkout, server
        self.callers: dict[str, ApiClient] = {}
        self.ci = self.caller("ci-payments")

    def caller(self, account: str) -> ApiClient:
        if account not in self.callers:
            issue = [".venv/bin/python", "manage.py", "issue_token", account]
            process = subprocess.run(
                issue, cwd=self.checkout, check=True, stdout=subprocess.PIPE, text=True
            )
            self.callers[account] = ApiClient(self.server, process.stdout.split()[-1])
        return self.callers[account]

    def release(self, version: str, coverage: bytes = COVERAGE) -> dict[str, Any]:
        """Register both images, upload their evidence and create a release."""
        images = []
        for artifact in ("payments-api", "payments-worker"):
            seed = hashlib.sha256(f"{artifact}:{version}".encode()).hexdigest()
            payload = {
                "artifact": artifact, "kind": "image", "version": version, "digest": f"sha256:{seed}",
                "uri": f"registry.demo.example/payments/{artifact}",
                "source": {"authors": [{"name": "Dana Kim", "email": "dana@demo.example"}]},
            }  # fmt: skip
            image = self.ci.post("projects/payments/artifact-versions/", payload)["id"]
            evidence = f"artifact-versions/{image}/evidence/"
            self.ci.upload(evidence, "junit", JUNIT)
            self.ci.upload(evidence, "sarif", SARIF)
            self.ci.upload(evidence, "coverage", coverage)
            images.append(image)
        sealed = {"version": version, "artifact_versions": images}
        return self.ci.post(
            "projects/payments/releases/", sealed, headers={"Idempotency-Key": f"seal-{version}"}
        )

    def submit(self, release: int | str, environment: str, **extra: str) -> int:
        payload = {"release": release, "environment": environment, **extra}
        return self.ci.post("projects/payments/change-requests/", payload)["number"]

    def approve(self, number: int, *usernames: str) -> None:
        self.wait_for(f"change-requests/{number}/", "awaiting_approval")
        for username in usernames:
            caller = self.caller(username)
            digest = caller.get(f"change-requests/{number}/")["statement_digest"]
            payload = {"statement_digest": digest, "comment": "I have read it."}
            caller.post(f"change-requests/{number}/approve/", payload, status=200)

    def run_cli(self, project: str, *arguments: str, check: bool = True) -> None:
        """Run the released CLI as the project's CI account."""
        token = self.caller(f"ci-{project}").http.headers["Authorization"].split()[-1]
        variables = {
            "GATEHOUSE_URL": self.server,
            "GATEHOUSE_PROJECT": project,
            "GATEHOUSE_TOKEN": token,
        }
        command = [".venv/bin/python", "integrations/cli/gatehouse.py", *arguments]
        subprocess.run(command, cwd=self.checkout, env=variables, check=check)

    def wait_for(self, path: str, state: str) -> None:
        by = self.caller("admin")
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while (now := by.get(path))["state"] != state:
            if time.monotonic() > deadline:
                raise SystemExit(f"Timed out: {path} is {now['state']}, expected {state}.")
            time.sleep(0.5)


def add_history(demo: Demo) -> None:
    """Add emergency changes, a rollback, a scheduled request, a saved view and an evidence pack."""
    emergency = demo.submit(demo.release("3.5.1")["id"], "staging", **EMERGENCY)
    demo.approve(emergency, "priya")
    demo.wait_for(f"change-requests/{emergency}/", "deployed")
    rollback = demo.submit("2026.11.2", "staging", kind="rollback", reason="Now nothing is paid.")
    demo.approve(rollback, "priya")
    demo.wait_for(f"change-requests/{rollback}/", "deployed")
    hotfix = demo.release("3.5.2")["id"]
    fix = demo.submit(hotfix, "staging", **EMERGENCY)
    demo.approve(fix, "priya")
    demo.wait_for(f"change-requests/{fix}/", "deployed")
    waiting = demo.submit(hotfix, "production", **EMERGENCY)
    demo.wait_for(f"change-requests/{waiting}/", "awaiting_approval")
    at = (datetime.now(UTC) + timedelta(days=30)).isoformat()
    later = demo.submit(
        demo.release("3.6.1")["id"], "staging", reason="After the audit.", not_before=at
    )
    demo.approve(later, "priya", "sofia")
    add_exceptions(demo)
    add_reviewed_inputs(demo)
    add_churn_project(demo)
    add_unbound_model(demo)
    add_report_only_deployment(demo)
    add_ledger_project(demo)

    auditor = demo.caller("audrey")
    emergencies = {"project": "payments", "text": "emergency"}
    auditor.post("audit/views/", {"name": "Emergencies", "filter": emergencies, "share": True})
    scope = {"change_requests": [rollback, fix], "purpose": "What happened with the refunds."}
    pack = auditor.post("audit/packs/", scope)
    demo.wait_for(f"audit/packs/{pack['id']}/", "ready")


def add_exceptions(demo: Demo) -> None:
    """Add a waiver and a delegate, each with a pending approval, and a subscription with a secret."""
    admin = demo.caller("admin")
    next_week = (datetime.now(UTC) + timedelta(days=7)).isoformat()
    untested = demo.release("3.6.2", coverage=COVERAGE.replace(b"DA:1,1", b"DA:1,0"))
    blocked = demo.submit(untested["id"], "staging", reason="Partial refunds.")
    path = f"change-requests/{blocked}/"
    demo.wait_for(path, "blocked")
    for gate in {gate["name"] for gate in admin.get(path)["gates"] if gate["outcome"] != "pass"}:
        waiver = {"gate": gate, "reason": "Not reachable in production.", "expires_at": next_week}
        demo.caller("rashid").post(f"{path}waivers/", waiver)
    demo.approve(blocked, "priya")

    absence = {"starts_at": datetime.now(UTC).isoformat(), "ends_at": next_week}
    absence = demo.caller("sofia").post("absences/", absence)
    members = admin.get("projects/payments/members/")["results"]
    [membership] = [member["id"] for member in members if member["user"] == "sofia"]
    delegate = {"membership": membership, "person": "ines"}
    admin.post(f"absences/{absence['id']}/deputies/", delegate, status=202)
    [change] = admin.get("config-changes/", project="payments", state="pending")["results"]
    demo.caller("oskar").post(f"config-changes/{change['id']}/approve/", {}, status=200)
    demo.approve(
        demo.submit(demo.release("3.7.0")["id"], "staging", reason="Faster refunds."), "ines"
    )

    secrets = demo.checkout / ".gatehouse" / "secrets"
    (secrets / "release-hook").write_text("whsec_b25seS1mb3ItdGVzdHMtMDEyMzQ1Njc4OQ==")
    subscription = {
        "channel": "webhook", "events": ["waiver_ending"], "project": "payments",
        "address": "https://hooks.example.com/releases", "secret": "release-hook",
    }  # fmt: skip
    admin.post("subscriptions/", subscription)


def add_reviewed_inputs(demo: Demo) -> None:
    """Add CI credentials, a removed quarantine, a validation and a pending configuration change."""
    admin, priya = demo.caller("admin"), demo.caller("priya")
    next_year = datetime.now(UTC) + timedelta(days=300)
    scopes = ["read", "artifacts", "releases", "changes"]
    token = {"name": "After protection", "scopes": scopes, "expires_at": next_year.isoformat()}
    token = demo.caller("oskar").post("service-accounts/ci-payments/tokens/", token)
    demo.ci = ApiClient(demo.server, token["token"])

    release = demo.release("3.8.0")["id"]
    quarantine = demo.caller("sofia").post(f"releases/{release}/bar/", {"reason": "Under review."})
    priya.post(f"bars/{quarantine['id']}/lift/", {"reason": "A false alarm."}, status=200)
    request = {"release": release, "environment": "staging", "reason": "After the quarantine."}
    demo.approve(priya.post("projects/payments/change-requests/", request)["number"], "ines")

    models = admin.get("model-inventory/", project="credit-scoring")["results"]
    [model] = [model["id"] for model in models if model["name"] == "credit-model"]
    validation = {"outcome": "approved", "expires_on": f"{next_year:%F}", "summary": "Fit for use."}
    demo.caller("viktor").post(f"model-inventory/{model}/validations/", validation)

    production = "projects/payments/environments/production/"
    response = admin.http.patch(production, json={"protected": False})
    assert response.status_code == 202, response.text


def add_churn_project(demo: Demo) -> None:
    """Add a project with an invitation, and with three model versions imported from MLflow."""
    admin = demo.caller("admin")
    admin.post("projects/", {"slug": "churn", "name": "Churn", "risk_tier": "low"})
    for username, role in (
        ("priya", "release-manager"),
        ("sofia", "security"),
        ("tom", "developer"),
    ):
        admin.post(f"{CHURN}members/", {"user": username, "role": role})
    invitation = {"email": "noor@demo.example", "project": "churn", "role": "developer"}
    admin.post("invitations/", invitation | {"send_email": False})
    policy = {
        "schema": "gatehouse.policy/v1",
        "gates": [],
        "approvals": [
            {"name": role, "roles": [role], "required": 1}
            for role in ("release-manager", "security")
        ],
        "separation_of_duties": {"unknown_authors": "allow"},
    }
    admin.post("policies/", {"name": "churn"})
    admin.post("policies/churn/versions/", policy)
    admin.post("policies/churn/versions/1/publish/", status=200)
    for name in ("staging", "trial"):
        admin.post(f"{CHURN}environments/", {"name": name, "tier": "staging"})
        admin.put(f"{CHURN}environments/{name}/policy/", {"policy": "churn", "version": 1})

    with closing(MlflowWriter(FakeMlflow().url)) as mlflow:  # it serves until this script exits
        mlflow.model("churn")
        for accuracy in (0.75, 0.88, 0.9):
            run_id = mlflow.run()
            model_id = mlflow.logged_model(run_id)
            mlflow.measure(
                run_id, model_id, ("accuracy", accuracy, 0), dataset=("holdout", "1" * 8)
            )
            mlflow.file(f"0/models/{model_id}/artifacts/MLmodel", f"model_id: {model_id}".encode())
            mlflow.version("churn", source=f"models:/{model_id}", run_id=run_id)
        admin.post(f"{CHURN}model-registries/", {"name": "main", "tracking_url": mlflow.url})
    wait_for(lambda: len(admin.get(f"{CHURN}artifact-versions/")["results"]) == 3, 120, every=1)


def add_unbound_model(demo: Demo) -> None:
    """Deploy an image with model version 2, and request version 3. The workload loads version 1."""
    admin, tom = demo.caller("admin"), demo.caller("tom")
    kubeconfig = yaml.safe_load((demo.checkout / ".gatehouse/clusters/sandbox").read_text())
    cluster = kubeconfig["clusters"][0]["cluster"]["server"]
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "churn-staging"}}
    httpx.post(f"{cluster}/api/v1/namespaces", json=namespace).raise_for_status()
    target = f"{CHURN}environments/staging/target/"
    admin.put(
        target, {"executor": "kubernetes", "cluster": "sandbox", "namespace": "churn-staging"}
    )
    versions = f"{CHURN}artifact-versions/"
    models = {row["version"]: row["id"] for row in admin.get(versions, artifact="churn")["results"]}

    def create_release(number: str) -> None:
        image = {
            "artifact": "churn-server", "kind": "image", "version": f"1.{number}.0",
            "digest": f"sha256:{number * 64}", "uri": "registry.demo.example/churn/server",
        }  # fmt: skip
        items = [tom.post(versions, image)["id"], models[number]]
        tom.post(f"{CHURN}releases/", {"version": image["version"], "artifact_versions": items})

    def submit(release: str) -> int:
        request = {"release": release, "environment": "staging", "reason": "A better model."}
        return tom.post(f"{CHURN}change-requests/", request)["number"]

    create_release("2")
    admin.post(
        f"{target}bindings/", {"artifact": "churn-server", "workload": "churn", "container": "app"}
    )
    deployed = submit("1.2.0")
    demo.approve(deployed, "priya", "sofia")
    demo.wait_for(f"change-requests/{deployed}/", "deployed")
    container = {"name": "app", "env": [{"name": "MODEL_URI", "value": "models:/churn/1"}]}
    httpx.patch(
        f"{cluster}/apis/apps/v1/namespaces/churn-staging/deployments/churn?fieldManager=kubectl-set",
        json={"spec": {"template": {"spec": {"containers": [container]}}}},
        headers={"Content-Type": "application/strategic-merge-patch+json"},
    ).raise_for_status()
    create_release("3")
    demo.approve(submit("1.3.0"), "priya")


def add_report_only_deployment(demo: Demo) -> None:
    """Deploy from a pipeline without approval, using the released CLI."""
    admin, trial = demo.caller("admin"), f"{CHURN}environments/trial/"
    admin.put(f"{trial}target/", {"executor": "pipeline"})
    admin.http.patch(trial, json={"report_only": True}).raise_for_status()
    admin.post(f"{CHURN}service-accounts/", {"username": "ci-churn"})
    admin.post(f"{CHURN}members/", {"user": "ci-churn", "role": "ci"})
    ci = demo.caller("ci-churn")
    request = {"release": "1.2.0", "environment": "trial", "reason": "Try the policy."}
    number = ci.post(f"{CHURN}change-requests/", request)["number"]
    demo.run_cli("churn", "deploy", "trial", "--version", "1.2.0", "--", "true")
    demo.wait_for(f"change-requests/{number}/", "deployed")


def write_snapshot(home: Path, target: Path) -> None:
    """Write a consistent snapshot of the database and files, retrying if either changes."""
    env = dict(
        line.split("=", 1) for line in (home / "env").read_text().splitlines() if "=" in line
    )
    owner = env["DATABASE_OWNER_URL"]
    dump = [find_postgres_binary("pg_dump"), "--dbname", owner]
    for _ in range(TIMEOUT_SECONDS):
        before = _count_signed_events(owner)
        files = _archive_files(home)
        rows = subprocess.run(dump, check=True, capture_output=True).stdout
        if before and before == _count_signed_events(owner) and files == _archive_files(home):
            (target / FILES).write_bytes(gzip.compress(files, mtime=0))
            (target / DATABASE).write_bytes(gzip.compress(rows, mtime=0))
            return
        time.sleep(1)
    raise SystemExit("Cannot take a consistent snapshot because the audit log keeps changing.")


def _count_signed_events(url: str) -> int:
    """Return the number of events if all of them are signed, otherwise 0."""
    with psycopg.connect(url) as connection:
        row = connection.execute(
            "SELECT (SELECT count(*) FROM audit_event), (SELECT max(size) FROM audit_checkpoint)"
        ).fetchone()
    return row[0] if row and row[0] == row[1] else 0


def _archive_files(home: Path) -> bytes:
    def normalize(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        file = home / entry.name
        if file.parent.suffix == ".p" and any(
            int(e.name) > int(file.name) for e in file.parent.iterdir()
        ):
            return None  # an obsolete partial tile
        entry.uid = entry.gid = entry.mtime = 0
        entry.uname = entry.gname = ""
        return entry

    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name in SNAPSHOT_FILES:
            archive.add(home / name, name, filter=normalize)
    return buffer.getvalue()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "checkout", type=Path, help="checkout in which the released version is running"
    )
    parser.add_argument("name", help="name of the snapshot folder")
    parser.add_argument("--port", type=int, default=8123)
    args = parser.parse_args()
    target = HERE / args.name
    add_history(Demo(args.checkout, f"http://127.0.0.1:{args.port}"))
    target.mkdir()
    write_snapshot(args.checkout / ".gatehouse", target)
    schema = (args.checkout / "docs" / "openapi.json").read_bytes()
    (target / SCHEMA).write_bytes(gzip.compress(schema, mtime=0))
    shutil.copy(args.checkout / "docs" / "integrations" / "ci-pipelines.md", target / GUIDE)
    client = (args.checkout / "integrations" / "cli" / "gatehouse.py").read_bytes()
    (target / CLIENT).write_bytes(gzip.compress(client, mtime=0))
    verifier = (args.checkout / "audit" / "verify" / "gatehouse_verify.py").read_bytes()
    (target / VERIFIER).write_bytes(gzip.compress(verifier, mtime=0))


if __name__ == "__main__":
    main()
