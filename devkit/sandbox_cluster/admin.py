"""The sandbox admin API at ``/sandbox/v1/``: inject faults, pause controllers, compact history."""

from http import HTTPStatus
from typing import Any

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from devkit.sandbox_cluster import errors
from devkit.sandbox_cluster.cluster import Cluster
from devkit.sandbox_cluster.requests import read_json


class AdminApi:
    """Endpoints that tests and the demo use to inject failures."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster

    def routes(self) -> list[Route]:
        return [
            Route("/sandbox/v1/faults", self.list_faults, methods=["GET"]),
            Route("/sandbox/v1/faults", self.add_fault, methods=["POST"]),
            Route("/sandbox/v1/faults", self.remove_all_faults, methods=["DELETE"]),
            Route("/sandbox/v1/faults/{fault_id}", self.remove_fault, methods=["DELETE"]),
            Route("/sandbox/v1/controller", self.set_paused, methods=["PUT"]),
            Route("/sandbox/v1/compact", self.compact, methods=["POST"]),
        ]

    async def list_faults(self, request: Request) -> Response:
        faults = [fault.as_json() for fault in self._cluster.faults.all()]
        return JSONResponse({"faults": faults, "paused": self._cluster.paused})

    async def add_fault(self, request: Request) -> Response:
        fault = self._cluster.faults.add(read_json(await request.body()))
        return JSONResponse(fault.as_json(), HTTPStatus.CREATED)

    async def remove_all_faults(self, request: Request) -> Response:
        self._cluster.faults.remove_all()
        return Response(status_code=HTTPStatus.NO_CONTENT)

    async def remove_fault(self, request: Request) -> Response:
        if not self._cluster.faults.remove(request.path_params["fault_id"]):
            raise errors.no_such_path()
        return Response(status_code=HTTPStatus.NO_CONTENT)

    async def set_paused(self, request: Request) -> Response:
        """Pause the controllers and the node with ``{"paused": true}``, or resume them with ``false``."""
        body: Any = read_json(await request.body())
        if not isinstance(body, dict) or not isinstance(body.get("paused"), bool):
            raise errors.bad_request("paused must be true or false")
        self._cluster.paused = body["paused"]
        self._cluster.store.wake()
        return JSONResponse({"paused": self._cluster.paused})

    async def compact(self, request: Request) -> Response:
        """Discard the change history, so that requests for older revisions return 410."""
        self._cluster.store.compact()
        return JSONResponse({"compacted": self._cluster.store.compacted})
