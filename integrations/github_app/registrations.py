"""What this app provides to lower layers. See ``common.hooks``."""

from common.github_access import GITHUB_APP, AppAccess
from integrations.ci_gates.base import CiSystemAdapter
from integrations.ci_gates.registry import GITHUB_SYSTEM


@GITHUB_SYSTEM.register
def _load_gate_system() -> CiSystemAdapter:
    from integrations.github_app.gate_system import SYSTEM

    return SYSTEM


@GITHUB_APP.register
def _load_app_access() -> AppAccess:
    from integrations.github_app import grants

    return grants
