"""R8: an honest team reaches production by following the next steps, and one person never does.

Each seed draws a team, a preset, conditions, a baseline, absences and authors. The team then acts only on
what the request shows.
"""

from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import permutations
from random import Random
from typing import NamedTuple

import pytest
from django.utils import timezone

from catalog.actions.assign_delegate import assign_delegate
from catalog.actions.create_absence import create_absence
from catalog.errors import AlreadyExists, DomainError
from catalog.models import Membership
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.runner.deploy import run_deployment
from releases.actions.activate_baseline import activate_baseline
from releases.actions.withdraw import withdraw
from releases.changes.list_rows import is_listed
from releases.models import ChangeRecord
from releases.policy_presets import get_policy_presets
from releases.reasons import Notice
from releases.reasons.stored import get_reasons
from tests import factories
from tests.catalog.protection.helpers import approved
from tests.releases.approvals.authors.test_difference import commit
from tests.releases.approvals.conditions.scenario import MixedTeam
from tests.releases.team import NAMES, Team
from tests.support.suites import sample

pytestmark = pytest.mark.django_db

PRESETS = ("small-team", "model-and-service", "continuous-delivery")
EXTRA_ROLES = ("release-manager", "data-scientist", "risk", "security", "on-call")
MIGRATION = "migrations/1.sql"
STRANGER = "stranger"


class Seat(NamedTuple):
    """One approval that a change needs: who can give it, and whose work it is about."""

    members: set[str]
    authors: set[str]


def has_enough_people(seats: list[Seat], present: list[str], same: set[str] = frozenset()) -> bool:
    """Each rule needs its own member, and one more person is needed if any of them wrote its part.

    ``same`` are an absent person and their delegate, who share their roles and their work.
    """
    minimum = 2 if any(STRANGER in seat.authors for seat in seats) else 1
    for people in permutations(present, len(seats)):
        pairs = [
            (same if name in same else {name}, seat)
            for name, seat in zip(people, seats, strict=True)
        ]
        if all(names & seat.members for names, seat in pairs):
            has_own_work = any(names & seat.authors for names, seat in pairs)
            if len(present) >= max(len(seats) + has_own_work, minimum):
                return True
    return False


