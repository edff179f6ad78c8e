"""CI systems, forges and ticket systems that the notifier calls."""

from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from integrations.deployment_gates.models import GateConnection
from integrations.forges.models import Repository
from integrations.lane import Lane
from integrations.tickets.models import DecidingSystem
from portal.system.part import Group, How, Part


def _parts() -> Iterator[Part]:
    for gate in GateConnection.objects.filter(ended_at=None, failures__gt=0).select_related(
        "project"
    ):
        url = reverse("deployment_gates:gates", args=[gate.project.slug])
        yield _failing(gate, f"Gate of {gate.project.name} in {gate.system}", url)
    for each in Repository.objects.filter(ended_at=None, failures__gt=0).select_related("project"):
        yield _failing(each, str(each), reverse("forges:repositories", args=[each.project.slug]))
    for system in DecidingSystem.objects.filter(subscription__ended_at=None, failures__gt=0):
        url = reverse("notifications:subscription", args=[system.subscription_id])
        yield _failing(system, f"Tickets of subscription {system.subscription_id}", url)


def _failing(connection: Lane, name: str, url: str) -> Part:
    next_step = "Check its address and its secret. It is called again by itself."
    return Part(name=name, how=How.BAD, sentence=connection.trouble, next_step=next_step, url=url)


GROUP: Final = Group(
    title="CI systems, forges and tickets",
    position=65,
    parts=_parts,
    nothing="No call to one fails.",
)
