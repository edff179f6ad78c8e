"""The SQL condition that a second person approved a change to the configuration."""

from catalog.models import ConfigChangeState


def build_second_person_sql(*, summary: str, project_id: str, user_id: str, at: str) -> str:
    """Return whether the user's action at that time applied a proposal whose summary starts this way.

    The action runs in the proposer's name, in the transaction that then closes the proposal.
    """
    return f"""EXISTS (SELECT FROM catalog_configchange proposal
        WHERE proposal.state = '{ConfigChangeState.APPLIED}' AND proposal.proposed_by_id = {user_id}
            AND proposal.project_id = {project_id} AND starts_with(proposal.summary, {summary})
            AND {at} BETWEEN greatest(proposal.proposed_at, proposal.decided_at - interval '1 minute')
                AND proposal.decided_at)"""
