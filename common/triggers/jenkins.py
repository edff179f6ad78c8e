"""Jenkins trigger. Passes the request ID as a build parameter and finds earlier builds by it.

The queue is read before the builds, so an item that starts in between is not missed. Jenkins drops
undeclared parameters, so a build without the parameter may belong to the request.
"""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from common.http.guard import OutboundResponse
from common.triggers.base import (
    Job,
    RunLookup,
    RunPhase,
    RunRef,
    RunStatus,
    Trigger,
    TriggerRejected,
)
from common.triggers.http_client import TriggerClient, build_basic_auth
from common.triggers.kinds import TriggerKind
from common.triggers.run_matching import (
    describe_unidentified_runs,
    get_search_start,
)

MAX_BUILDS: Final = 50
_PARAMETERS: Final = "actions[parameters[name,value]]"
_QUEUE_ITEM_PATH: Final = re.compile(r"/queue/item/([0-9]{1,18})/?\Z")


class JenkinsTrigger:
    """One job, such as ``https://jenkins.example/job/models/job/train-credit``."""

    name = "Jenkins"
    supports_polling = True
    is_idempotent = False

    def find(self, job: Job, since: datetime) -> RunLookup:
        """Search the queue and the job's recent builds for the request ID."""
        client, earliest = _build_client(job), get_search_start(since).timestamp() * 1000
        tree = f"items[id,inQueueSince,task[url],{_PARAMETERS}]"
        queue = client.parse_object(
            client.get(f"{_get_base_url(job)}/queue/api/json", tree=tree)
        ).get("items", [])
        tree = f"builds[number,timestamp,{_PARAMETERS}]{{0,{MAX_BUILDS}}}"
        builds = client.parse_object(client.get(f"{job.address}/api/json", tree=tree)).get(
            "builds", []
        )
        for item in queue:
            if _get_request_id(item, job) == job.own_id:
                return RunLookup(_queue_item_ref(str(item.get("id"))))
        for build in builds:
            if _get_request_id(build, job) == job.own_id:
                return RunLookup(_build_ref(job, build.get("number")))
        job_items = [item for item in queue if _belongs_to_job(item, job)]
        recent_builds = [build for build in builds if (build.get("timestamp") or 0) >= earliest]
        unidentified = sum(
            not _get_request_id(entry, job) for entry in (*job_items, *recent_builds)
        )
        if unidentified or len(recent_builds) >= MAX_BUILDS:
            return RunLookup(
                doubt=describe_unidentified_runs(
                    self.name, "builds", unidentified or len(recent_builds)
                )
                + f" Declare the parameter {job.id_variable} in the job."
            )
        return RunLookup()

    def begin(self, job: Job) -> RunRef:
        """Queue a parameterized build and return its queue item."""
        client = _build_client(job)
        response = _post_build(client, job)
        if response.status == HTTPStatus.FORBIDDEN and "crumb" in response.text.lower():
            response = _post_build(client, job, **_get_crumb_headers(client, job))
        if response.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            _check_job_has_parameters(client, job)
        client.check_status(response)
        item = _QUEUE_ITEM_PATH.search(response.headers.get("location", ""))
        return _queue_item_ref(item[1]) if item else RunRef()

    def get_status(self, job: Job, run_ref: RunRef) -> RunStatus:
        """Return the status of the queue item or of the build it became."""
        client = _build_client(job)
        ref_type, _, number = run_ref.run_id.partition("/")
        if ref_type == "build":
            return _get_build_status(client, job, run_ref, number)
        response = client.get(f"{_get_base_url(job)}/queue/item/{number}/api/json")
        if response.status == HTTPStatus.NOT_FOUND:
            # Jenkins forgets an item five minutes after it left the queue.
            return RunStatus(RunPhase.WAITING, "The Jenkins queue item has expired.", RunRef())
        item = client.parse_object(response)
        if item.get("cancelled"):
            return RunStatus(
                RunPhase.FAILED, "The build was canceled in the Jenkins queue.", run_ref
            )
        executable = item.get("executable")
        if isinstance(executable, dict) and executable.get("number"):
            return RunStatus(
                RunPhase.RUNNING,
                "The build is running in Jenkins.",
                _build_ref(job, executable["number"]),
            )
        reason = "".join(char for char in str(item.get("why") or "") if char.isprintable())[:200]
        return RunStatus(
            RunPhase.WAITING, f"The build is queued in Jenkins. {reason}".strip(), run_ref
        )


