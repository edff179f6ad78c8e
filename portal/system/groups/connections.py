"""Status of connections to CI systems, Git providers and ticket systems."""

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
        yield _failing(gate, f"CI gate for {gate.project.name} in {gate.system}", url)
    for repository in Repository.objects.filter(ended_at=None, failures__gt=0).select_related(
        "project"
    ):
        yield _failing(
            repository,
            str(repository),
            reverse("forges:repositories", args=[repository.project.slug]),
        )
    for system in DecidingSystem.objects.filter(subscription__ended_at=None, failures__gt=0):
        url = reverse("notifications:subscription", args=[system.subscription_id])
        yield _failing(system, f"Ticket system for subscription {system.subscription_id}", url)


def _failing(connection: Lane, name: str, url: str) -> Part:
    next_step = "Check the URL and secret. Gatehouse retries automatically."
    return Part(name=name, how=How.BAD, sentence=connection.trouble, next_step=next_step, url=url)


GROUP: Final = Group(
    title="CI systems, Git providers and ticket systems",
    position=65,
    parts=_parts,
    nothing="No failing connections.",
)
