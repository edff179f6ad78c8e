"""What decides whether a rollback may use the shortcuts for incidents."""

from datetime import datetime, timedelta

from django.db.models import Q

from catalog.models import Membership
from releases.context.fact import FactGroup, fact
from releases.context.loaders.recent_states import find_last_run
from releases.models import AttemptOutcome, StateItem, Waiver
from releases.states import OPEN_STATES


class RecoveryFacts(FactGroup):
    """``ChangeContext.recovery``."""

    def ran_within(self, hours: int) -> bool:
        """Return whether it restores a good state that recent. The limit stops no started deployment."""
        request = self._change.change_request
        at = self._change.at if request.state in OPEN_STATES else request.requested_at
        return self.last_run is not None and at - self.last_run <= timedelta(hours=hours)

    @fact
    def last_run(self) -> datetime | None:
        """None unless it is a rollback to a good state that was cleared here under an enforced policy."""
        change = self._change
        if change.restored is None or change.restored.report_only:
            return None
        if change.past.restoration is None:
            return None
        return find_last_run(change.past.restoration, change.change_request.commit, now=change.at)

    @fact
    def past_exclusions(self) -> list[tuple[int, str, list[str]]]:
        """The artifact ID, digest and exclusions of each label of its content that was deployed here.

        Failed and report-only deployments do not count.
        """
        change = self._change
        items = StateItem.objects.filter(
            environment=change.environment,
            version__digest__in=[version.digest for version in change.versions],
            is_applied=True,
            state__outcome=AttemptOutcome.SUCCEEDED,
            state__change_request__report_only=False,
        )
        if change.deployment_id:
            items = items.filter(state__deployment_id__lt=change.deployment_id)
        return list(
            items.values_list("artifact", "version__digest", "version__excluded_paths").distinct()
        )

    @fact
    def requester_roles(self) -> set[str]:
        """The roles in the environment, if a person made the request themselves."""
        change = self._change
        request = change.change_request
        person = request.requested_by
        if not (person.is_person and person.is_active):
            return set()
        if set(change.people.get_issuers(request.confirmation_ids).values()) - {person.pk}:
            return set()
        memberships = Membership.objects.active(change.at).of_user_in(person, change.environment)
        return set(memberships.values_list("role__slug", flat=True))

    @fact
    def past_waivers(self) -> list[Waiver]:
        """The waivers of the content in the environment, including ended ones, newest first."""
        change = self._change
        digests = [release.content_digest for release in (change.release, *change.sources)]
        of_release = Q(change_request__release__content_digest__in=digests) | Q(
            change_request__in=list(change.past.source_requests.values())
        )
        waivers = Waiver.objects.filter(
            Q(artifact_version__in=change.versions) | Q(of_release, artifact_version=None),
            environment=change.environment,
            needs_confirmation=False,
        )
        return list(waivers.select_related("change_request").order_by("-pk"))
