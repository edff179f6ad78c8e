"""An executor that takes values, and waits until the test chooses the outcome."""

from datetime import timedelta

from django.utils import timezone

from deployments.executors.port import Done, Executor, Later, PermanentError, PlannedStep
from deployments.executors.work import OutcomeUnknown
from deployments.models import StepType
from releases.contents.values import effective_values
from tests.guarantees.environment_state.oracle import ERRORED, RESTORED, SUCCEEDED


class SimulatedExecutor(Executor):
    kind = "simulated"
    title = "Simulated"
    help = "deploys to a simulated destination"
    adverb = "to a simulated destination"
    position = 99
    longest_seconds = 3600
    compares_digests = True

    received = None
    """The versions and the values of the latest deployment."""
    outcome = SUCCEEDED

    def in_words(self, target):
        return "a simulated destination"

    def signed_in_words(self, signed):
        return "a simulated destination"

    def takes_values(self, target):
        return True

    def steps(self, change_request, target):
        return [PlannedStep(StepType.APPLY, "Apply", "app"), PlannedStep(StepType.VERIFY, "Verify")]

    def advance(self, work):
        for step in work.open(StepType.APPLY):
            work.begin(step)
            self.received = work.versions, effective_values(work.change_request)
            work.done(step, "Applied.")
            return Later(timezone.now() + timedelta(seconds=1))
        if self.outcome == ERRORED:
            raise OutcomeUnknown("The destination stopped responding.")
        if self.outcome != SUCCEEDED:
            raise PermanentError("The rollout failed.")
        work.start_verification()
        names = [version.artifact.name for version in work.versions]
        work.done(work.step(StepType.VERIFY), "Verified.", keep_in_mind={"artifacts": names})
        return Done("Deployed.")

    def put_back(self, work):
        step = work.step(StepType.ROLL_BACK)
        if self.outcome == RESTORED:
            work.done(step, "Restored.")
            return []
        work.failed(step, "The previous version could not be restored.")
        return [step.sentence]


EXECUTOR = SimulatedExecutor()
