"""Convert log entries to OCSF 1.8 events (schema.ocsf.io) for SIEMs.

Sign-ins map to Authentication (3002), role changes to User Access Management (3005), log reads to
API Activity (6003), and all other events to Entity Management (3004).
"""

from datetime import datetime
from typing import Any, Final

from audit.entries.sealed_entry import SealedEntry

VERSION: Final = "1.8.0"
_PRODUCT: Final = {"name": "Gatehouse", "vendor_name": "Gatehouse"}

AUTHENTICATION_CLASS_UID: Final = 3002
ENTITY_MANAGEMENT_CLASS_UID: Final = 3004
USER_ACCESS_CLASS_UID: Final = 3005
API_ACTIVITY_CLASS_UID: Final = 6003
_CLASS_DETAILS: Final = {
    AUTHENTICATION_CLASS_UID: ("Authentication", 3, "Identity & Access Management"),
    ENTITY_MANAGEMENT_CLASS_UID: ("Entity Management", 3, "Identity & Access Management"),
    USER_ACCESS_CLASS_UID: ("User Access Management", 3, "Identity & Access Management"),
    API_ACTIVITY_CLASS_UID: ("API Activity", 6, "Application Activity"),
}
_OTHER: Final = 99
_CLASS_BY_EVENT_TYPE: Final = {
    # Event type: (class ID, activity ID, activity name)
    "catalog.signed_in": (AUTHENTICATION_CLASS_UID, 1, "Logon"),
    "catalog.sign_in_failed": (AUTHENTICATION_CLASS_UID, 1, "Logon"),
    "catalog.signed_out": (AUTHENTICATION_CLASS_UID, 2, "Logoff"),
    "catalog.membership_given": (USER_ACCESS_CLASS_UID, 1, "Assign Privileges"),
    "catalog.membership_ended": (USER_ACCESS_CLASS_UID, 2, "Revoke Privileges"),
    "catalog.membership_expired": (USER_ACCESS_CLASS_UID, 2, "Revoke Privileges"),
    "catalog.portal_permissions_changed": (USER_ACCESS_CLASS_UID, 1, "Assign Privileges"),
    "audit.pack_downloaded": (API_ACTIVITY_CLASS_UID, 2, "Read"),
    "audit.log_read": (API_ACTIVITY_CLASS_UID, 2, "Read"),
}
_ACTIVITY_BY_SUFFIX: Final = (
    ("created", 1, "Create"),
    ("submitted", 1, "Create"),
    ("registered", 1, "Create"),
    ("added", 1, "Create"),
    ("removed", 4, "Delete"),
)
_STATUS: Final = {"success": (1, "Success"), "failure": (2, "Failure"), "denied": (2, "Failure")}
_SEVERITY: Final = {"success": (1, "Informational"), "denied": (3, "Medium")}
_USER_TYPE: Final = {"person": 1, "service": 99, "system": 3}


def build_ocsf_event(sealed: SealedEntry) -> dict[str, Any]:
    body = sealed.body
    event_type = str(body["type"])
    class_uid, activity, activity_name = _classify(event_type)
    name, category, category_name = _CLASS_DETAILS[class_uid]
    outcome = body.get("outcome", "success")
    status, status_name = _STATUS.get(outcome, (_OTHER, "Other"))
    severity, severity_name = _SEVERITY.get(outcome, (2, "Low"))
    actor = {
        "uid": body["actor"]["id"],
        "type_id": _USER_TYPE.get(str(body["actor"].get("kind")), 0),
    }
    event = {
        "activity_id": activity,
        "activity_name": activity_name,
        "actor": {"user": actor},
        "category_name": category_name,
        "category_uid": category,
        "class_name": name,
        "class_uid": class_uid,
        "message": event_type,
        "metadata": {
            "correlation_uid": sealed.entry["s"],
            "event_code": event_type,
            "log_name": "audit",
            "product": _PRODUCT,
            "sequence": sealed.entry["seq"],
            "uid": sealed.uid,
            "version": VERSION,
        },
        "severity": severity_name,
        "severity_id": severity,
        "status": status_name,
        "status_id": status,
        "time": _to_epoch_milliseconds(sealed.entry["at"]),
        "type_name": f"{name}: {activity_name}",
        "type_uid": class_uid * 100 + activity,
        "unmapped": {
            "leaf_hash": sealed.leaf_hash,
            "leaf_index": sealed.index,
            "outcome": outcome,
            "project": body.get("project"),
        },
    }
    return event | _build_class_fields(class_uid, body, actor)


def _classify(event_type: str) -> tuple[int, int, str]:
    if event_type in _CLASS_BY_EVENT_TYPE:
        return _CLASS_BY_EVENT_TYPE[event_type]
    for suffix, activity, activity_name in _ACTIVITY_BY_SUFFIX:
        if event_type.endswith(suffix):
            return ENTITY_MANAGEMENT_CLASS_UID, activity, activity_name
    return ENTITY_MANAGEMENT_CLASS_UID, 3, "Update"


def _build_class_fields(class_uid: int, body: Any, actor: dict[str, Any]) -> dict[str, Any]:
    target = body.get("object") or {}
    entity = {
        "name": str(target.get("label", "")),
        "type": str(target.get("type", "")),
        "uid": str(target.get("id", "")),
    }
    if class_uid == AUTHENTICATION_CLASS_UID:
        return {"user": actor, "service": {"name": "Gatehouse"}}
    if class_uid == USER_ACCESS_CLASS_UID:
        data = body.get("data") or {}
        user = {"uid": str(data.get("member") or target.get("id", ""))}
        return {"privileges": [str(data.get("role", ""))], "user": user}
    if class_uid == API_ACTIVITY_CLASS_UID:
        endpoint = {"name": "Gatehouse"}
        return {
            "api": {"operation": str(body["type"])},
            "src_endpoint": endpoint,
            "resources": [entity],
        }
    return {"entity": entity}


def _to_epoch_milliseconds(at: str) -> int:
    """Return the POSIX milliseconds of ``2026-11-20T12:00:00.123456Z``."""
    timestamp = datetime.fromisoformat(at[:26] + "+00:00")
    return round(timestamp.timestamp() * 1000)
