"""Reasons: what stops, delays or weighs against a change request, as data.

Rules produce them. Pages, messages, the API and the CLI render them, and never inspect their text.
"""

from releases.reasons.codes.approval_needs import ApprovalNeed
from releases.reasons.codes.blockers import Blocker
from releases.reasons.codes.ineligibility import Ineligibility
from releases.reasons.codes.notices import Notice
from releases.reasons.codes.risks import Risk
from releases.reasons.codes.waits import Wait
from releases.reasons.reason import CODES, Actor, Effect, Reason, ReasonCode, Severity

__all__ = [
    "CODES",
    "Actor",
    "ApprovalNeed",
    "Blocker",
    "Effect",
    "Ineligibility",
    "Notice",
    "Reason",
    "ReasonCode",
    "Risk",
    "Severity",
    "Wait",
]
