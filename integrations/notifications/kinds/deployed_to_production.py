"""Notification: a release has reached production."""

from collections.abc import Collection
from typing import Final

from catalog.environments.promotion_order import list_production_environments
from integrations.notifications.kinds.deployed import RequestDeployedNotification
from integrations.notifications.message import EventContext


class DeployedToProductionNotification(RequestDeployedNotification):
    """By default, the only message that an author gets about a release without problems."""

    name = "deployed_to_production"
    title = "Release deployed to production"
    position = 61
    is_default = True
    variant_of = RequestDeployedNotification.name

    def applies_to(self, context: EventContext) -> bool:
        request = context.request
        return request is not None and request.environment in list_production_environments(
            request.project_id
        )

    def get_recipient_ids(self, context: EventContext) -> Collection[int]:
        """Notify the contributors too, even if a user submitted the request."""
        contributors = context.request.contributors.all() if context.request else ()
        return {*super().get_recipient_ids(context), *(row.person_id for row in contributors)}


KIND: Final = DeployedToProductionNotification()
