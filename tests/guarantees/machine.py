"""The state machine: every rule, and the check that follows each of them."""

from datetime import timedelta
from itertools import cycle

from django.db import transaction
from hypothesis import strategies as st
from hypothesis.stateful import initialize, invariant, rule

from releases.models import ChangeRequest
from tests.guarantees import oracle
from tests.guarantees.company import POLICIES, ROLES
from tests.guarantees.rules.alerts import AlertRules
from tests.guarantees.rules.base import STEPS, step
from tests.guarantees.rules.delegation import DelegationRules
from tests.guarantees.rules.promotion import PromotionRules
from tests.guarantees.rules.protected_edits import ProtectedEditRules
from tests.guarantees.rules.trains import TrainRules


class GuaranteeMachine(TrainRules, AlertRules, PromotionRules, DelegationRules, ProtectedEditRules):
    @initialize(
        policy=st.sampled_from(["two-from-security", "patches"]),
        is_protected=st.booleans(),
        has_baseline=st.sampled_from([False, False, True]),
        was_rolled_back=st.booleans(),
        approval_order=st.permutations(sorted(ROLES)),
    )
    def start(self, policy, is_protected, has_baseline, was_rolled_back, approval_order):
        """Start in the middle of a project's life, so that short runs reach interesting states."""
        self.approval_order = approval_order
        self.remaining = []
        self.attempts = cycle([self.query_ci_gate, self.start_worker, self.query_ci_gate])
        for _ in range(3 if was_rolled_back else 2):
            self.ship(self.create_request(self.create_build()))
        if was_rolled_back:
            self.ship(self.create_request(self.releases[1], kind="rollback"))
            self.remove_pin()
        self.change_policy("oskar", POLICIES[policy].name)
        if has_baseline:
            self.change_baseline("rashid", is_active=True)
        if is_protected:
            self.change_protection("oskar", is_protected=True)

    @rule(data=st.data())
    def take_step(self, data):
        """Take every step once, in random order, before repeating any.

        With one rule per step, Hypothesis disables half of them in each run, and the few runs that fit
        into CI would never try some.
        """
        self.remaining = self.remaining or sorted(STEPS)
        name = data.draw(st.sampled_from(self.remaining))
        self.remaining.remove(name)
        self.ledger.now += timedelta(minutes=20)
        getattr(self, name)(**data.draw(STEPS[name]))

    @step(hours=st.sampled_from([80, 3, 30]))
    def pass_time(self, hours):
        """Advance the clock without running workers, so the next check must detect expiry itself."""
        self.ledger.now += timedelta(hours=hours)
        self.log(f"{hours} hours pass")

    @invariant()
    def check_guarantees(self):
        """Try to deploy before workers react to the last step, then run workers and approvers.

        There is always an open request afterward, so that the next step has something to affect.
        """
        if not self.has_changed:
            return
        self.try_to_deploy()
        if not self.get_open_requests():
            self.create_request(self.create_build())
        self.run_workers_and_approve()
        approved = ChangeRequest.objects.filter(state__in=["scheduled", "queued"])
        for number, state in approved.values_list("number", "state"):
            # Just evaluated: a queued request waits only for its turn, a scheduled one for the calendar.
            violations = oracle.find_approval_violations(self.ledger, number)
            if state == "queued":
                violations += oracle.find_calendar_violations(self.ledger, number)
            self.check(violations, f"CR-{number} is {state}")
            self.count_clearance(number)
        self.has_changed = False

    def try_to_deploy(self):
        """Try each queued request, alternating between a CI gate and a worker, then roll back."""
        attempt = next(self.attempts)
        queue = ChangeRequest.objects.filter(state__in=["queued", "deploying"]).order_by("number")
        cleared = []
        numbers = [
            number
            for number in queue.values_list("number", flat=True)
            if not self.ledger.requests[number].used_by_run
        ]
        # On a pipeline target any run may come first, and must then exclude the others.
        for rivals in [numbers] if self.has_pipeline_target else [[number] for number in numbers]:
            with self.savepoint():
                for number in rivals:
                    if attempt(number):
                        cleared.append(number)
                        self.clearances[attempt.__name__] += 1
                transaction.set_rollback(True)
        self.check(["G1: cleared at the same time"] * (len(cleared) > 1), str(cleared))

    def count_clearance(self, number):
        ledger, request = self.ledger, self.ledger.requests[number]
        features = {
            oracle.get_effective_kind(ledger, request): True,
            "standard": ledger.policy.allows_standard_patches and not request.approvals,
            "accepted risk": request.kind == "promotion" and request.build.deleted_resources,
            "waived": request.waivers,
            "overridden": request.overrides,
            "delegated": any(approval.delegated_roles for approval in request.approvals),
            "automatic": request.alert,
            "auto-promoted": request.is_auto_promoted,
            "train": request.train,
            "baseline": len(ledger.policies) > 1,
            "protected": ledger.is_protected,
        }
        self.clearances.update(name for name, is_present in features.items() if is_present)
