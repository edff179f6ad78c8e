"""A letter is written to whoever carries it out, and they attest."""

from deployments.executors.fields import TargetField
from deployments.executors.port import Executor, PlannedStep, Waits
from deployments.models import StepVerb

ADDRESSEE = TargetField(
    name="addressee",
    label="Addressee",
    help="who gets the letter.",
    longest=40,
    missing="Name who gets the letter.",
)


class LetterExecutor(Executor):
    kind = "registered-letter"
    title = "Letter"
    help = "somebody gets a letter"
    adverb = "by letter"
    position = 40
    fields = (ADDRESSEE,)
    longest_seconds = 90 * 24 * 3600
    is_attested = True

    def in_words(self, target):
        return f"a letter to {ADDRESSEE.of(target)}"

    def signed(self, target):
        return {"addressee": ADDRESSEE.of(target)}

    def signed_in_words(self, signed):
        return f"letter to {signed['addressee']}, revision {signed['revision']}"

    def obstacles(self, versions, target):
        return ["Nobody lives there."] if ADDRESSEE.of(target) == "nobody" else []

    def steps(self, change_request, target):
        return [PlannedStep(StepVerb.ATTEST, f"Write to {ADDRESSEE.of(target)}")]

    def advance(self, work):
        return Waits()


EXECUTOR = LetterExecutor()
