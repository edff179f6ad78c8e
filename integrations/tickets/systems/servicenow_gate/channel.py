"""Use ServiceNow as an external approval gate.

The ServiceNow change is created when approvals are requested, so both reviews run in parallel.
Deployment starts once the request is approved and the change is in the *Implement* state. That is
the default label; an option can name another state.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.outbound.client import EndpointGone, TransientError
from integrations.tickets.correlation import get_correlation_id
from integrations.tickets.gate_channel import TicketGateChannel, TicketStatus
from integrations.tickets.systems.servicenow.channel import ServiceNow
from integrations.tickets.systems.servicenow.client import START_STATE_OPTION, ServiceNowClient
from releases.models import ChangeRequest

_DEFAULT_START_STATE: Final = "Implement"


class ServiceNowGate(ServiceNow, TicketGateChannel):
    """Mirrors changes like ``ServiceNow``, and blocks the start until their state allows it."""

    name = "servicenow-gate"
    title = "ServiceNow (approval gate)"
    system = "ServiceNow"
    help = (
        f"{ServiceNow.help} Deployment starts when the ServiceNow change is in the Implement "
        f"state. Use the {START_STATE_OPTION} option to choose another state. Rollbacks and emergency "
        "changes do not wait."
    )
    position = 61

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Send the update, but never end the subscription, which would remove the gate."""
        try:
            return super().send(subscription, messages, joined_id=joined_id)
        except EndpointGone as error:
            raise TransientError(error.message) from error

    def fetch_statuses(
        self, subscription: Subscription, requests: Sequence[ChangeRequest]
    ) -> Mapping[int, TicketStatus]:
        """Fetch the states of the ServiceNow changes, creating missing ones."""
        client = ServiceNowClient(subscription, self.secret_ref(subscription))
        start_state = (
            subscription.options.get(START_STATE_OPTION, _DEFAULT_START_STATE).strip().casefold()
        )
        changes = client.fetch_states([get_correlation_id(request) for request in requests])
        statuses = {}
        for request in requests:
            if change := changes.get(get_correlation_id(request)):
                label, value = (str(change["state"][key]) for key in ("display_value", "value"))
                allows_start = start_state in {label.casefold(), value.casefold()}
                statuses[request.pk] = TicketStatus(
                    str(change["number"]["value"]), label, lets_begin=allows_start
                )
            else:
                created = client.create_change(request)
                statuses[request.pk] = TicketStatus(created["number"], "new", lets_begin=False)
        return statuses


CHANNEL: Final = ServiceNowGate()
