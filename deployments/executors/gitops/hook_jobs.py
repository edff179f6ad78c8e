"""Confirm the result of the Jobs that Argo CD ran as hooks.

If its cache lags, Argo CD takes the previous Job's result for that of a new hook with the same name,
and reports a successful sync (argoproj/argo-cd issue 10077).
"""

from collections.abc import Sequence

from deployments.clients.cluster import ClusterAccessDenied
from deployments.clients.cluster_objects import get_condition
from deployments.clients.object_client import ObjectClient
from deployments.executors.gitops.reconcilers import Resource
from deployments.executors.kubernetes.cluster_errors import translate_cluster_errors
from deployments.executors.kubernetes.clusters import get_cluster_client
from deployments.executors.port import PermanentError
from deployments.executors.work import Work
from deployments.models import DeploymentStep


def confirm_hook_jobs(work: Work, step: DeploymentStep, jobs: Sequence[Resource]) -> str:
    """Suspend until the Jobs in the target's namespace complete. Return a warning if they cannot be read.

    Raises:
        PermanentError: a Job failed or did not complete in time.
    """
    names = [job.name for job in jobs if job.namespace == work.target.namespace]
    if not names or work.target.cluster is None:
        return ""
    with translate_cluster_errors(work):
        client = ObjectClient.from_cluster(get_cluster_client(work.target))
        try:
            for name in names:
                _require_completion(work, step, client, name)
        except ClusterAccessDenied:
            return "Its hooks were not confirmed, because Gatehouse's account may not get Jobs."
    return ""


def _require_completion(work: Work, step: DeploymentStep, client: ObjectClient, name: str) -> None:
    path = f"/apis/batch/v1/namespaces/{work.target.namespace}/jobs/{name}"
    job = client.get(path, about=f"the hook Job {name}")
    if job is None:  # removed by its deletion policy or time to live
        return
    if get_condition(job, "Complete").get("status") == "True":
        return
    failure = get_condition(job, "Failed")
    if failure.get("status") == "True":
        raise PermanentError(
            f"Argo CD reported success, but the hook Job {name} failed: {failure.get('message')}."
        )
    if work.is_past_deadline:
        raise PermanentError(f"The hook Job {name} did not complete before the timeout.")
    work.suspend(step, f"Waiting for the hook Job {name}.")
