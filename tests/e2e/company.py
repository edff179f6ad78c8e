"""A sample company that is configured through the API, starting from an administrator's token."""

import hashlib
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any

from tests import factories
from tests.e2e.api_client import ApiClient
from tests.releases.scenario import junit
from tests.support import plain_http
from tests.support.wait import wait_for

STAGING = {
    "schema": "gatehouse.policy/v1",
    "gates": [
        {
            "name": "tests",
            "title": "All tests passed",
            "evidence": "junit",
            "expression": "evidence.tests > 0 && evidence.failed == 0",
        },
        {"name": "coverage", "evidence": "metrics", "expression": "evidence.coverage >= 80"},
        {"name": "findings", "evidence": "metrics", "expression": "evidence.critical == 0"},
    ],
    "approvals": [
        {"name": "engineering", "roles": ["developer"], "required": 1},
        {"name": "security", "roles": ["security"], "required": 1},
    ],
}
PRODUCTION = {
    **STAGING,
    "requires": {"verified_in": ["staging"]},
    "approvals": [
        *STAGING["approvals"],
        {"name": "risk", "roles": ["risk"], "required": 1},
    ],
}
ROLES_BY_USERNAME = {
    "dana": "developer",
    "tom": "developer",
    "sofia": "security",
    "rashid": "risk",
    "priya": "release-manager",
    "olga": "",
}


