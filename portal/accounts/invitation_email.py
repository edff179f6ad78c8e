"""The email with an invitation link."""

from django.utils import timezone

from catalog.accounts.invitations import generate_link
from catalog.models import Invitation, get_system_user
from integrations.notifications.message import Message
from integrations.outbound.text import to_single_line
from portal.accounts.mail import send_account_email


def send_invitation_link(invitation_id: int) -> None:
    """Send a link of its own, which neither the inviter nor the task queue has seen."""
    unsent = Invitation.objects.unexpired().filter(pk=invitation_id, emailed_at=None)
    invitation = unsent.first()
    if invitation is None:
        return
    url, digest = generate_link()
    unsent.update(emailed_digest=digest)
    message = Message(
        id="invitation",
        kind="invitation",
        title=to_single_line(f"{invitation.invited_by.display_name} invited you to Gatehouse"),
        text=(
            "Your team uses Gatehouse to check and approve releases. Create your account with this "
            f"link. It works once, until {invitation.expires_at:%Y-%m-%d %H:%M} UTC."
        ),
        url=url,
        at=timezone.now(),
        action="Accept invitation",
    )
    if send_account_email(message, invitation.email, owner=get_system_user()):
        # The link also accepts the other roles that the inviter chose.
        Invitation.objects.filter(
            email=invitation.email,
            project=invitation.project_id,
            invited_by=invitation.invited_by_id,
            emailed_at=None,
        ).update(emailed_at=timezone.now())
