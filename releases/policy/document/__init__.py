"""The policy document `gatehouse.policy/v1`: validated when saved, parsed into dataclasses when used."""

from releases.policy.document.combine import is_baseline_name as is_baseline_name
from releases.policy.document.document import POLICY_SCHEMA_ID as POLICY_SCHEMA_ID
from releases.policy.document.document import ApprovalRule as ApprovalRule
from releases.policy.document.document import EmergencyRules as EmergencyRules
from releases.policy.document.document import Policy as Policy
from releases.policy.document.document import PromotionRequirement as PromotionRequirement
from releases.policy.document.document import SemverBump as SemverBump
from releases.policy.document.document import StandardChangeRules as StandardChangeRules
from releases.policy.document.document import UnknownAuthorsAction as UnknownAuthorsAction
from releases.policy.document.problems import PolicyProblem as PolicyProblem
from releases.policy.document.validate import validate as validate
