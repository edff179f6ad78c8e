"""The users involved in a change request."""

from django.conf import settings
from django.db import models

from releases.models.change_request import ChangeRequest


class Contributor(models.Model):
    """A requester, release creator, registrar, commit author, model trainer or evidence uploader.

    Contributors may not approve the request (``releases.approvals.duties.involvement``) and are notified
    about it.
    """

    change_request = models.ForeignKey(ChangeRequest, models.CASCADE, related_name="contributors")
    person = models.ForeignKey(
        settings.AUTH_USER_MODEL, models.PROTECT, related_name="+", db_index=False
    )
    may_approve = models.BooleanField(default=False, db_default=False)
    """True for someone who is involved only as a commit author, under cross review."""

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["person", "change_request"], name="contributor_once_per_request"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.person} in {self.change_request}"
