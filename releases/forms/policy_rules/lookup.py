"""Find the form for one of the editor's buttons."""

import copy
from typing import Any

from catalog.errors import InvalidInput
from releases.forms.policies import get_common_gates, make_unique_name
from releases.forms.policy_draft import APPROVAL_SCOPES, MISSING_RULE_MESSAGE
from releases.forms.policy_rules.approvals import ApprovalRuleForm, StandardChangesForm
from releases.forms.policy_rules.base import RuleForm
from releases.forms.policy_rules.gates import GateForm
from releases.policy_names.recent_builds import RecentBuilds


def build_rule_form(
    document: dict[str, Any], key: str, data: Any, builds: RecentBuilds
) -> RuleForm:
    """Return the form for part of a valid document.

    Args:
        key: ``standard``, an existing rule such as ``gates:0``, or a new one such as ``gates:quality``
            or ``rollback:new``.

    Raises:
        InvalidInput: the key names nothing.
    """
    if key == "standard":
        return StandardChangesForm(data, document, builds)
    document = copy.deepcopy(document)
    scope, _, position = key.partition(":")
    if scope not in {"gates", *APPROVAL_SCOPES}:
        raise InvalidInput(MISSING_RULE_MESSAGE)
    path = [scope]
    rules = document.setdefault(scope, {})
    if isinstance(rules, dict):
        path.append("approvals")
        rules = rules.setdefault("approvals", [])
    index = len(rules)
    if position in map(str, range(index)):
        index = int(position)
    elif scope == "gates" and (gate := get_common_gates().get(position)):
        rules.append({**gate, "name": make_unique_name(position, rules)})
    elif scope != "gates" and position == "new":
        rules.append({"required": 1})
    else:
        raise InvalidInput(MISSING_RULE_MESSAGE)
    if scope == "gates":
        return GateForm(data, document, (*path, index), builds)
    return ApprovalRuleForm(data, document, (*path, index), builds)
