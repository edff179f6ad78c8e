"""Absences and delegates."""

from datetime import timedelta

from hypothesis import strategies as st

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.actions.decide_config_change import approve_config_change
from catalog.actions.end_absence import end_absence
from catalog.models import Absence, Membership
from catalog.protection.errors import ApprovalRequired
from tests.guarantees.ledger import Delegation
from tests.guarantees.rules.base import INDEXES, pick, step
from tests.guarantees.rules.changes import ChangeRules

DELEGATED_ROLES = [
    ("sofia", "security"),
    ("sofia", "security"),
    ("sam", "security"),
    ("priya", "release-manager"),
]


class DelegationRules(ChangeRules):
    @step(
        absent_role=st.sampled_from(DELEGATED_ROLES),
        delegate=st.sampled_from(["ines", "rashid"]),
        hours=st.sampled_from([2, 200]),
    )
    def delegate_role(self, absent_role, delegate, hours):
        """Assign a delegate, then submit a request as CI, or as the absent user with a waiver."""
        absent, role = absent_role
        users, now = self.company.users, self.ledger.now
        if role not in self.ledger.roles[absent]:
            return
        ends_at = now + timedelta(hours=hours)
        absence = self.act(absent, create_absence, users[absent], starts_at=now, ends_at=ends_at)
        if absence is None:
            return
        membership = Membership.objects.active().get(user=users[absent], role__slug=role)
        try:
            is_assigned = self.act(
                "oskar", assign_delegate, absence, membership, person=users[delegate]
            )
        except ApprovalRequired as required:
            is_assigned = self.act("paula", approve_config_change, required.config_change)
        if is_assigned:
            self.ledger.delegations.append(Delegation(absent, delegate, role, ends_at))
            if absent == "sofia":
                self.create_request(self.create_build("1.{}.0"))
            else:
                self.request_vulnerable_build(absent, ["selin"], hours)

    @step(index=INDEXES)
    def end_delegation(self, index):
        if delegation := pick(self.ledger.delegations, index):
            absent = delegation.absent
            for absence in Absence.objects.current_or_upcoming().filter(
                person=self.company.users[absent]
            ):
                self.act(absent, end_absence, absence)
            self.ledger.delegations = [
                other for other in self.ledger.delegations if other.absent != absent
            ]
