"""Find out whether the policy activations of version 0.5.0 and earlier weakened anything."""

from collections import defaultdict

from django.db.models import OuterRef, Subquery

from releases.models import PolicyActivation, PolicyVersion
from releases.policy.baselines.effective import EffectivePolicy
from releases.protection.policy_strictness import is_at_least_as_strict


def compare_older_activations() -> None:
    """Compare each with the one that it replaced. One query if there are none."""
    earlier = PolicyActivation.objects.filter(
        environment=OuterRef("environment"), pk__lt=OuterRef("pk")
    )
    groups = defaultdict(list)
    for pk, *pair in PolicyActivation.objects.filter(is_stricter=None).values_list(
        "pk", "policy_version", Subquery(earlier.order_by("-pk").values("policy_version")[:1])
    ):
        groups[tuple(pair)].append(pk)
    versions = PolicyVersion.objects.select_related("policy").in_bulk(
        {pk for pair in groups for pk in pair if pk}
    )
    for (new, old), ids in groups.items():
        is_stricter = old is not None and is_at_least_as_strict(
            EffectivePolicy.of(versions[new], ()), EffectivePolicy.of(versions[old], ())
        )
        PolicyActivation.objects.filter(pk__in=ids).update(is_stricter=is_stricter)
