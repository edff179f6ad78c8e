"""Audit events of the model inventory."""

from audit.recording.event_types import EventName


class InventoryEvent(EventName):
    """Model inventory events."""

    ADDED = (
        "model_inventory.added",
        "{actor} added {object} to the model inventory with the risk tier {risk_tier}.",
    )
    CHANGED = (
        "model_inventory.changed",
        "{actor} changed the inventory record of {object}: {what}.",
    )
    LINKED = (
        "model_inventory.linked",
        "The inventory record of {object} was linked to its artifact, with the risk tier {risk_tier}.",
    )
    RENAMED = (
        "model_inventory.renamed",
        "The inventory record {before} was renamed to {object}, following its model registry.",
    )
    MERGED = (
        "model_inventory.merged",
        "The duplicate inventory record {duplicate} was merged into {into}, with the risk tier {risk_tier}.",
    )
