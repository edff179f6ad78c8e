"""Check the users and teams that approval rules name. Every user can list both."""

from collections.abc import Sequence
from functools import cached_property
from typing import Final

from django.db.models import Q

from catalog.models import Team, User, UserKind
from releases.policy_names.result import NameCheck, build_mistake, suggest_spelling
from releases.policy_names.terms import Term, TermKind

_MAX_COMPARED_NAMES: Final = 2_000


class NamedPeople:
    """Loads the users and the teams of these terms in one query each."""

    def __init__(self, terms: Sequence[Term]) -> None:
        self._usernames = {term.value for term in terms if term.kind is TermKind.USER}

    @cached_property
    def _users(self) -> dict[str, User]:
        return {row.username: row for row in User.objects.filter(username__in=self._usernames)}

    @cached_property
    def _teams(self) -> dict[str, Team]:
        return {row.slug: row for row in Team.objects.all()}

    @cached_property
    def _usernames_by_spelling(self) -> dict[str, str]:
        """Active people by their lowercase username and full name."""
        people = User.objects.filter(kind=UserKind.PERSON, is_active=True)
        initials = Q(pk__in=[])
        for initial in {name.lstrip("@")[:1] for name in self._usernames - self._users.keys()}:
            initials |= Q(username__istartswith=initial) | Q(full_name__istartswith=initial)
        rows = people.filter(initials).values_list("username", "full_name")[:_MAX_COMPARED_NAMES]
        return {name.lower(): row[0] for row in rows for name in row if name}

    def check_user(self, term: Term) -> NameCheck:
        user = self._users.get(term.value)
        if user is None:
            problem = f"No user has the username {term.value}."
            return build_mistake(term, problem + self._suggest_user(term.value))
        if user.kind != UserKind.PERSON:
            return build_mistake(term, f"{term.value} is a service account, and cannot approve.")
        if not user.is_active:
            return NameCheck(term, problem=f"{term.value} is deactivated, and cannot approve.")
        return NameCheck(term, [user.display_name])

    def _suggest_user(self, name: str) -> str:
        """An address is compared without its domain, because addresses are private."""
        plain = name.lstrip("@").partition("@")[0].lower()
        if username := self._usernames_by_spelling.get(plain):
            return f" Did you mean {username}?"
        if (slug := plain.rpartition("/")[2]) in self._teams:
            return f" To name the team, enter {slug} under Teams."
        return suggest_spelling(plain, self._usernames_by_spelling.values())

    def check_team(self, term: Term) -> NameCheck:
        team = self._teams.get(term.value)
        if team is None:
            problem = f"No team has the slug {term.value}."
            return build_mistake(term, problem + self._suggest_team(term.value))
        if team.retired_at:
            return build_mistake(term, f"The team {term.value} is retired, and has no approvers.")
        return NameCheck(term, [team.name])

    def _suggest_team(self, name: str) -> str:
        plain = name.lstrip("@").rpartition("/")[2].lower()
        teams = [team for team in self._teams.values() if not team.retired_at]
        for team in teams:
            if team.name.lower() == plain:
                return f" Did you mean {team.slug}?"
        return suggest_spelling(plain, (team.slug for team in teams))
