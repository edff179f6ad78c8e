"""Add the project `ledger` to a snapshot. Each environment has a different deployment history."""

import hashlib
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from tests.e2e.api_client import ApiClient
from tests.support.wait import wait_for

if TYPE_CHECKING:
    from tests.upgrades.take import Demo

SLUG = "ledger"
PROJECT = f"projects/{SLUG}/"
CI_ACCOUNT = f"ci-{SLUG}"
MEMBERS = {"priya": "release-manager", "sofia": "security", "tom": "developer", CI_ACCOUNT: "ci"}
RELEASES = {
    "1.0": ["api"], "1.1": ["api"], "1.2": ["api"], "1.3": ["api"],
    "1.4": ["worker"], "2.0": ["api", "worker"],
}  # fmt: skip
"""The artifacts of each release. Their versions have the release's label."""
MANAGER = {"name": "release-manager", "roles": ["release-manager"], "required": 1}
SECURITY = {"name": "security", "roles": ["security"], "required": 1}
POLICY = {
    "schema": "gatehouse.policy/v1",
    "gates": [],
    "approvals": [MANAGER, SECURITY | {"when": {"kinds": ["image"]}}],
    "rollback": {"approvals": [MANAGER, SECURITY]},
}


class LedgerEnvironment:
    """A new environment in which every change needs two approvals."""

    def __init__(self, demo: "Demo", name: str, executor: str = "manual") -> None:
        self.demo, self.name, self.executor = demo, name, executor
        self.admin, self.ci = demo.caller("admin"), demo.caller(CI_ACCOUNT)
        self.path = f"{PROJECT}environments/{name}/"
        self.admin.post(f"{PROJECT}environments/", {"name": name, "tier": "staging"})
        self.admin.put(f"{self.path}policy/", {"policy": SLUG, "version": 1})
        self.admin.put(f"{self.path}target/", {"executor": executor})

    def submit(self, release: str) -> int:
        request = {"release": release, "environment": self.name, "reason": f"Ship {release}."}
        return self.ci.post(f"{PROJECT}change-requests/", request)["number"]

    def submit_rollback(self) -> int:
        reason = {"reason": "Balances are wrong."}
        return self.demo.caller("tom").post(f"{self.path}rollback/", reason)["number"]

    def start(self, number: int) -> int:
        """Approve a request, and return the ID of the deployment that waits for its result."""
        self.demo.approve(number, "priya", "sofia")

        def find_waiting() -> list[int]:
            rows = self.admin.get("deployments/", project=SLUG, change_request=number)["results"]
            return [row["id"] for row in rows if row["state"] == "waiting"]

        [deployment] = wait_for(find_waiting, 60, every=0.5)
        return deployment

    def finish(self, number: int, *, succeeds: bool = True) -> None:
        """Approve a request, and report its result as a user or a deployment job."""
        path = f"change-requests/{number}/"
        if self.executor == "manual":
            result = {"result": "succeeded" if succeeds else "failed", "comment": "See the log."}
            self.admin.post(f"deployments/{self.start(number)}/attest/", result, status=200)
        else:
            self.demo.approve(number, "priya", "sofia")
            self.run_job(self.admin.get(path)["release"]["version"], succeeds=succeeds)
        self.demo.wait_for(path, "deployed" if succeeds else "failed")

    def run_job(self, release: str, *, succeeds: bool = True) -> None:
        deploy = ["deploy", self.name, "--version", release, "--run", f"{self.name}-{release}"]
        self.demo.run_cli(SLUG, *deploy, "--", "true" if succeeds else "false", check=succeeds)

    def send_snapshot(self, artifact: str, label: str) -> None:
        expires_at = (datetime.now(UTC) + timedelta(days=300)).isoformat()
        token = {"name": "Snapshots", "scopes": ["snapshots"], "expires_at": expires_at}
        token = self.admin.post(f"service-accounts/{CI_ACCOUNT}/tokens/", token)
        items = [{"digest": _compute_digest(artifact, label)}]
        snapshot = {"source": "web-1", "interval_seconds": 86400, "artifacts": items}
        ApiClient(self.demo.server, token["token"]).post(f"{self.path}snapshots/", snapshot)

    def deploy(self, *releases: str) -> None:
        for release in releases:
            self.finish(self.submit(release))


def add_ledger_project(demo: "Demo") -> None:
    """Add the histories that README.md lists."""
    _create_project(demo)
    _create_releases(demo)
    for name, executor in (("failed", "manual"), ("failed-job", "pipeline")):
        failed = LedgerEnvironment(demo, name, executor)
        failed.deploy("1.0", "1.1")
        failed.finish(failed.submit("1.2"), succeeds=False)
        demo.approve(failed.submit("1.3"), "priya")

    retired = LedgerEnvironment(demo, "retired")
    retired.deploy("1.0", "2.0")
    retirement = {"artifact": "worker", "reason": "Merged into the API."}
    retired.admin.post(f"{retired.path}retire-artifact/", retirement, status=200)
    retired.send_snapshot("api", "2.0")

    composed = LedgerEnvironment(demo, "composed")
    composed.deploy("1.0", "1.4", "2.0")
    composed.finish(composed.submit_rollback())

    pending = LedgerEnvironment(demo, "pending-rollback")
    pending.deploy("1.0", "1.1")
    demo.approve(pending.submit_rollback(), "priya")

    waiting = LedgerEnvironment(demo, "waiting")
    waiting.deploy("1.0")
    waiting.start(waiting.submit("1.1"))

    trial = LedgerEnvironment(demo, "report-only", "pipeline")
    trial.deploy("1.0")
    trial.admin.http.patch(trial.path, json={"report_only": True}).raise_for_status()
    unapproved = trial.submit("1.1")
    trial.run_job("1.1")
    demo.wait_for(f"change-requests/{unapproved}/", "deployed")


def _create_project(demo: "Demo") -> None:
    admin = demo.caller("admin")
    admin.post("projects/", {"slug": SLUG, "name": SLUG.title(), "risk_tier": "low"})
    admin.post(f"{PROJECT}service-accounts/", {"username": CI_ACCOUNT})
    for username, role in MEMBERS.items():
        admin.post(f"{PROJECT}members/", {"user": username, "role": role})
    admin.post("policies/", {"name": SLUG})
    admin.post(f"policies/{SLUG}/versions/", POLICY)
    admin.post(f"policies/{SLUG}/versions/1/publish/", status=200)


def _create_releases(demo: "Demo") -> None:
    ci = demo.caller(CI_ACCOUNT)
    for label, artifacts in RELEASES.items():
        versions = []
        for artifact in artifacts:
            image = {
                "artifact": artifact, "kind": "image", "version": label,
                "digest": _compute_digest(artifact, label),
                "uri": f"registry.demo.example/{SLUG}/{artifact}",
                "source": {"authors": [{"email": "tom@demo.example"}]},
            }  # fmt: skip
            versions.append(ci.post(f"{PROJECT}artifact-versions/", image)["id"])
        ci.post(f"{PROJECT}releases/", {"version": label, "artifact_versions": versions})


def _compute_digest(artifact: str, label: str) -> str:
    return f"sha256:{hashlib.sha256(f'{SLUG}/{artifact}:{label}'.encode()).hexdigest()}"
