"""The project, users and policies that every run of the state machine starts with."""

from catalog.actions.add_identity import add_identity
from catalog.actions.create_environment import create_environment
from catalog.actions.create_role import create_role
from catalog.actions.create_team import create_team
from catalog.actions.deactivate_user import deactivate_user
from catalog.actions.grant_membership import grant_membership
from catalog.actions.set_global_permissions import set_global_permissions
from catalog.actions.update_environment import update_environment
from catalog.models import Role
from catalog.permissions import GlobalPermission
from deployments.actions.set_target import TargetSpec, set_target
from integrations.alerts.actions.create_source import create_alert_source
from releases.actions.activate_policy import activate_policy
from tests import factories
from tests.guarantees.ledger import Policy, Rules
from tests.guarantees.oracle import COMPANY_CALENDAR_MANAGER, POLICY_EDITORS

ROLES = {
    "tom": {"developer"},
    "sam": {"developer", "security", "on-call"},
    "sofia": {"security"},
    "selin": {"security"},
    "rashid": {"risk"},
    "rita": {"risk"},
    "priya": {"release-manager"},
    "otto": {"operator"},
    "olivia": {"operator"},
    "oskar": {"project-admin"},
    "paula": {"project-admin"},
    "ines": {"product-owner"},
    COMPANY_CALENDAR_MANAGER: {"release-manager"},
}
CI = "payments-ci"

ON_CALL = (("operator", 1),)
BOTH_GATES = frozenset({"tests", "scan"})
POLICIES = {
    policy.name: policy
    for policy in [
        Policy(
            "two-from-security",
            BOTH_GATES,
            (("security", 2),),
            ON_CALL,
            ON_CALL,
            has_immediate_rollback=True,
        ),
        Policy(
            "patches",
            BOTH_GATES,
            (("security", 1),),
            None,
            (),
            allows_standard_patches=True,
            requires_passkey=True,
        ),
        Policy(
            "conditions",
            BOTH_GATES,
            (("security", 1),),
            ON_CALL,
            ON_CALL,
            allows_standard_patches=True,
            rules_for_new_builds=(("risk", 1),),
            rules_for_waived_scans=ON_CALL,
        ),
        Policy("no-approvers", frozenset(), ()),
    ]
}
BASELINE = Policy("company", frozenset({"scan"}), (("risk", 1),), rollback_rules=ON_CALL)

ARTIFACT_KINDS = ["image", "model", "package"]
"""The kind of the artifact depends on the state machine's target."""

GATES = {
    "tests": {"evidence": "junit", "expression": "evidence.failed == 0 && evidence.errors == 0"},
    "scan": {
        "evidence": "vulnerabilities",
        "expression": "evidence.critical == 0",
        "max_age_hours": 72,
    },
}


class Company:
    """Created once. Each run changes it inside a savepoint."""

    def __init__(self) -> None:
        admin = factories.admin()
        self.project = factories.project(environments=[("production", "production")])
        self.environment = self.project.environments.get()
        self.users = {name: factories.person(name) for name in ROLES}
        self.users[CI] = factories.service_account(self.project, CI).user
        for name, roles in ROLES.items():
            for role in Role.objects.filter(slug__in=roles):
                grant_membership(self.project, role=role, user=self.users[name], by=admin)
        global_permissions = {
            COMPANY_CALENDAR_MANAGER: GlobalPermission.MANAGE_GLOBAL_CALENDAR,
            "selin": GlobalPermission.MANAGE_USERS,
            **dict.fromkeys(POLICY_EDITORS, GlobalPermission.EDIT_POLICIES),
        }
        for name, permission in global_permissions.items():
            set_global_permissions(self.users[name], permissions=[permission.value], by=admin)
        self._add_indirect_approvers()
        self.versions = {policy: _publish(policy) for policy in [*POLICIES.values(), BASELINE]}
        activate_policy(self.environment, self.versions[POLICIES["no-approvers"]], by=admin)
        set_target(self.environment, TargetSpec(executor="manual"), by=admin)
        self._add_staging()
        self.alert_source, _ = create_alert_source(
            name="monitor", kind="alertmanager", project=self.project, reaction="rollback", by=admin
        )

    def _add_staging(self) -> None:
        """Add the source of automatic promotions. The ledger does not follow it."""
        admin = factories.admin()
        self.staging = create_environment(self.project, name="staging", tier="staging", by=admin)
        update_environment(self.staging, position=self.environment.position, by=admin)
        activate_policy(self.staging, self.versions[POLICIES["no-approvers"]], by=admin)
        set_target(self.staging, TargetSpec(executor="manual"), by=admin)
        self.environment = update_environment(self.environment, auto_promote=True, by=admin)

    def _add_indirect_approvers(self) -> None:
        """Add what an edit could turn into an approver: a team, a role, a deactivated account."""
        admin, security = factories.admin(), Role.objects.get(slug="security")
        self.security_team = create_team(slug="security", name="Security", by=admin)
        grant_membership(self.project, role=security, team=self.security_team, by=admin)
        create_role(slug="observer", title="Observer", permissions=["view_project"], by=admin)
        factories.member("vera", self.project, "observer")
        self.former_approver = factories.member("felix", self.project, "security")
        deactivate_user(self.former_approver, by=admin)
        fields = {"kind": "email", "value": "sam@example.org"}
        self.second_identity = add_identity(self.users["sam"], **fields, by=admin)


def _publish(policy: Policy):
    document = {
        "schema": "gatehouse.policy/v1",
        "gates": [{"name": name, **GATES[name]} for name in sorted(policy.gates)],
        "approvals": [
            *_build_rules(policy.rules),
            *_build_rules(policy.rules_for_new_builds, when={"kinds": ARTIFACT_KINDS}),
            *_build_rules(policy.rules_for_waived_scans, when={"gates": ["scan"]}),
        ],
        "separation_of_duties": {"unknown_authors": "allow"},
    }
    for kind, rules in [("emergency", policy.emergency_rules), ("rollback", policy.rollback_rules)]:
        if rules is not None:
            document[kind] = {"approvals": _build_rules(rules)}
    if policy.has_immediate_rollback:
        document["rollback"]["immediate"] = {"roles": ["on-call"]}
        document["emergency"]["skip_prerequisites"] = True
    if policy.requires_passkey:
        document["reauthentication"] = "passkey"
    if policy.allows_standard_patches:
        document["standard"] = {"largest_jump": "patch"}
    return factories.policy(policy.name, document)


def _build_rules(rules: Rules, **fields) -> list[dict]:
    return [{"name": role, "roles": [role], "required": count, **fields} for role, count in rules]
