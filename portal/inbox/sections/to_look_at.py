"""Inbox section: deployments that are waiting for manual verification."""

from collections.abc import Mapping
from typing import Any, Final

from catalog.models import User
from deployments.checks.registry import known_checks
from portal.inbox.section import Section, may_deploy_in
from releases.rows import Listed


class ToLookAt(Section):
    """Shown to users who can deploy to the environment. Unverified releases are rolled back."""

    name = "to_look_at"
    title = "Needs your verification"
    position = 8
    source = f"""deployments_deploymentstep s
        JOIN deployments_deployment d ON d.id = s.deployment_id AND d.state = 'running' AND d.reason = ''
        JOIN releases_changerequest cr ON cr.number = d.change_request_id
        WHERE s.state = 'running' AND s.verb = 'verify'
          AND s.record #>> '{{check,kind}}' = ANY(%(said)s) AND s.record -> 'word' IS NULL
          AND {may_deploy_in("d.environment_id")}"""
    order = "s.started_at"
    about = "s.title || '. ' || s.sentence"
    waits = True
    action_label = "Verify"

    def parameters(self) -> Mapping[str, Any]:
        return {"said": [name for name, kind in known_checks().items() if kind.is_said]}

    def sentence(self, row: Listed, note: str, user: User) -> str:
        return note


SECTION: Final = ToLookAt()
