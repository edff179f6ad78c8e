"""The SQL condition that a second person approved a change to the configuration."""

from catalog.models import ConfigChangeState


def build_second_person_sql(
    *, action: str, row_id: str, project_id: str, user_id: str, legacy_summary: str, at: str
) -> str:
    """Return whether the row was created by an approved proposal to run this action.

    Proposals that 0.5.0 or earlier applied have no ``result_id``, and match by summary and time.
    Older proposals store the action as a dotted path.
    """
    return f"""EXISTS (SELECT FROM catalog_configchange proposal
        WHERE proposal.state = '{ConfigChangeState.APPLIED}' AND proposal.proposed_by_id = {user_id}
            AND proposal.project_id = {project_id}
            AND CASE WHEN proposal.result_id IS NOT NULL
                THEN proposal.result_id = {row_id} AND split_part(proposal.action, '.', -1) = '{action}'
                ELSE starts_with(proposal.summary, {legacy_summary}) AND {at} BETWEEN
                    greatest(proposal.proposed_at, proposal.decided_at - interval '1 minute')
                    AND proposal.decided_at END)"""
