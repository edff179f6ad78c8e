"""Email checkpoints to mailboxes that the log's operator does not control."""

from collections.abc import Sequence
from smtplib import SMTPException

from django.core.mail import EmailMessage

from audit.fallbacks.port import NotKept
from audit.tlog.checkpoints import Checkpoint

_BODY_TEMPLATE = """\
This is the newest signed checkpoint of the audit log {origin}: {size} entries.

Keep this message. You can use it to prove that the log was later truncated, restored or
rewritten: every later checkpoint must be consistent with this one.

    gatehouse_verify.py --help   explains how to compare checkpoints.

"""


def mail_checkpoint(to: Sequence[str], checkpoint: Checkpoint, note: bytes) -> None:
    """Send the signed checkpoint in the message body and as an attachment.

    Raises:
        NotKept: The email could not be sent.
    """
    message = EmailMessage(
        subject=f"Checkpoint of {checkpoint.origin}: {checkpoint.size} entries",
        body=_BODY_TEMPLATE.format(origin=checkpoint.origin, size=checkpoint.size) + note.decode(),
        to=list(to),
    )
    message.attach(f"checkpoint-{checkpoint.size}.txt", note, "application/octet-stream")
    try:
        message.send()
    except (SMTPException, OSError) as error:
        raise NotKept(f"Cannot email the checkpoint: {error}") from error
