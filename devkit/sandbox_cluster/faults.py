"""Fault injection for images, models, routes and API requests.

Image faults match by digest or repository. So that demos need no admin call, a repository whose
last path segment starts with ``broken-`` gets the fault in ``FAULTS_BY_PREFIX``.
"""

import time
import uuid
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from typing import Any

from devkit.sandbox_cluster.errors import bad_request
from devkit.sandbox_cluster.images import Image

MODEL_FAULT_KINDS = ("model_load",)
ROUTE_FAULT_KINDS = ("no_routes", "unsplit_routes")
"""Faults that simulate a KServe configuration or version. See ``controllers/inference_routes.py``."""
IMAGE_FAULT_KINDS = (
    "image_pull",
    "crash_loop",
    "short_lived",
    "never_ready",
    "wrong_digest",
    "other_name",
    "failing_requests",
)
API_FAULT_KINDS = ("hang", "error", "close", "slow")
ALL_FAULT_KINDS = (*IMAGE_FAULT_KINDS, *MODEL_FAULT_KINDS, *ROUTE_FAULT_KINDS, *API_FAULT_KINDS)

FAULTS_BY_PREFIX = {
    "broken-image": "image_pull",
    "broken-crash": "crash_loop",
    "broken-ready": "never_ready",
    "broken-digest": "wrong_digest",
    "broken-soon": "short_lived",
    "broken-answers": "failing_requests",
}
"""Fault kinds by repository name prefix. Any other ``broken-`` name causes a crash loop."""

_STRING_FIELDS = ("repository", "digest", "address", "message", "method", "path")
_NUMBER_FIELDS = ("exit_code", "status", "requests", "seconds", "delay")


@dataclass
class Fault:
    """An injected fault. An empty ``repository`` and ``digest`` match no image."""

    kind: str
    repository: str = ""
    """An image repository, or its last path segment."""
    digest: str = ""
    address: str = ""
    """A substring of a model's storage URI."""
    message: str = ""
    exit_code: int = 1
    status: int = 503
    """The HTTP status that an ``error`` fault returns, such as 500, 503 or 429."""
    requests: int | None = None
    """The number of requests after which an API fault ends."""
    seconds: float | None = None
    """The time after which the fault ends. With neither limit, it lasts until it is deleted."""
    delay: float = 1.0
    """The response delay of ``slow``, or the run time of ``short_lived``, in seconds."""
    method: str = ""
    path: str = ""
    """An API fault affects only requests that use ``method`` and whose path contains this text."""
    id: str = field(default_factory=lambda: uuid.uuid4().hex[:12])
    ends_at: float | None = None

    def matches_image(self, image: Image) -> bool:
        if self.kind not in IMAGE_FAULT_KINDS:
            return False
        if self.digest:
            return self.digest == image.digest
        repository = image.repository
        return bool(self.repository) and self.repository in {
            repository,
            repository.rpartition("/")[2],
        }

    def matches_model(self, address: str) -> bool:
        return self.kind in MODEL_FAULT_KINDS and self.address in address

    def matches_request(self, method: str, path: str) -> bool:
        if self.kind not in API_FAULT_KINDS:
            return False
        return self.method.upper() in {"", method} and self.path in path

    def as_json(self) -> dict[str, Any]:
        return {name: value for name, value in asdict(self).items() if name != "ends_at"}


class FaultRegistry:
    """The active faults."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._faults: dict[str, Fault] = {}

    def add(self, body: Any) -> Fault:
        """Add a fault from the body of ``POST /sandbox/v1/faults``. Raise 400 if it is invalid."""
        fault = _parse_fault(body)
        if fault.seconds is not None:
            fault.ends_at = self._clock() + fault.seconds
        self._faults[fault.id] = fault
        return fault

    def remove(self, fault_id: str) -> bool:
        return self._faults.pop(fault_id, None) is not None

    def remove_all(self) -> None:
        self._faults.clear()

    def all(self) -> list[Fault]:
        current_time = self._clock()
        expired_ids = [
            fault.id
            for fault in self._faults.values()
            if fault.ends_at is not None and fault.ends_at < current_time
        ]
        for fault_id in expired_ids:
            del self._faults[fault_id]
        return list(self._faults.values())

    def has(self, kind: str) -> bool:
        return any(fault.kind == kind for fault in self.all())

    def find_for_image(self, image: Image) -> Fault | None:
        """Return the fault for an image. Injected faults take precedence over name prefixes."""
        for fault in self.all():
            if fault.matches_image(image):
                return fault
        name = image.repository.rpartition("/")[2]
        if not name.startswith("broken-"):
            return None
        kinds = (kind for prefix, kind in FAULTS_BY_PREFIX.items() if name.startswith(prefix))
        return Fault(next(kinds, "crash_loop"))

    def find_for_model(self, address: str) -> Fault | None:
        """Return the fault that prevents a model from loading. Local paths always fail."""
        for fault in self.all():
            if fault.matches_model(address):
                return fault
        if "://" not in address:
            return Fault("model_load", message=f"Local path {address} does not exist.")
        if "/broken-" in address:
            return Fault(
                "model_load", message=f"Failed to fetch model. No model found in {address}."
            )
        return None

    def consume_for_request(self, method: str, path: str) -> Fault | None:
        """Return the fault for a request and count the request against the fault's limit."""
        for fault in self.all():
            if fault.matches_request(method, path):
                if fault.requests is not None:
                    fault.requests -= 1
                    if fault.requests <= 0:
                        self.remove(fault.id)
                return fault
        return None


def _parse_fault(body: Any) -> Fault:
    _check_fields(body)
    if body["kind"] in IMAGE_FAULT_KINDS and not (body.get("repository") or body.get("digest")):
        raise bad_request("an image fault needs a repository or a digest")
    if body["kind"] in MODEL_FAULT_KINDS and not body.get("address"):
        raise bad_request("a model fault needs an address")
    return Fault(**body)


def _check_fields(body: Any) -> None:
    if not isinstance(body, dict) or body.get("kind") not in ALL_FAULT_KINDS:
        raise bad_request(f"kind must be one of {', '.join(ALL_FAULT_KINDS)}")
    unknown = set(body) - {"kind", *_STRING_FIELDS, *_NUMBER_FIELDS}
    if unknown:
        raise bad_request(f"unknown fields: {', '.join(sorted(unknown))}")
    for name in _STRING_FIELDS:
        if not isinstance(body.get(name, ""), str):
            raise bad_request(f"{name} must be a string")
    for name in _NUMBER_FIELDS:
        value = body.get(name, 0)
        if not isinstance(value, int | float) or isinstance(value, bool) or value < 0:
            raise bad_request(f"{name} must be a number of zero or more")