def _build_client(job: Job) -> TriggerClient:
    is_pair = ":" in job.secret
    header = build_basic_auth(job.secret) if is_pair else f"Bearer {job.secret}"
    return TriggerClient(JenkinsTrigger.name, {"authorization": header})


def _get_base_url(job: Job) -> str:
    return job.address.partition("/job/")[0]


def _post_build(client: TriggerClient, job: Job, **headers: str) -> OutboundResponse:
    return client.post_form(f"{job.address}/buildWithParameters", job.as_variables(), **headers)


def _check_job_has_parameters(client: TriggerClient, job: Job) -> None:
    """Raise ``TriggerRejected`` if the job has no parameters yet.

    Jenkins responds to such a job with an opaque server error
    (jenkins.model.ParameterizedJobMixIn.doBuildWithParameters). It learns a Jenkinsfile's
    parameters from the first build.
    """
    tree = "property[parameterDefinitions[name]]"
    properties = (
        client.parse_object(client.get(f"{job.address}/api/json", tree=tree)).get("property") or []
    )
    if not any((job_property or {}).get("parameterDefinitions") for job_property in properties):
        raise TriggerRejected(
            "The Jenkins job has no parameters yet. Run it once in Jenkins to load the "
            "parameters from the Jenkinsfile, then try again."
        )


def _get_crumb_headers(client: TriggerClient, job: Job) -> dict[str, str]:
    """Return the headers for a CSRF crumb and its session.

    Jenkins requires a crumb with a password, but not with an API token.
    """
    response = client.get(f"{_get_base_url(job)}/crumbIssuer/api/json")
    crumb = client.parse_object(response)
    cookie = response.headers.get("set-cookie", "").partition(";")[0]
    return {str(crumb.get("crumbRequestField")): str(crumb.get("crumb")), "cookie": cookie}


def _get_request_id(item: Mapping[str, Any], job: Job) -> str:
    return next(
        (
            str(pair.get("value"))
            for pair in _iter_parameters(item)
            if pair.get("name") == job.id_variable
        ),
        "",
    )


def _iter_parameters(item: Mapping[str, Any]) -> Iterable[Mapping[str, Any]]:
    for action in item.get("actions") or []:
        yield from (action or {}).get("parameters") or []


def _belongs_to_job(item: Mapping[str, Any], job: Job) -> bool:
    """Return whether a queue item belongs to the job. Jenkins may report a different host name."""
    url = str((item.get("task") or {}).get("url") or "").rstrip("/")
    return url.partition("/job/")[2] == job.address.partition("/job/")[2]


def _queue_item_ref(number: str) -> RunRef:
    return RunRef(f"queue/{number}")


def _build_ref(job: Job, number: object) -> RunRef:
    return RunRef(f"build/{number}", f"{job.address}/{number}/")


def _get_build_status(client: TriggerClient, job: Job, run_ref: RunRef, number: str) -> RunStatus:
    response = client.get(f"{job.address}/{number}/api/json", tree="building,result")
    if response.status == HTTPStatus.NOT_FOUND:
        return RunStatus(RunPhase.FAILED, "The build was deleted in Jenkins.", run_ref)
    build = client.parse_object(response)
    result = str(build.get("result") or "")[:40]
    if build.get("building") or not result:
        return RunStatus(RunPhase.RUNNING, "The build is running in Jenkins.", run_ref)
    if result in {"SUCCESS", "UNSTABLE"}:
        return RunStatus(RunPhase.SUCCEEDED, f"The build ended in Jenkins: {result}.", run_ref)
    return RunStatus(RunPhase.FAILED, f"The build ended in Jenkins: {result}.", run_ref)


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.JENKINS: JenkinsTrigger()}
