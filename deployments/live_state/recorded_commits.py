"""The commits that GitOps deployments created."""

from collections.abc import Collection

from django.db.models import Q

from deployments.models import DeploymentStep


def find_recorded_commits(ids: Collection[str]) -> set[str]:
    """Return those that Gatehouse pushed, or that its pull requests were merged as; one query.

    All projects count, because they can share a repository. Without a pull request, ``landed`` can be
    someone else's commit that already had the change.
    """
    steps = DeploymentStep.objects.filter(
        Q(record__attempts__has_any_keys=list(ids))
        | Q(record__has_key="pull", record__landed__in=list(ids))
    )
    recorded = set()
    for record in steps.values_list("record", flat=True):
        recorded.update(record.get("attempts", ()))
        if "pull" in record:
            recorded.add(record.get("landed"))
    return recorded & set(ids)
