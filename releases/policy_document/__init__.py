"""The policy document `gatehouse.policy/v1`: validated when saved, parsed into dataclasses when used."""

from releases.policy_document.combine import is_baseline_name as is_baseline_name
from releases.policy_document.document import SCHEMA as SCHEMA
from releases.policy_document.document import ApprovalRule as ApprovalRule
from releases.policy_document.document import Emergency as Emergency
from releases.policy_document.document import Jump as Jump
from releases.policy_document.document import Policy as Policy
from releases.policy_document.document import Requires as Requires
from releases.policy_document.document import Standard as Standard
from releases.policy_document.document import UnknownAuthors as UnknownAuthors
from releases.policy_document.problems import PolicyProblem as PolicyProblem
from releases.policy_document.validate import validate as validate
