"""ServiceNow as the one who decides when a change begins.

Their change is made when people here are asked to sign, so that both decide at the same time. Ours begins
when everybody has signed and theirs is in the state *Implement*. That is its label in an instance as it is
delivered; others name theirs among the options.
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
    """The record that the other channel keeps there, and its state holds the start."""

    name = "servicenow-gate"
    title = "ServiceNow, which decides when a change begins"
    system = "ServiceNow"
    help = (
        f"{ServiceNow.help} A change here begins when theirs is in the state Implement; {BEGINS_IN} among "
        "the options names another one. Rollbacks and emergencies do not wait."
    )
    position = 61

    def send(self, to: Subscription, messages: Sequence[Message], *, joined_id: str) -> str:
        """Tell it, and never take an answer for the end: nothing would wait for it any more."""
        try:
            return super().send(to, messages, joined_id=joined_id)
        except Gone as gone:
            raise Away(gone.sentence) from gone

    def ask(self, to: Subscription, requests: Sequence[ChangeRequest]) -> Mapping[int, Said]:
        """Read the states of their changes."""
        instance = Instance(to, self.secret_ref(to))
        begins_in = to.options.get(BEGINS_IN, _IMPLEMENT).strip().casefold()
        found = instance.states([name_of(each) for each in requests])
        said = {}
        for request in requests:
            if there := found.get(name_of(request)):
                label, value = (str(there["state"][key]) for key in ("display_value", "value"))
                lets = begins_in in {label.casefold(), value.casefold()}
                said[request.pk] = Said(str(there["number"]["value"]), label, lets_begin=lets)
            else:
                made = instance.create(request)
                said[request.pk] = Said(made["number"], "new", lets_begin=False)
        return said


CHANNEL: Final = ServiceNowGate()
