"""Clusters, by the places on them that are in trouble."""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from django.urls import reverse

from deployments.models import Cluster, Target, TargetAnswer
from deployments.observation.present import NO_WATCHER, NOT_YET, seen_in
from portal.system.part import Group, How, Part

_NO_TROUBLE: Final = ("", NOT_YET, NO_WATCHER)
"""What the cluster is not to blame for."""


def _parts() -> Iterator[Part]:
    targets = Target.objects.filter(
        cluster__isnull=False, environment__retired_at=None
    ).select_related("environment__project", "last_test")
    by_cluster = defaultdict(list)
    for target in targets:
        by_cluster[target.cluster_id].append(target)
    seen = seen_in(each.environment_id for found in by_cluster.values() for each in found)
    for cluster in Cluster.objects.all():
        troubles = []
        for target in by_cluster[cluster.pk]:
            test = getattr(target, "last_test", None)
            if test is not None and test.result in {TargetAnswer.REFUSED, TargetAnswer.NO_ANSWER}:
                troubles.append((target, test.sentence))
            elif seen[target.environment_id].why_not not in _NO_TROUBLE:
                troubles.append((target, seen[target.environment_id].why_not))
        if not troubles:
            used = len(by_cluster[cluster.pk])
            sentence = f"{used} environments are on it." if used != 1 else "1 environment is on it."
            yield Part(name=cluster.name, how=How.GOOD, sentence=sentence)
        for target, sentence in troubles:
            place = target.environment
            yield Part(
                name=f"{cluster.name}: {place.project.name} {place.name}",
                how=How.BAD,
                sentence=sentence,
                next_step="Put it right, then test the target on the environment's page.",
                url=reverse("deployments:environment", args=[place.project.slug, place.name]),
            )


GROUP: Final = Group(
    title="Clusters", position=30, parts=_parts, nothing="No cluster is entered yet."
)
