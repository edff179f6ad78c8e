"""Base class for all rules: a savepoint per run, calling actions as a user, and the step log."""

from collections import Counter
from datetime import datetime
from itertools import count

from django.core.cache import cache
from django.db import transaction
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine

from catalog.errors import DomainError
from catalog.models import Environment, User
from catalog.protection.errors import ApprovalRequired
from tests.guarantees.company import POLICIES, ROLES, Company
from tests.guarantees.ledger import Ledger

USERS = st.sampled_from(sorted(ROLES))
INDEXES = st.integers(0, 3)
"""Picks one of the existing objects, the newest first."""
NOT_LOGGED = {"stream", "statement_digest", "reason", "comment", "artifact_versions"}


STEPS = {}
"""The strategies for the arguments of each step, by method name."""


def step(**strategies):
    """Register a method as a step of the state machine."""

    def register(method):
        STEPS[method.__name__] = st.fixed_dictionaries(strategies)
        return method

    return register


def pick(items, index):
    items = list(items)
    return items[-1 - index % len(items)] if items else None


class BaseRules(RuleBasedStateMachine):
    def __init__(self, company: Company, now: datetime, clearances: Counter) -> None:
        super().__init__()
        self.company, self.clearances = company, clearances
        roles = {name: set(roles) for name, roles in ROLES.items()}
        self.ledger = Ledger(now=now, roles=roles, policy=POLICIES["no-approvers"])
        self.sequence = count(1)
        self.steps: list[str] = []
        self.has_changed = False
        self._run = self.savepoint()
        self._run.__enter__()
        cache.clear()

    def teardown(self) -> None:
        transaction.set_rollback(True)
        self._run.__exit__(None, None, None)

    @staticmethod
    def savepoint():
        atomic = transaction.atomic()
        atomic._from_testcase = True  # allows the durable transactions of actions inside this block
        return atomic

    @property
    def environment(self) -> Environment:
        return Environment.objects.select_related("project").get(pk=self.company.environment.pk)

    def act(self, user: str, action, /, *args, **kwargs):
        """Call an action as the user. Return its result, or None if Gatehouse rejected it."""
        logged_kwargs = [
            f"{name}={value}" for name, value in kwargs.items() if name not in NOT_LOGGED
        ]
        arguments = ", ".join([*map(str, args), *logged_kwargs])
        call = f"{self.ledger.now:%d %H:%M} {user}: {action.__name__}({arguments})"
        try:
            result = action(*args, **kwargs, by=User.objects.get(username=user))
        except ApprovalRequired:
            self.steps.append(f"{call} -> needs a second approver")
            raise
        except DomainError as error:
            self.steps.append(f"{call} -> {error.code}")
            return None
        self.log(call)
        return True if result is None else result

    def log(self, message: str) -> None:
        """Record a step that changed something."""
        self.steps.append(message)
        self.has_changed = True

    def check(self, violations: list[str], subject: str) -> None:
        assert not violations, f"{subject}: {violations}\n{self.describe_steps()}"

    def describe_steps(self) -> str:
        return "\n".join(self.steps)
