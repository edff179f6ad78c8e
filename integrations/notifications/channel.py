"""Base class for notification channels."""

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence
from typing import ClassVar, Final

from django.template.defaultfilters import pluralize

from catalog.errors import InvalidInput
from catalog.secrets.models import SecretSource
from catalog.secrets.reference import SecretRef
from common.http.webhook_signing import SECRET_NAME_PATTERN
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.text import to_single_line

APPROVAL_NEEDED: Final = "signature_missing"
CLOSING_EVENTS: Final = ("deployed", "failed", "rejected")
"""The notification types that together cover every end of a change request."""


class Channel(ABC):
    """A way to deliver messages, such as email or Slack.

    Attributes:
        name: the key used in the API and the database.
        title: the display name.
        help: short setup instructions.
        position: the sort order in lists.
        required_fields: which of ``address`` and ``secret`` must be set.
        optional_fields: which of them may be set.
        supports_digests: whether several messages can be combined into one.
        supports_options: whether the channel uses ``options``.
        options_help: the help text of the form's options field.
        form_options: the options that a subscription added in the form has by default.
        closing_events: notification types that are delivered even if they are not subscribed.
        secret_is_url: whether the secret is the URL to call.
        is_gate: whether deployments wait for the destination's approval.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    help: ClassVar[str]
    position: ClassVar[int]
    required_fields: ClassVar[tuple[str, ...]]
    optional_fields: ClassVar[tuple[str, ...]] = ()
    supports_digests: ClassVar[bool] = True
    supports_options: ClassVar[bool] = False
    options_help: ClassVar[str] = ""
    form_options: ClassVar[Mapping[str, str]] = {}
    closing_events: ClassVar[tuple[str, ...]] = ()
    secret_is_url: ClassVar[bool] = False
    is_gate: ClassVar[bool] = False

    def validate(self, subscription: Subscription) -> None:
        """Validate a subscription before it is saved.

        Raises:
            InvalidInput: a field is missing, invalid or not supported.
        """
        for field in ("address", "secret"):
            value = getattr(subscription, field)
            if field in self.required_fields and not value:
                raise InvalidInput.for_field(
                    field, f"This field is required for {self.title}. {self.help}"
                )
            if value and field not in (*self.required_fields, *self.optional_fields):
                raise InvalidInput.for_field(
                    field, f"{self.title} does not use this field. Leave it empty."
                )
        if subscription.options and not self.supports_options:
            raise InvalidInput.for_field("options", f"{self.title} does not support options.")
        if subscription.secret and not SECRET_NAME_PATTERN.fullmatch(subscription.secret):
            raise InvalidInput.for_field(
                "secret",
                "Enter the name of a project secret or of a file in NOTIFICATION_SECRETS_DIR, "
                "not its content or path.",
            )

    def secret_ref(self, subscription: Subscription) -> SecretRef:
        """Return the subscription's secret together with the URL it is used for."""
        return SecretRef(
            SecretSource.NOTIFICATIONS,
            subscription.secret,
            subscription.project_id,
            subscription.address,
            is_url=self.secret_is_url,
        )

    @abstractmethod
    def describe_destination(self, subscription: Subscription) -> str:
        """Describe the destination without revealing secrets."""

    @abstractmethod
    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Send one message, or a digest with its own ID, and return a summary of the response.

        Raises:
            TransientError: retry later.
            PermanentError: this message will never be accepted.
            EndpointGone: the destination no longer exists.
        """

    def on_subscription_ended(self, subscription: Subscription) -> None:  # noqa: B027 -- optional hook
        """Run in the caller's transaction after a subscription ends."""


def get_digest_title(messages: Sequence[Message]) -> str:
    if len(messages) == 1:
        return messages[0].title
    projects = sorted({message.project for message in messages if message.project})
    prefix = f"[{projects[0]}] " if len(projects) == 1 else ""
    return to_single_line(f"{prefix}{_summarize_digest(messages)}")


def _summarize_digest(messages: Sequence[Message]) -> str:
    """Name the approvals, or else the other messages that need action, and count the rest."""
    if named := [message for message in messages if message.kind == APPROVAL_NEEDED]:
        count = len({message.thread for message in named})  # a reminder is not another request
        summary = f"{count} {pluralize(count, 'request needs,requests need')} your approval"
    elif named := [message for message in messages if message.needs_action]:
        summary = f"{len(named)} {pluralize(named, 'message needs,messages need')} your attention"
    else:
        return f"{len(messages)} messages from Gatehouse"
    others = len(messages) - len(named)
    return f"{summary} (+{others} other message{pluralize(others)})" if others else summary
