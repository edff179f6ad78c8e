"""Jenkins trigger. Passes the request ID as a build parameter and finds earlier builds by it.

The queue is read before the builds, so an item that starts in between is not missed. Jenkins drops
undeclared parameters, so a build without the parameter may belong to the request.
"""

import re
from collections.abc import Iterable, Mapping
from datetime import datetime
from http import HTTPStatus
from typing import Any, Final

from audit.outgoing import Answer
from models_registry.clients.triggers.asking import Tool, basic
from models_registry.clients.triggers.port import (
    Begun,
    Found,
    Order,
    Phase,
    Seen,
    ToolRefused,
    Trigger,
)
from models_registry.clients.triggers.traces import from_when, whose
from models_registry.models import TriggerKind

PARAMETER: Final = "GATEHOUSE_RETRAINING_REQUEST"
MOST_BUILDS: Final = 50
_PARAMETERS: Final = "actions[parameters[name,value]]"
_ITEM: Final = re.compile(r"/queue/item/([0-9]{1,18})/?\Z")


class JenkinsTrigger:
    """One job, such as ``https://jenkins.example/job/models/job/train-credit``."""

    name = "Jenkins"
    looks = True
    repeats = False

    def find(self, order: Order, since: datetime) -> Found:
        """Search the queue and the job's recent builds for the request ID."""
        client, earliest = _tool(order), from_when(since).timestamp() * 1000
        tree = f"items[id,inQueueSince,task[url],{_PARAMETERS}]"
        queue = client.mapping(client.get(f"{_root(order)}/queue/api/json", tree=tree)).get(
            "items", []
        )
        tree = f"builds[number,timestamp,{_PARAMETERS}]{{0,{MOST_BUILDS}}}"
        builds = client.mapping(client.get(f"{order.address}/api/json", tree=tree)).get(
            "builds", []
        )
        for item in queue:
            if _request_of(item) == order.own_id:
                return Found(_queued(str(item.get("id"))))
        for build in builds:
            if _request_of(build) == order.own_id:
                return Found(_built(order, build.get("number")))
        job_items = [item for item in queue if _is_of(item, order)]
        recent_builds = [build for build in builds if (build.get("timestamp") or 0) >= earliest]
        unidentified = sum(not _request_of(entry) for entry in (*job_items, *recent_builds))
        if unidentified or len(recent_builds) >= MOST_BUILDS:
            return Found(
                doubt=whose(self.name, "builds", unidentified or len(recent_builds))
                + f" Declare the parameter {PARAMETER} in the job."
            )
        return Found()

    def begin(self, order: Order) -> Begun:
        """Queue a parameterized build and return its queue item."""
        client = _tool(order)
        response = _build(client, order)
        if response.status == HTTPStatus.FORBIDDEN and "crumb" in response.text.lower():
            response = _build(client, order, **_crumb(client, order))
        if response.status == HTTPStatus.INTERNAL_SERVER_ERROR:
            _refuse_without_parameters(client, order)
        client.judge(response)
        item = _ITEM.search(response.headers.get("location", ""))
        return _queued(item[1]) if item else Begun()

    def look(self, order: Order, run_ref: Begun) -> Seen:
        """Return the status of the queue item or of the build it became."""
        client = _tool(order)
        ref_type, _, number = run_ref.run_id.partition("/")
        if ref_type == "build":
            return _of_build(client, order, run_ref, number)
        response = client.get(f"{_root(order)}/queue/item/{number}/api/json")
        if response.status == HTTPStatus.NOT_FOUND:
            # Jenkins forgets an item five minutes after it left the queue.
            return Seen(Phase.WAITING, "The Jenkins queue item has expired.", Begun())
        item = client.mapping(response)
        if item.get("cancelled"):
            return Seen(Phase.FAILED, "The build was canceled in the Jenkins queue.", run_ref)
        executable = item.get("executable")
        if isinstance(executable, dict) and executable.get("number"):
            return Seen(
                Phase.RUNNING,
                "The build is running in Jenkins.",
                _built(order, executable["number"]),
            )
        reason = "".join(char for char in str(item.get("why") or "") if char.isprintable())[:200]
        return Seen(Phase.WAITING, f"The build is queued in Jenkins. {reason}".strip(), run_ref)


