"""Calls of an instance of ServiceNow: the Change Management API and the Table API.

A column's name is the same everywhere, its choices differ per installation.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import quote

import orjson

from catalog.secrets.reference import SecretRef
from integrations.calling import Away, call
from integrations.notifications.message import page, shortened
from integrations.notifications.models import Subscription
from integrations.tickets.authorization import authorization
from integrations.tickets.subject import name_of
from releases.models import ChangeKind, ChangeRequest
from releases.rows import address_of

FACTS: Final = ("change_request", "project", "environment", "release", "reason", "url")
BEGINS_IN: Final = "begins_in"
"""Among the options no column: the state in which a change begins, where the instance decides."""


class Instance:
    """Whom a subscription names, and as whom it calls."""

    def __init__(self, to: Subscription, secret: SecretRef) -> None:
        self._to, self._site = to, to.address.rstrip("/")
        self._headers = {"authorization": authorization(secret), "accept": "application/json"}

    def find(self, name: str) -> dict[str, str] | None:
        """Return the change that has our name, also one whose creation was never answered."""
        query = f"sysparm_query=correlation_id={quote(name)}&sysparm_fields=sys_id,number&sysparm_limit=1"
        found = self._call("GET", f"/api/now/table/change_request?{query}", b"")
        return found[0] if isinstance(found, list) and found else None

    def create(self, request: ChangeRequest) -> dict[str, str]:
        """Make the change; return its id there and its number."""
        kind = "emergency" if request.kind == ChangeKind.EMERGENCY else "normal"
        columns = columns_of(self._to.options, facts_of(request))
        body = {**columns, "correlation_id": name_of(request), "correlation_display": "Gatehouse"}
        made = self._call("POST", f"/api/sn_chg_rest/change/{kind}", body)
        try:
            return {name: str(made[name]["value"]) for name in ("sys_id", "number")}
        except (KeyError, TypeError) as error:
            raise Away("ServiceNow did not say which change it made.") from error

    def states(self, names: Sequence[str]) -> dict[str, dict[str, dict[str, str]]]:
        """Return by our names what it has of them: each column with its value and the label of that."""
        # The operator IN of encoded queries: no space around it, commas between.
        query = f"sysparm_query=correlation_idIN{quote(','.join(names))}&sysparm_display_value=all"
        query += f"&sysparm_fields=number,state,correlation_id&sysparm_limit={len(names)}"
        found = self._call("GET", f"/api/now/table/change_request?{query}", b"")
        try:
            return {each["correlation_id"]["value"]: each for each in found}
        except (KeyError, TypeError) as error:
            raise Away("ServiceNow did not say what state its changes are in.") from error

    def write(self, sys_id: str, columns: Mapping[str, Any]) -> None:
        """Change some columns of a change."""
        self._call("PATCH", f"/api/sn_chg_rest/change/{quote(sys_id, safe='')}", dict(columns))

    def _call(self, method: str, path: str, body: Any) -> Any:
        hidden = [self._headers["authorization"]]
        answer = call(
            f"{self._site}{path}",
            body,
            self._headers,
            method=method,
            final=() if method == "GET" else (400, 403),
            hidden=hidden,
        )
        try:
            return orjson.loads(answer.content).get("result")
        except (orjson.JSONDecodeError, AttributeError) as error:
            # An instance that sleeps answers 200 with a page.
            raise Away("This is no answer of ServiceNow's API. Is the instance awake?") from error


def facts_of(request: ChangeRequest) -> dict[str, str]:
    """Return what may stand in a column."""
    return {
        "change_request": request.label,
        "project": request.project.name,
        "environment": request.environment.name,
        "release": request.release.version,
        "reason": request.reason,
        "url": page(address_of(request.number)),
    }


def columns_of(options: Mapping[str, str], facts: Mapping[str, str]) -> dict[str, str]:
    """Return what a change gets: our usual columns, and theirs over them."""
    usual = {
        "short_description": "{change_request}: {release} to {environment} ({project})",
        "description": "{reason}\n\n{url}",
    }
    return {
        column: shortened(value.format_map(facts), 4000)
        for column, value in {**usual, **options}.items()
        if column != BEGINS_IN
    }
