"""The people behind a change request, and those who could approve it."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from django.db.models import QuerySet, prefetch_related_objects

from catalog.access.delegations import Delegations, load_delegations
from catalog.access.issuers import find_issuers
from catalog.models import ArtifactVersion, ConfigChange, Team, User, UserKind
from catalog.permissions import Permission, has_permission
from common.db.compiled_query import compiled_query
from releases.approvals.duties.involvement import (
    ChangeInvolvement,
    find_involvement,
    limit_to_requesters,
)
from releases.approvals.members import EnvironmentMembers, load_members
from releases.contents.author_credits import SCRIPTS, AuthorCredit
from releases.contents.authorship import ReleaseAuthors, match_authors
from releases.contents.change_history import find_change_history
from releases.contents.stored_summary import get_summary
from releases.contents.version_changes import VersionChange
from releases.context.fact import FactGroup, fact
from releases.context.loaders.author_gaps import find_author_gaps
from releases.context.loaders.claims import Claim, get_new_versions
from releases.context.loaders.history_gaps import find_history_gaps
from releases.context.loaders.matched_authors import Work, list_work, select_matching
from releases.context.loaders.mergers import remove_mergers
from releases.context.loaders.provider_authors import ProviderAuthors, load_provider_authors
from releases.evidence.prompt_evaluations import get_evaluator_ids
from releases.models import Evidence
from releases.policy.document import ApprovalRule
from releases.policy.document.conditions import RuleCondition
from releases.states import APPROVED_STATES, STARTED_STATES

if TYPE_CHECKING:
    from releases.context.change import ChangeContext


class PeopleFacts(FactGroup):
    """``ChangeContext.people``."""

    def __init__(self, change: "ChangeContext") -> None:
        super().__init__(change)
        self._accounts: dict[int, User] = {}
        self._issuers: dict[int, int | None] = {}

    def get_accounts(self, ids: Iterable[int]) -> dict[int, User]:
        """Return the users and service accounts, in the order of their IDs."""
        wanted = set(ids)
        if missing := wanted - self._accounts.keys():
            missing.update(row.registered_by_id for row in self._change.versions)  # needed later
            self._accounts |= {user.pk: user for user in _load_accounts(sorted(missing))}
        return {pk: self._accounts[pk] for pk in sorted(wanted) if pk in self._accounts}

    def get_people(self, ids: Iterable[int]) -> dict[int, User]:
        """Return those of the accounts that are people."""
        return {pk: user for pk, user in self.get_accounts(ids).items() if user.is_person}

    def get_names(self, ids: Iterable[int]) -> dict[int, str]:
        """Return the accounts' names, in alphabetical order."""
        users = sorted(self.get_accounts(ids).values(), key=lambda user: user.display_name)
        return {user.pk: user.display_name for user in users}

    def get_issuers(self, confirmation_ids: Iterable[int]) -> dict[int, int]:
        """Return confirmation ID → issuer ID, for the credentials that are not confirmed."""
        wanted = set(confirmation_ids)
        missing = wanted - self._issuers.keys()
        self._issuers |= dict.fromkeys(missing) | find_issuers(missing)
        return {pk: issuer for pk in sorted(wanted) if (issuer := self._issuers[pk])}

    def get_pending_confirmations(self, confirmation_ids: Iterable[int]) -> frozenset[int]:
        """Return those that can still be approved."""
        ids = frozenset(self.get_issuers(confirmation_ids))
        return ids and ids & self._pending_confirmations

    @fact
    def _pending_confirmations(self) -> frozenset[int]:
        return frozenset(ConfigChange.objects.pending().values_list("pk", flat=True))

    def get_uploaders(self, reports: Collection[Evidence]) -> dict[int, frozenset[int]]:
        """Return report ID → the people responsible for it, for the manual reports."""
        people = frozenset(self.get_people(report.added_by_id for report in reports))
        issuers = self.get_issuers(pk for report in reports for pk in report.confirmation_ids)
        uploaders = {
            report.pk: (people & {report.added_by_id}).union(
                (issuers[pk] for pk in report.confirmation_ids if pk in issuers),
                get_evaluator_ids(report),
            )
            for report in reports
        }
        return {pk: users for pk, users in uploaders.items() if users}

    def get_unseen_claims(self, versions: Collection[ArtifactVersion]) -> list[Claim]:
        """Return the claims among the versions that no approver of the environment has accepted yet."""
        issuers = self.get_issuers(pk for version in versions for pk in version.confirmation_ids)
        people = self.get_people({*issuers.values(), *(row.registered_by_id for row in versions)})
        claims = [
            Claim(version, people[pk])
            for version in dict.fromkeys(versions)
            for pk in dict.fromkeys(
                [version.registered_by_id, *map(issuers.get, version.confirmation_ids)]
            )
            if pk in people
        ]
        seen = self._change.past.get_accepted([claim.version for claim in claims])
        return [claim for claim in claims if claim.version not in seen]

    @fact
    def authors(self) -> ReleaseAuthors:
        """The listed authors, those whom the Git provider shows, and an unknown one for each gap."""
        listed, provider, gaps = self.listed_authors, self.provider, self.author_gaps
        has_writer = any(row.user.is_person for row in provider.writers)
        return replace(
            listed,
            known={**provider.known, **listed.known},
            unknown=(*listed.unknown, *gaps),
            unmatched=(*listed.unmatched, *(provider.gaps.get(gap, {}) for gap in gaps)),
            has_only_bots=listed.has_only_bots and not (gaps or has_writer),
        )

    @fact
    def author_gaps(self) -> list[str]:
        """Why an author may be missing. Each makes a second person necessary, and none blocks."""
        change = self._change
        return [*find_author_gaps(change), *find_history_gaps(change), *self.provider.gaps]

    @fact
    def listed_authors(self) -> ReleaseAuthors:
        return match_authors(self._without_mergers(self._change.history.credits))

    @fact
    def provider(self) -> ProviderAuthors:
        return load_provider_authors(self._change)

    def _without_mergers(self, credited: Sequence[AuthorCredit]) -> Sequence[AuthorCredit]:
        merged = self.provider.pull_request_commits
        return remove_mergers(credited, merged, self._change.listed_commits) if merged else credited

    @fact
    def has_earlier_rules(self) -> bool:
        """Whether it has approvals from 0.6.0 or earlier, which counted fewer people as authors."""
        change, request = self._change, self._change.change_request
        summary = get_summary(request)
        if change.is_new or (summary and not summary.has_earlier_rules):
            return False
        return bool(change.decisions) or request.state in (*APPROVED_STATES, *STARTED_STATES)

    def get_authors_of(self, steps: Sequence[VersionChange]) -> ReleaseAuthors:
        """Return the authors of some artifacts and of the Helm values."""
        change = self._change
        history = find_change_history(
            change.environment.pk,
            steps,
            change.past.requests,
            is_disputed=change.past.is_return_by_ci,
            counts_rebuilds=not self.has_earlier_rules,
        )
        credited = [*history.credits, *change.values_history.credits]
        parts = {SCRIPTS, *(step.to.artifact_id for step in steps)}
        credited += [
            row for rows in change.further_commits if rows.part in parts for row in rows.credits
        ]
        return match_authors(self._without_mergers(credited))

    def get_authors_matching(self, condition: RuleCondition) -> frozenset[int] | None:
        """Return the users who wrote or trained what a rule's condition matches; None if unknown."""
        return select_matching(self._change, condition)

    @fact
    def work(self) -> list[Work]:
        return list(list_work(self._change))

    @fact
    def delegations(self) -> Delegations:
        return load_delegations(self._change.project.pk)

    @fact
    def legacy_approvers(self) -> set[int] | None:
        """The approvers of a legacy statement; None if the statement records the deployed versions.

        Fewer users counted as authors under the legacy rule. Approvals from that time stay valid; new
        ones follow the current rule.
        """
        statement = self._change.change_request.statement
        if statement is None or "running" in statement.document:
            return None
        return {row.person_id for row in self._change.decisions if row.statement_id == statement.pk}

    @fact
    def involvement(self) -> ChangeInvolvement:
        """Who is involved, except those whom only the gates reveal, such as uploaders."""
        change = self._change
        return find_involvement(
            change.change_request,
            change.versions,
            [*get_new_versions(change.steps), *change.history.versions],
            self.authors,
            self.legacy_approvers or set(),
            get_issuers=self.get_issuers,
            delegations=self.delegations,
            cross_review=bool(change.policy and change.policy.cross_review),
        )

    @fact
    def rollback_involvement(self) -> ChangeInvolvement:
        """Who may not approve a rollback: its requesters, and whoever gave its content a new label."""
        change = self._change
        ran = {row.version for row in change.past.requests.of(change.versions) if row.deployed_at}
        relabeled = [version for version in change.versions if version not in ran]
        return limit_to_requesters(
            self.involvement, change.change_request, relabeled, self.get_issuers
        )

    @fact
    def unauthorized_requesters(self) -> list[User]:
        """Those who caused an automatic request, and could not have submitted it themselves."""
        request = self._change.change_request
        if request.requested_by.kind != UserKind.SYSTEM:
            return []
        ids = {*request.caused_by, *self.get_issuers(request.confirmation_ids).values()}
        return [
            user
            for user in self.get_accounts(ids).values()
            if not has_permission(user, Permission.SUBMIT_CHANGE, request.environment)
        ]

    def get_members(self, rules: Sequence[ApprovalRule]) -> EnvironmentMembers:
        """Return the users, roles, teams and absences that decide who counts for the rules."""
        if self.involvement.delegations.rows:  # a former delegate's approval can still count
            prefetch_related_objects(self._change.decisions, "person")
        reviewers = [row.person_id for row in self._change.decisions]
        return load_members(
            self._change.environment, rules, self.involvement.delegations, reviewers
        )

    def find_retired_teams(self, rules: Iterable[ApprovalRule]) -> list[str]:
        """Return the slugs of the retired teams that the rules name. Runs no query if they name none."""
        named = Team.objects.filter(slug__in={slug for rule in rules for slug in rule.teams})
        return list(named.exclude(retired_at=None).values_list("slug", flat=True))


@compiled_query()
def _load_accounts(ids: list[int]) -> QuerySet[User]:
    return User.objects.filter(pk__in=ids).order_by()
