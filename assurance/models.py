"""Re-exports the app's models so that Django discovers them."""

from assurance.access.models import AccessDecision, AccessReview
from assurance.change_facts.models import ApprovalFacts, ChangeFacts, DeploymentFacts
from assurance.controls.models import ControlCount
from assurance.packs.models import Pack
from assurance.saved_views.models import SavedView

__all__ = [
    "AccessDecision",
    "AccessReview",
    "ApprovalFacts",
    "ChangeFacts",
    "ControlCount",
    "DeploymentFacts",
    "Pack",
    "SavedView",
]
