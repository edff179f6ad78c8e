"""Rescheduling, and automatic promotion from staging to the environment that the ledger follows."""

from datetime import timedelta

from hypothesis import strategies as st

from catalog.actions.update_environment import update_environment
from deployments.actions.submit_manual_result import submit_manual_result
from deployments.models import Deployment
from deployments.runner.deploy import run_deployment
from releases.actions.auto_promote import auto_promote
from releases.actions.reschedule import reschedule
from releases.actions.submit import submit
from releases.actions.withdraw import withdraw
from releases.models import AutoPromotion
from tests.guarantees import oracle
from tests.guarantees.company import CI
from tests.guarantees.ledger import Request
from tests.guarantees.rules.base import INDEXES, pick, step
from tests.guarantees.rules.changes import REQUESTERS, ReleasedBuild
from tests.guarantees.rules.configuration import EDITORS, ConfigurationRules


class PromotionRules(ConfigurationRules):
    @step(index=INDEXES, user=REQUESTERS, hours=st.sampled_from([1, 1, None]))
    def reschedule_request(self, index, user, hours):
        number = pick(self.get_open_requests(), index)
        start = hours and self.ledger.now + timedelta(hours=hours)
        if number and self.act(user, reschedule, number, not_before=start):
            request = self.ledger.requests[number]
            if start != request.not_before:
                request.approvals.clear()
            request.not_before = start

    @step(user=EDITORS, is_on=st.booleans())
    def change_auto_promotion(self, user, is_on):
        ledger = self.ledger
        self.edit(
            user,
            update_environment,
            self.environment,
            auto_promote=is_on,
            needs_review=ledger.is_protected and is_on and not ledger.auto_promotes,
            record=self.set("auto_promotes", is_on),
        )

    @step(index=INDEXES, requester=st.sampled_from(["sam", "sam", CI]))
    def promote_automatically(self, index, requester):
        """Verify known content in staging, preferably bad content under a new label, then a new build."""
        bad = self.ledger.rolled_back | self.ledger.rejected
        builds = [released.build for released in self.releases]
        build = pick([build for build in builds if build in bad] or builds, index)
        first = self.releases[builds.index(build)]
        self.verify_in_staging(
            self.release_build(build, "1.0.{}", CI) if build in bad else first, requester
        )
        self.verify_in_staging(self.create_build(), requester)

    def verify_in_staging(self, released: ReleasedBuild, requester: str) -> None:
        source = self.act(
            requester, submit, released.release, self.company.staging, reason="Try it."
        )
        if source is None:
            return
        run_deployment(source.number, worker="worker")
        deployment = Deployment.objects.filter(change_request=source).first()
        if deployment is None:  # the calendar blocks staging too
            assert self.act(requester, withdraw, source.number)
            return
        fields = {"result": "succeeded", "comment": "Checked."}
        assert self.act("otto", submit_manual_result, deployment.pk, **fields)
        for promotion in AutoPromotion.objects.filter(source=source):
            opened, repeated = auto_promote(promotion.pk), auto_promote(promotion.pk)
            self.check(["G1: promoted twice"] * bool(repeated), source.label)
            if opened:
                self.log(f"{opened.label} promotes build {released.build.number} automatically")
                label = released.version.version
                request = Request(released.build, label, "promotion", requester, released.creator)
                request.is_auto_promoted = True
                self.check(oracle.find_promotion_violations(self.ledger, request), opened.label)
                self.ledger.requests[opened.number] = request
