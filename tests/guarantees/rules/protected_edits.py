"""The remaining edits that could weaken a protected environment (G3). Each is tried and undone."""

from django.db import transaction
from hypothesis import strategies as st

from catalog.actions.add_identity import add_identity
from catalog.actions.add_team_member import add_team_member
from catalog.actions.reactivate_user import reactivate_user
from catalog.actions.remove_identity import remove_identity
from catalog.actions.update_project import update_project
from catalog.actions.update_role import update_role
from catalog.actions.update_user import update_user
from catalog.models import Role
from catalog.protection.errors import ApprovalRequired
from deployments.actions.archive_project import archive_project
from deployments.actions.rename_environment import rename_environment
from deployments.actions.retire_environment import retire_environment
from models_registry.actions.set_environment_alias import set_environment_alias
from releases.actions.add_trusted_signer import add_trusted_signer
from tests.guarantees.rules.base import BaseRules, step

SIGNER = {
    "name": "builder",
    "issuer": "https://token.actions.githubusercontent.com",
    "identity": "https://github.com/acme/api/.github/workflows/build.yml@refs/heads/main",
}

EDITS = {
    "rename": lambda c: (rename_environment, [c.environment], {"name": "live"}),
    "retire": lambda c: (retire_environment, [c.environment], {"reason": "Moved."}),
    "archive": lambda c: (archive_project, [c.project], {"reason": "Moved."}),
    "risk tier": lambda c: (update_project, [c.project], {"risk_tier": "low"}),
    "alias": lambda c: (set_environment_alias, [c.environment, "other"], {}),
    "signer": lambda c: (add_trusted_signer, [c.project], SIGNER),
    "team": lambda c: (add_team_member, [c.security_team, c.users["ines"]], {}),
    "reactivate": lambda c: (reactivate_user, [c.former_approver], {}),
    "hide author": lambda c: (remove_identity, [c.second_identity], {}),
    "role": lambda c: (
        update_role,
        [Role.objects.get(slug="observer")],
        {"permissions": ["view_project", "approve_change"]},
    ),
    "disown identity": lambda c: (
        add_identity,
        [c.users["ines"]],
        {"kind": "email", "value": "selin@example.org"},
    ),
    "disown email": lambda c: (update_user, [c.users["ines"]], {"email": "selin@example.org"}),
}


class ProtectedEditRules(BaseRules):
    @step(names=st.sets(st.sampled_from(sorted(EDITS)), min_size=4))
    def try_weakening_edits(self, names):
        """Attempt edits as a superuser, who is not exempt, and as an approver disowning commits."""
        for name in sorted(names) if self.ledger.is_protected else ():
            action, args, kwargs = EDITS[name](self.company)
            user = "selin" if name.startswith("disown") else "admin"
            with self.savepoint():
                try:
                    is_applied = self.act(user, action, *args, **kwargs)
                except ApprovalRequired:
                    is_applied = False
                    self.clearances["second approver"] += 1
                transaction.set_rollback(True)
            self.check(["G3: applied without review"] * bool(is_applied), name)
