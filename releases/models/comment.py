"""Comments on change requests."""

from django.conf import settings
from django.db import models

from catalog.models import Role
from releases.models.change_request import ChangeRequest


class CommentKind(models.TextChoices):
    """The purpose of a comment."""

    COMMENT = "comment", "Comment"
    QUESTION = "question", "Question"
    CHANGES_ASKED = "changes_asked", "Changes requested"


class Comment(models.Model):
    """A comment, a question or a request for changes."""

    change_request = models.ForeignKey(ChangeRequest, models.PROTECT, related_name="comments")
    kind = models.CharField(max_length=13, choices=CommentKind, default=CommentKind.COMMENT)
    text = models.TextField(max_length=4000)
    written_by = models.ForeignKey(settings.AUTH_USER_MODEL, models.PROTECT, related_name="+")
    written_at = models.DateTimeField(auto_now_add=True)
    person = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, null=True, blank=True, related_name="+"
    )
    """The recipient of a question, unless it is addressed to a role."""
    role = models.ForeignKey(Role, models.PROTECT, null=True, blank=True, related_name="+")
    answers = models.ForeignKey(
        "self", models.PROTECT, null=True, blank=True, related_name="replies"
    )
    settled_at = models.DateTimeField(null=True, blank=True)
    """When the question or request for changes was resolved."""

    class Meta:
        ordering = ["id"]
        constraints = [
            models.CheckConstraint(
                condition=models.Q(kind__in=CommentKind.values), name="comment_kind_is_known"
            ),
            models.CheckConstraint(
                condition=models.Q(person=None) | models.Q(role=None),
                name="a_question_to_a_person_or_a_role",
            ),
        ]
        indexes = [
            models.Index(
                fields=["change_request"],
                condition=models.Q(settled_at=None) & ~models.Q(kind="comment"),
                name="what_waits_for_an_answer",  # for the inbox count on every page
            ),
        ]

    def __str__(self) -> str:
        return f"{self.get_kind_display().lower()} on {self.change_request}"

    @property
    def is_unresolved(self) -> bool:
        """Whether this is an unresolved question or request for changes."""
        return self.kind != CommentKind.COMMENT and self.settled_at is None