def _tool(order: Order) -> Tool:
    is_pair = ":" in order.secret
    header = basic(order.secret) if is_pair else f"Bearer {order.secret}"
    return Tool(JenkinsTrigger.name, {"authorization": header})


def _root(order: Order) -> str:
    return order.address.partition("/job/")[0]


def _build(client: Tool, order: Order, **headers: str) -> Answer:
    fields = {**order.parameters, PARAMETER: order.own_id, "GATEHOUSE_MODEL": order.model}
    return client.post_form(f"{order.address}/buildWithParameters", fields, **headers)


def _refuse_without_parameters(client: Tool, order: Order) -> None:
    """Raise ``ToolRejected`` if the job has no parameters yet.

    Jenkins responds to such a job with an opaque server error
    (jenkins.model.ParameterizedJobMixIn.doBuildWithParameters). It learns a Jenkinsfile's
    parameters from the first build.
    """
    tree = "property[parameterDefinitions[name]]"
    properties = (
        client.mapping(client.get(f"{order.address}/api/json", tree=tree)).get("property") or []
    )
    if not any((job_property or {}).get("parameterDefinitions") for job_property in properties):
        raise ToolRefused(
            "The Jenkins job has no parameters yet. Run it once in Jenkins to load the "
            "parameters from the Jenkinsfile, then request retraining again."
        )


def _crumb(client: Tool, order: Order) -> dict[str, str]:
    """Return the headers for a CSRF crumb and its session.

    Jenkins requires a crumb with a password, but not with an API token.
    """
    response = client.get(f"{_root(order)}/crumbIssuer/api/json")
    crumb = client.mapping(response)
    cookie = response.headers.get("set-cookie", "").partition(";")[0]
    return {str(crumb.get("crumbRequestField")): str(crumb.get("crumb")), "cookie": cookie}


def _request_of(item: Mapping[str, Any]) -> str:
    return next(
        (str(pair.get("value")) for pair in _pairs(item) if pair.get("name") == PARAMETER), ""
    )


def _pairs(item: Mapping[str, Any]) -> Iterable[Mapping[str, Any]]:
    for action in item.get("actions") or []:
        yield from (action or {}).get("parameters") or []


def _is_of(item: Mapping[str, Any], order: Order) -> bool:
    """Return whether a queue item belongs to the job. Jenkins may report a different host name."""
    url = str((item.get("task") or {}).get("url") or "").rstrip("/")
    return url.partition("/job/")[2] == order.address.partition("/job/")[2]


def _queued(number: str) -> Begun:
    return Begun(f"queue/{number}")


def _built(order: Order, number: object) -> Begun:
    return Begun(f"build/{number}", f"{order.address}/{number}/")


def _of_build(client: Tool, order: Order, run_ref: Begun, number: str) -> Seen:
    response = client.get(f"{order.address}/{number}/api/json", tree="building,result")
    if response.status == HTTPStatus.NOT_FOUND:
        return Seen(Phase.FAILED, "The build was deleted in Jenkins.", run_ref)
    build = client.mapping(response)
    result = str(build.get("result") or "")[:40]
    if build.get("building") or not result:
        return Seen(Phase.RUNNING, "The build is running in Jenkins.", run_ref)
    if result in {"SUCCESS", "UNSTABLE"}:
        return Seen(Phase.SUCCEEDED, f"The build ended in Jenkins: {result}.", run_ref)
    return Seen(Phase.FAILED, f"The build ended in Jenkins: {result}.", run_ref)


TRIGGERS: Final[dict[str, Trigger]] = {TriggerKind.JENKINS: JenkinsTrigger()}
