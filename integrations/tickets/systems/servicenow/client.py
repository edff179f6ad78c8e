"""Client for ServiceNow's Change Management API and Table API.

Column names are the same on all instances, but their choices vary.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

import orjson

from catalog.secrets.reference import SecretRef
from integrations.notifications.message import build_absolute_url, truncate_text
from integrations.notifications.models import Subscription
from integrations.outbound.client import TransientError, send_request
from integrations.tickets.authorization import build_authorization_header
from integrations.tickets.correlation import get_correlation_id
from releases.changes.list_rows import get_change_request_url
from releases.models import ChangeKind, ChangeRequest

PLACEHOLDERS: Final = ("change_request", "project", "environment", "release", "reason", "url")
START_STATE_OPTION: Final = "begins_in"
"""An option that is not a column: the ticket state that allows a change to start."""


class ServiceNowClient:
    """Calls the ServiceNow instance of a subscription."""

    def __init__(self, subscription: Subscription, secret: SecretRef) -> None:
        self._subscription, self._site = subscription, subscription.address.rstrip("/")
        self._headers = {
            "authorization": build_authorization_header(secret),
            "accept": "application/json",
        }

    def find_change(self, name: str) -> dict[str, str] | None:
        """Find a change by correlation ID, even if the response to its creation was lost."""
        query = f"sysparm_query=correlation_id={quote(name)}&sysparm_fields=sys_id,number&sysparm_limit=1"
        changes = self._call("GET", f"/api/now/table/change_request?{query}", b"")
        return changes[0] if isinstance(changes, list) and changes else None

    def create_change(self, request: ChangeRequest) -> dict[str, str]:
        """Create the change and return its ``sys_id`` and number."""
        kind = "emergency" if request.kind == ChangeKind.EMERGENCY else "normal"
        columns = render_columns(self._subscription.options, get_placeholder_values(request))
        body = {
            **columns,
            "correlation_id": get_correlation_id(request),
            "correlation_display": "Gatehouse",
        }
        created = self._call("POST", f"/api/sn_chg_rest/change/{kind}", body)
        try:
            return {name: str(created[name]["value"]) for name in ("sys_id", "number")}
        except (KeyError, TypeError) as error:
            raise TransientError(
                "The ServiceNow response does not identify the created change."
            ) from error

    def fetch_states(self, names: Sequence[str]) -> dict[str, dict[str, dict[str, str]]]:
        """Return changes by correlation ID, each column with its value and display value."""
        # The IN operator of encoded queries takes comma-separated values without spaces.
        query = f"sysparm_query=correlation_idIN{quote(','.join(names))}&sysparm_display_value=all"
        query += f"&sysparm_fields=number,state,correlation_id&sysparm_limit={len(names)}"
        changes = self._call("GET", f"/api/now/table/change_request?{query}", b"")
        try:
            return {change["correlation_id"]["value"]: change for change in changes}
        except (KeyError, TypeError) as error:
            raise TransientError(
                "The ServiceNow response does not include the states of the changes."
            ) from error

    def update_change(self, sys_id: str, columns: Mapping[str, Any]) -> None:
        self._call("PATCH", f"/api/sn_chg_rest/change/{quote(sys_id, safe='')}", dict(columns))

    def _call(self, method: str, path: str, body: Any) -> Any:
        hidden = [self._headers["authorization"]]
        response = send_request(
            f"{self._site}{path}",
            body,
            self._headers,
            method=method,
            final=() if method == "GET" else (400, 403),
            hidden=hidden,
        )
        try:
            return orjson.loads(response.content).get("result")
        except (orjson.JSONDecodeError, AttributeError) as error:
            # A hibernating instance returns an HTML page with status 200.
            raise TransientError(
                "The response is not from the ServiceNow API. Check that the instance is not hibernating."
            ) from error


def get_placeholder_values(request: ChangeRequest) -> dict[str, str]:
    """Return the placeholder values for column templates."""
    return {
        "change_request": request.label,
        "project": request.project.name,
        "environment": request.environment.name,
        "release": request.release.version,
        "reason": request.reason,
        "url": build_absolute_url(get_change_request_url(request.number)),
    }


def render_columns(options: Mapping[str, str], values: Mapping[str, str]) -> dict[str, str]:
    """Return the default columns, overridden by the subscription's options."""
    defaults = {
        "short_description": "{change_request}: {release} to {environment} ({project})",
        "description": "{reason}\n\n{url}",
    }
    return {
        column: truncate_text(value.format_map(values), 4000)
        for column, value in {**defaults, **options}.items()
        if column != START_STATE_OPTION
    }
