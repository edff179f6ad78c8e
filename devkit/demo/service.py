"""A demo service with one image, a staging environment and one or more production regions."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from catalog.actions.create_environment import create_environment
from catalog.actions.create_project import create_project
from catalog.actions.grant_membership import grant_membership
from catalog.models import Artifact, Environment, Role, Team, Tier, User
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.models import Cluster
from devkit.demo import packages, reports
from devkit.demo.clock import RealClock
from devkit.demo.pipeline import DemoCiPipeline, approve_as, deploy_all
from devkit.demo.projects import set_cluster_target
from devkit.demo.users import create_ci_account
from releases.actions.activate_policy import activate_policy
from releases.models import ChangeRequest, PolicyVersion, Release

_ROLES: Final = {
    "priya": "release-manager",
    "marco": "release-manager",
    "sofia": "security",
    "rashid": "risk",
    "oskar": "operator",
    "audrey": "auditor",
}


@dataclass(frozen=True)
class SharedSetup:
    """The objects that all demo services use."""

    clock: RealClock
    cluster: Cluster
    server: str
    """The sandbox cluster URL."""
    users: dict[str, User]
    policies: Mapping[str, PolicyVersion]


class DemoService:
    """Staging needs no approval, and production needs the release manager's."""

    def __init__(
        self,
        shared: SharedSetup,
        slug: str,
        team: Team,
        *,
        regions: Sequence[str] = ("production",),
        description: str = "",
    ) -> None:
        """Create the project with its members, environments, targets and policies."""
        self.shared = shared
        admin = shared.users["admin"]
        name = slug.replace("-", " ").capitalize()
        project = create_project(
            slug=slug, name=name, description=description, risk_tier="medium", by=admin
        )
        roles = {role.slug: role for role in Role.objects.all()}
        grant_membership(project, role=roles["developer"], team=team, by=admin)
        for username, role in _ROLES.items():
            grant_membership(project, role=roles[role], user=shared.users[username], by=admin)
        self.ci = DemoCiPipeline(project, create_ci_account(project, f"ci-{slug}", shared.users))
        self.staging = self._add_environment("staging", Tier.STAGING)
        self.regions = [self._add_environment(region, Tier.PRODUCTION) for region in regions]

    def _add_environment(self, name: str, tier: Tier) -> Environment:
        shared, admin = self.shared, self.shared.users["admin"]
        environment = create_environment(self.ci.project, name=name, tier=tier, by=admin)
        self.set_target(environment)
        activate_policy(environment, shared.policies[f"continuous-{tier}"], by=admin)
        return environment

    def set_target(self, environment: Environment) -> None:
        """Deploy the environment to a namespace of the sandbox cluster."""
        shared = self.shared
        set_cluster_target(environment, shared.cluster, shared.server, by=shared.users["admin"])

    def create_release(
        self, version: str, contents: Sequence[packages.Package], *, failing_test: str = ""
    ) -> Release:
        """Build the image and upload its reports. Without ``contents``, it has no SBOM or scan."""
        slug = self.ci.project.slug
        is_first = not Artifact.objects.filter(project=self.ci.project).exists()
        image = self.ci.build(slug, version, self.shared.users["tom"])
        uploads = {"junit": reports.build_junit(f"{slug}.unit", failing=failing_test)}
        if contents:
            uploads["sbom"] = packages.build_sbom(contents)
            uploads["vulnerabilities"] = packages.build_scan(
                f"{image.uri}@{image.digest}", contents
            )
        self.ci.upload_reports(image, uploads)
        if is_first:
            binding = BindingSpec(workload=slug, container="app", replicas=1)
            for environment in (self.staging, *self.regions):
                add_binding(environment, image.artifact, binding, by=self.shared.users["admin"])
        return self.ci.create_release(version, image)

    def promote(self, release: Release, regions: Sequence[Environment], **options: Any) -> None:
        """Deploy the release to staging, and then to the regions."""
        self.deploy(release, [self.staging], wait_minutes=1)
        self.deploy(release, regions, **options)

    def deploy(
        self,
        release: Release,
        environments: Sequence[Environment],
        *,
        approver: str = "priya",
        wait_minutes: int = 25,
        **options: Any,
    ) -> list[ChangeRequest]:
        """Request, approve and deploy the release in all the environments at once."""
        requests = [
            self.ci.submit_request(release, environment, **options) for environment in environments
        ]
        self.shared.clock.advance(minutes=wait_minutes)
        for request in requests:
            if request.environment.tier == Tier.PRODUCTION:
                approve_as(request, self.shared.users[approver])
        deploy_all(requests)
        return requests