@dataclass
class Company:
    """API clients by username, and helpers for the steps of a CI pipeline."""

    server: str
    cluster: str
    callers: dict[str, ApiClient] = field(default_factory=dict)

    def __getattr__(self, name: str) -> ApiClient:
        try:
            return self.__dict__["callers"][name]
        except KeyError:
            raise AttributeError(name) from None

    def set_up(self) -> Company:
        """Create the users, project, environments, targets and policies over HTTP."""
        self.callers["admin"] = ApiClient(self.server, factories.token(factories.admin()))
        admin = self.admin
        admin.post("projects/", {"slug": "payments", "name": "Payments", "risk_tier": "high"})
        for position, name in enumerate(("staging", "production"), start=1):
            environment = {"name": name, "tier": name, "position": position}
            admin.post("projects/payments/environments/", environment)
        for username, role in ROLES_BY_USERNAME.items():
            person = {
                "username": username,
                "full_name": username.title(),
                "email": f"{username}@example.com",
            }
            admin.post("people/", person)
            if role:
                admin.post("projects/payments/members/", {"user": username, "role": role})
            user = factories.person(username)
            self.callers[username] = ApiClient(self.server, factories.token(user))
        admin.post("projects/payments/service-accounts/", {"username": "ci-payments"})
        admin.post("projects/payments/members/", {"user": "ci-payments", "role": "ci"})
        issued = admin.post(
            "service-accounts/ci-payments/tokens/",
            {
                "name": "pipeline",
                "scopes": ["read", "artifacts", "releases", "changes"],
                "expires_at": (datetime.now(UTC) + timedelta(days=180)).isoformat(),
            },
        )
        self.callers["ci"] = ApiClient(self.server, issued["token"])
        self._policies()
        self._targets()
        return self

    def close(self) -> None:
        for caller in self.callers.values():
            caller.http.close()

    def _policies(self) -> None:
        for name, document in (("staging", STAGING), ("production", PRODUCTION)):
            self.admin.post("policies/", {"name": name, "title": name.title()})
            saved = self.admin.post(f"policies/{name}/versions/", {"document": document})
            self.admin.post(f"policies/{name}/versions/{saved['version']}/publish/", status=200)
            self.admin.put(
                f"projects/payments/environments/{name}/policy/",
                {"policy": name, "version": saved["version"]},
            )

    def _targets(self) -> None:
        self.admin.post("clusters/", {"name": "sandbox", "server": self.cluster})
        for name in ("staging", "production"):
            self.namespace(f"payments-{name}")
            environment = f"projects/payments/environments/{name}/"
            target = {
                "executor": "kubernetes",
                "cluster": "sandbox",
                "namespace": f"payments-{name}",
                "timeout_seconds": 60,
            }
            self.admin.put(f"{environment}target/", target)

    def bind(self) -> None:
        """Bind both images in both environments. CI must have registered the artifacts first."""
        for name in ("staging", "production"):
            for artifact in ("payments-api", "payments-worker"):
                binding = {
                    "artifact": artifact,
                    "workload": artifact,
                    "container": "app",
                    "replicas": 2,
                }
                self.admin.post(f"projects/payments/environments/{name}/target/bindings/", binding)

    def namespace(self, name: str) -> None:
        body = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}
        url = f"{self.cluster}/api/v1/namespaces"
        plain_http.request("POST", url, json=body, timeout=40).raise_for_status()

    def pods(self, namespace: str) -> list[dict[str, Any]]:
        return plain_http.get(f"{self.cluster}/api/v1/namespaces/{namespace}/pods").json()["items"]

    def running(self, namespace: str) -> set[str]:
        """Return the image digests of the running, ready containers."""
        return {
            status["imageID"].rpartition("@")[2]
            for pod in self.pods(namespace)
            if not pod["metadata"].get("deletionTimestamp")
            for status in pod["status"].get("containerStatuses", [])
            if status["ready"]
        }

    def build(self, artifact: str, version: str, fault: str = "") -> dict[str, Any]:
        """Register an image authored by Dana."""
        seed = hashlib.sha256(f"{artifact}:{version}".encode()).hexdigest()
        return self.ci.post(
            "projects/payments/artifact-versions/",
            {
                "artifact": artifact,
                "kind": "image",
                "version": version,
                "digest": f"sha256:{seed}",
                "uri": f"registry.example.com/payments/{fault}{artifact}",
                "source": {
                    "repository": "https://git.example.com/payments",
                    "commit": seed[:40],
                    "authors": [{"name": "Dana", "email": "dana@example.com"}],
                    "build_url": "https://ci.example.com/builds/7",
                },
            },
        )

    def release(self, version: str, fault: str = "", *, metrics: bool = True) -> dict[str, Any]:
        """Build both images, upload their reports and create a release."""
        images = [
            self.build("payments-api", version, fault),
            self.build("payments-worker", version),
        ]
        for image in images:
            path = f"artifact-versions/{image['id']}/evidence/"
            self.ci.upload(path, "junit", junit())
            if metrics:
                self.measure(image)
        body = {"version": version, "artifact_versions": [i["id"] for i in images], "notes": ""}
        return {**self.ci.post("projects/payments/releases/", body), "images": images}

    def measure(self, image: dict[str, Any]) -> dict[str, Any]:
        document = {"coverage": 87.5, "critical": 0}
        return self.ci.post(
            f"artifact-versions/{image['id']}/evidence/", {"kind": "metrics", "document": document}
        )

    def submit(self, release: dict[str, Any], environment: str) -> dict[str, Any]:
        body = {
            "release": release["version"],
            "environment": environment,
            "kind": "promotion",
            "reason": f"{release['version']} for {environment}",
        }
        return self.ci.post("projects/payments/change-requests/", body)

    def approve(self, number: int, *names: str, status: int = 200) -> Any:
        self.wait_for_checks(number)
        for name in names:
            digest = self.callers[name].get(f"change-requests/{number}/")["statement_digest"]
            body = {"statement_digest": digest, "comment": f"{name} has read it"}
            response = self.callers[name].post(
                f"change-requests/{number}/approve/", body, status=status
            )
        return response

    def wait_for_checks(self, number: int) -> None:
        """Wait until the dry run has finished and the request leaves the checking state."""
        wait_for(lambda: self.ci.get(f"change-requests/{number}/")["state"] != "checking", 60)

    def verdict(self, number: int, wait: float = 25) -> dict[str, Any]:
        """Poll the verdict like a CI job until it is final."""
        for _ in range(4):
            verdict = self.ci.get(f"change-requests/{number}/verdict/", wait=wait)
            if verdict["done"]:
                break
        return verdict
