"""Validate and record a deployment result reported by a user or an external system."""

from django.db.models import TextChoices
from django.utils import timezone

from audit.names import EventName
from audit.record import record
from catalog.errors import InvalidInput
from catalog.models import User
from catalog.validation import check_text
from deployments import endings
from deployments.models import Deployment, StepState, StepVerb

LONGEST_COMMENT = 2000


class Result(TextChoices):
    """A reported result."""

    SUCCEEDED = "succeeded", "Succeeded"
    FAILED = "failed", "Failed"


def checked(result: object, comment: object) -> tuple[Result, str]:
    """Return the validated result and comment.

    Raises:
        InvalidInput: the result is unknown, the comment is too long, or a failure has no comment.
    """
    if result not in Result.values:
        raise InvalidInput.of("result", f"Use one of {', '.join(Result.values)}.")
    cleaned_comment = check_text("comment", comment, longest=LONGEST_COMMENT).strip()
    if result == Result.FAILED and not cleaned_comment:
        raise InvalidInput.of("comment", "Enter the reason for the failure.")
    return Result(str(result)), cleaned_comment


def take(
    deployment: Deployment, result: Result, comment: str, *, event: EventName, by: User, who: str
) -> None:
    """End a locked deployment with a reported result.

    Args:
        comment: free text that may contain personal data, so the audit log stores only a commitment
            to it.
        reporter: the reporter's role without a name, such as "The executor".
    """
    succeeded = result == Result.SUCCEEDED
    record(
        event,
        subject=deployment,
        by=by,
        outcome="success" if succeeded else "failure",
        private={"comment": comment},
        result=str(result),
    )
    if succeeded:
        deployment.steps.filter(verb=StepVerb.ATTEST).update(
            state=StepState.DONE,
            sentence=f"{who} reported success. {comment}".strip(),
            finished_at=timezone.now(),
        )
        endings.succeed(deployment, what=f"{who.lower()} reported success")
    else:
        endings.fail(deployment, why=f"{who} reported a failure.", in_their_words=comment)
