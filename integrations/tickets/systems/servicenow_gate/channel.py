"""Use ServiceNow as an external approval gate.

The ServiceNow change is created when approvals are requested, so both reviews run in parallel.
Deployment starts once the request is approved and the change is in the *Implement* state. That is
the default label; an option can name another state.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from integrations.calling import Away, Gone
from integrations.notifications.message import Message
from integrations.notifications.models import Subscription
from integrations.tickets.deciding import DecidingChannel, Said
from integrations.tickets.subject import name_of
from integrations.tickets.systems.servicenow.channel import ServiceNow
from integrations.tickets.systems.servicenow.instance import BEGINS_IN, Instance
from releases.models import ChangeRequest

_IMPLEMENT: Final = "Implement"


class ServiceNowGate(ServiceNow, DecidingChannel):
    """Mirrors changes like ``ServiceNow``, and blocks the start until their state allows it."""

    name = "servicenow-gate"
    title = "ServiceNow (approval gate)"
    system = "ServiceNow"
    help = (
        f"{ServiceNow.help} Deployment starts when the ServiceNow change is in the Implement "
        f"state. Use the {BEGINS_IN} option to choose another state. Rollbacks and emergency "
        "changes do not wait."
    )
    position = 61

    def send(
        self, subscription: Subscription, messages: Sequence[Message], *, joined_id: str
    ) -> str:
        """Send the update, but never end the subscription, which would remove the gate."""
        try:
            return super().send(subscription, messages, joined_id=joined_id)
        except Gone as error:
            raise Away(error.sentence) from error

    def ask(
        self, subscription: Subscription, requests: Sequence[ChangeRequest]
    ) -> Mapping[int, Said]:
        """Fetch the states of the ServiceNow changes, creating missing ones."""
        client = Instance(subscription, self.secret_ref(subscription))
        start_state = subscription.options.get(BEGINS_IN, _IMPLEMENT).strip().casefold()
        changes = client.states([name_of(request) for request in requests])
        statuses = {}
        for request in requests:
            if change := changes.get(name_of(request)):
                label, value = (str(change["state"][key]) for key in ("display_value", "value"))
                allows_start = start_state in {label.casefold(), value.casefold()}
                statuses[request.pk] = Said(
                    str(change["number"]["value"]), label, lets_begin=allows_start
                )
            else:
                created = client.create(request)
                statuses[request.pk] = Said(created["number"], "new", lets_begin=False)
        return statuses


CHANNEL: Final = ServiceNowGate()
