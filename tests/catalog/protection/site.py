"""The project that the protection tests start from."""

from datetime import timedelta

from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.update_environment import update_environment
from catalog.models import Membership
from deployments.actions.add_binding import BindingSpec, add_binding
from deployments.actions.create_cluster import create_cluster
from deployments.actions.set_target import TargetSpec, set_target
from releases.actions.activate_policy import activate_policy
from releases.models import Policy
from tests import factories
from tests.support.api_clients import create_api_client
from tests.support.api_scenario import POLICY

PRODUCTION = "/api/v1/projects/payments/environments/production/"


class ProtectionScenario:
    """Oskar and Ada administer the project. Production has a policy, a target and a binding."""

    def __init__(self):
        self.admin = factories.admin()
        self.project = factories.project()
        self.oskar = factories.member("oskar", self.project)
        self.ada = factories.member("ada", self.project, "project-admin")
        self.priya = factories.member("priya", self.project)
        self.sofia = factories.member("sofia", self.project)
        self.otto = factories.member("otto", self.project, "operator")
        self.cluster = create_cluster("east", by=self.admin)
        self.image = factories.version(self.project).artifact
        activate_policy(self.production, self.policy(), by=self.admin)
        set_target(self.production, self.target("payments"), by=self.admin)
        self.binding = self.bind(self.production, by=self.admin)

    @property
    def production(self):
        return self.project.environments.get(name__now_or_formerly="production")

    @property
    def staging(self):
        return self.project.environments.get(name="staging")

    def protect(self):
        update_environment(self.production, protected=True, by=self.admin)

    def policy(self, **changes):
        return factories.policy(f"policy-{Policy.objects.count()}", POLICY | changes)

    def target(self, namespace):
        return TargetSpec(executor="kubernetes", cluster=self.cluster, namespace=namespace)

    def bind(self, environment, workload="api", *, by):
        spec = BindingSpec(workload=workload, container="app")
        return add_binding(environment, self.image, spec, by=by)

    def delegation(self, absent, delegate, *, by):
        """Create an absence and return a function that assigns the delegate."""
        now = timezone.now()
        absence = create_absence(absent, starts_at=now, ends_at=now + timedelta(days=1), by=absent)
        membership = Membership.objects.get(project=self.project, user=absent)
        return lambda: assign_delegate(absence, membership, person=delegate, by=by)

    def propose_unprotect(self, client=None):
        """Protect production, propose to undo that, and return the proposal's API URL."""
        self.protect()
        response = (client or create_api_client(self.oskar)).patch(PRODUCTION, {"protected": False})
        assert response.status_code == 202, response.content
        return f"/api/v1/config-changes/{response.json()['config_change']}/"
