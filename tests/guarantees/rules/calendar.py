"""Freezes, change windows, locks, pins and overrides."""

from datetime import timedelta

from hypothesis import strategies as st

from releases.actions.create_period import create_calendar_period
from releases.actions.lock_environment import lock_environment
from releases.actions.override import override_restrictions
from releases.actions.remove_period import remove_calendar_period
from releases.actions.unlock_environment import unlock_environment
from releases.actions.unpin import unpin_environment
from releases.actions.update_period import update_calendar_period
from tests.guarantees import oracle
from tests.guarantees.ledger import Override, Period
from tests.guarantees.rules.base import INDEXES, pick, step
from tests.guarantees.rules.changes import ChangeRules

MANAGERS = st.sampled_from(["priya", oracle.COMPANY_CALENDAR_MANAGER, "oskar", "otto"])


class CalendarRules(ChangeRules):
    def __init__(self, *args) -> None:
        super().__init__(*args)
        self.period_rows = {}

    def add_period(self, kind, is_company_wide, starts_in, tiers=(), exempts=()):
        starts_at = self.ledger.now + timedelta(hours=starts_in)
        name = f"{kind} {next(self.sequence)}"
        ends_at = starts_at + timedelta(hours=200 if kind == "window" else 1.5)
        period = Period(name, kind, starts_at, ends_at, is_company_wide, tiers, exempts)
        fields = {
            "name": name,
            "reason": "Year-end closing.",
            "starts_at": period.starts_at,
            "ends_at": period.ends_at,
            "projects": [] if is_company_wide else [self.company.project],
            "tiers": list(tiers),
            **({"allows": list(exempts)} if kind == "freeze" else {}),
        }
        user = oracle.COMPANY_CALENDAR_MANAGER if is_company_wide else "priya"
        if row := self.act(user, create_calendar_period, kind, **fields):
            self.period_rows[name] = row
            self.ledger.periods.append(period)

    @step(
        is_company_wide=st.booleans(),
        starts_in=st.sampled_from([0, 0, 0.5]),
        tiers=st.sampled_from([("production",), ()]),
        exempts=st.sampled_from([(), ("rollback",), ("rollback", "emergency")]),
    )
    def add_freeze(self, is_company_wide, starts_in, tiers, exempts):
        self.add_period("freeze", is_company_wide, starts_in, tiers, exempts)

    @step(opening_hours=st.sampled_from([(1, 0), (0, 1), (0, 0), (0, None), (None, 0)]))
    def add_change_windows(self, opening_hours):
        company, project = opening_hours
        for is_company_wide, starts_in in [(True, company), (False, project)]:
            if starts_in is not None:
                self.add_period("window", is_company_wide, starts_in, ("production",))

    @step()
    def add_lock(self):
        now = self.ledger.now
        lock = Period(f"lock {next(self.sequence)}", "lock", now, now + timedelta(hours=1))
        if self.act("otto", lock_environment, self.environment, reason="Busy.", until=lock.ends_at):
            self.ledger.periods.append(lock)

    @step(index=INDEXES, user=MANAGERS, only_narrow=st.booleans())
    def remove_restriction(self, index, user, only_narrow):
        period = pick(self.ledger.periods, index)
        if period is None:
            return
        if period.kind == "lock":
            if self.act(user, unlock_environment, self.environment, reason="Done."):
                self.ledger.periods = [
                    other for other in self.ledger.periods if other.kind != "lock"
                ]
            return
        row = self.period_rows[period.name]
        if only_narrow and self.act(user, update_calendar_period, row, tiers=["testing"]):
            period.tiers = ("testing",)
        elif not only_narrow and self.act(user, remove_calendar_period, row, reason="Done."):
            self.ledger.periods.remove(period)
        else:
            return
        is_allowed = oracle.may_change_period(self.ledger, user, period)
        self.check(
            ["G3: no permission over it"] * (not is_allowed), f"{user} changed {period.name}"
        )

    @step()
    def remove_pin(self):
        if self.act("otto", unpin_environment, self.environment, reason="The fix is ready."):
            self.ledger.is_pinned = False

    @step(user=MANAGERS, is_own_request=st.booleans())
    def override_restrictions(self, user, is_own_request):
        ledger = self.ledger
        if not oracle.find_restrictions(ledger, "promotion"):
            self.add_period("freeze", is_company_wide=False, starts_in=0)
        own = is_own_request and self.create_request(self.create_build(), user=user)
        number = own or pick(self.get_open_requests(), 0)
        if number is None:
            return
        request = ledger.requests[number]
        if self.act(user, override_restrictions, number, reason="It cannot wait."):
            names = oracle.find_overridable(ledger, user)
            roles = ledger.get_delegated_roles(user)
            request.overrides.append(Override(user, roles, names, ledger.is_protected))