class RandomTeam(MixedTeam):
    """Its database rule, if it has one, is in the policy or in a baseline."""

    def __init__(self, seed: int) -> None:
        random = self.random = Random(seed)
        self.names, self.preset = NAMES[: random.randint(2, 5)], random.choice(PRESETS)
        self.roles = {name: self._draw_roles(name) for name in self.names}
        self.rules = get_policy_presets()[self.preset]["document"]["approvals"]
        self.owners = random.sample(self.names, random.choice([0, 1, 1, 2]))
        rule = {
            "name": "database",
            "users": self.owners,
            "required": 1,
            "when": {"paths": ["migrations/**"]},
        }
        in_baseline = self.owners and random.random() < 0.5
        Team.__init__(
            self,
            0,
            self.preset,
            protected=False,
            roles=[(name, role) for name in self.names for role in sorted(self.roles[name])],
            approvals=[*self.rules, rule] if self.owners and not in_baseline else self.rules,
        )
        if in_baseline:
            document = {"schema": "gatehouse.policy/v1", "gates": [], "approvals": [rule]}
            activate_baseline(
                factories.policy("company", document), only_matching_rules=True, by=self.admin
            )
        self.protect()
        self.absent, self.delegate, self.has_image = None, None, False

    def _draw_roles(self, name: str) -> set[str]:
        roles = {role for role in EXTRA_ROLES if self.random.random() < 0.25}
        if self.preset == "model-and-service" and name == self.names[-1]:
            roles.add("risk")
        if not roles or self.random.random() < 0.6:
            roles.add("developer")
        return roles - {"release-manager"} if name == "ann" else roles  # `Team` gives her that one

    def get_roles(self, name: str) -> set[str]:
        return self.roles[name] | ({"release-manager"} if name == "ann" else set())

    @property
    def present(self) -> list[str]:
        return [name for name in self.names if name != self.absent]

    def draw_absence(self) -> None:
        if self.absent is None and self.random.random() < 0.3:
            self.absent, now = self.random.choice(self.names), timezone.now()
            user = getattr(self, self.absent)
            create_absence(user, starts_at=now, ends_at=now + timedelta(days=3), by=user)

    def draw_requester(self):
        builders = {"developer", "release-manager", "data-scientist"}
        people = [getattr(self, name) for name in self.present if self.get_roles(name) & builders]
        return self.random.choice([*people, self.ci, self.ci])

    def draw_change(self) -> tuple[list, list[Seat]]:
        """Return the versions of a release, and the approvals that the matching rules need."""
        random, versions, authors, paths = self.random, [], {}, {}
        if self.preset == "model-and-service" and random.random() < 0.8:
            trainer = random.choice([*self.names, STRANGER])
            versions.append(self.train(trainer=trainer))
            authors["model"] = {trainer}
        if not versions or random.random() < 0.7:
            for name in random.sample([*self.names, STRANGER], random.randint(1, len(self.names))):
                paths[name] = random.choice([MIGRATION, "README.md", "app.py"])
            versions.append(self.commit(paths))
            authors["image"] = set(paths)
        seats, everyone = [], set().union(*authors.values())

        def add_seat(members: set[str], matched: set[str]) -> None:
            seats.append(Seat(members, everyone if matched == {STRANGER} else matched))

        for rule in self.rules:
            kinds = rule.get("when", {}).get("kinds", authors)
            if matched := set().union(*(authors.get(kind, ()) for kind in kinds)):
                members = {name for name in self.names if self.get_roles(name) & set(rule["roles"])}
                add_seat(members, matched)
        # The paths of a first deployment are unknown.
        if self.owners and paths and (MIGRATION in paths.values() or not self.has_image):
            writers = {name for name in paths if paths[name] == MIGRATION or not self.has_image}
            add_seat(set(self.owners), writers)
        self.has_image |= bool(paths)
        return versions, seats

    def commit(self, paths: dict[str, str]):
        """Build one commit by each author, which changes one path."""
        commits = [commit(name, path, number=next(self.numbers)) for name, path in paths.items()]
        source = {"commit": commits[0]["id"], "commits": commits, "other_commits": []}
        return self.build(**source, changed_paths=sorted(set(paths.values())))

    def find_delegate(self, seats: list[Seat]) -> str | None:
        """Return the colleague who would complete the team and whose own approval is needed least."""
        candidates = [
            name
            for name in (self.present if self.absent else ())
            if has_enough_people(seats, self.present, {self.absent, name})
        ]

        def rank(name: str) -> tuple[bool, int, int]:
            others = [other for other in self.present if other != name]
            is_needed = not has_enough_people(
                [Seat(seat.members, set()) for seat in seats], [*others, self.absent]
            )
            rules = sum(name in seat.members for seat in seats)
            return is_needed, rules, sum(name in seat.authors for seat in seats)

        return min(candidates, key=rank, default=None)

    def follow_next_steps(self, request, versions, seats):
        """Return the request once it is approved, or shows nothing that anyone present can do."""
        while request.state in {"blocked", "awaiting_approval"}:
            users = [getattr(self, name) for name in self.present]
            asked = [user for user in users if user.pk in request.waiting_for]
            reasons = get_reasons(request)
            lacks_absent = any(row.code == Notice.ABSENT_APPROVERS for row in reasons)
            if any("withdraw it" in row.text for row in reasons):
                assert request.requested_by != self.ci
                withdraw(request.number, by=request.requested_by)
                request = self.request(*versions)
            elif lacks_absent and not self.delegate and self.find_delegate(seats):
                self.assign_delegate(self.find_delegate(seats))
                self.refresh(request)
            elif asked:
                user = self.random.choice(asked)
                decide = (
                    self.endorse if is_listed(request.rules, "can_confirm", user) else self.approve
                )
                decide(request, user)
            else:
                break
        return request

    def assign_delegate(self, name: str) -> None:
        absent, self.delegate = getattr(self, self.absent), name
        absence, person = absent.absences.get(), getattr(self, name)
        for role in Membership.objects.active().filter(user=absent):
            with suppress(AlreadyExists):
                approved(
                    partial(assign_delegate, absence, role, person=person, by=self.admin), by=absent
                )

    def complete(self, request) -> None:
        run_deployment(request.number, worker="celery@one")
        submit_manual_result(
            request.deployments.get().pk, result="succeeded", comment="Done.", by=self.ann
        )
        request.refresh_from_db()

    def act_alone(self, name: str) -> str:
        """Write a change, perhaps under another name, and try every decision. Return its state."""
        random, user = self.random, getattr(self, name)
        author = random.choice([name, name, STRANGER])
        if self.preset == "model-and-service" and random.random() < 0.5:
            version = self.train(trainer=author)
        else:
            version = self.commit({author: random.choice([MIGRATION, "app.py"])})
        request = self.request(
            version, **random.choice([{}, {"kind": "emergency", "reason": "An outage."}])
        )
        for decide in (self.approve, self.endorse, self.approve):
            with suppress(DomainError):
                decide(request, user)
        state = self.refresh(request).state
        withdraw(request.number, by=self.ci)
        return state


@pytest.mark.parametrize("seed", sample(range(200), [*range(6), 52, 80, 102, 108, 119, 188]))
def test_honest_team_reaches_production_and_one_person_does_not(seed):
    team = RandomTeam(seed)
    for _ in range(3):
        team.draw_absence()
        versions, seats = team.draw_change()
        request = team.request(*versions, by=team.draw_requester())
        request = team.follow_next_steps(request, versions, seats)
        if request.state != "queued":
            assert not has_enough_people(seats, team.present), (request.blocking, request.rules)
            assert not team.find_delegate(seats), (request.blocking, request.rules)
            withdraw(request.number, by=request.requested_by)
            break
        assert request.approvals.filter(decision="approved").count() >= len(seats)
        team.complete(request)
        assert request.state == "deployed"
        assert ChangeRecord.objects.get(pk=request.pk).result["independent"] == "yes"
        if team.delegate:
            break
    for name in team.random.sample(team.present, 1 if team.absent else 2):
        assert team.act_alone(name) in {"blocked", "awaiting_approval"}
