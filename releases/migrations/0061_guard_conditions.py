"""Keep version 0.5.0, which reads a rule without its `when`, from weakening a policy that has one.

It asks for such a rule always, except in a standard change. It also sees no weakening in a new condition.
"""

from django.db import migrations

_CREATE = """
CREATE FUNCTION releases_has_conditions(document jsonb) RETURNS boolean LANGUAGE sql IMMUTABLE
RETURN document @? '$.approvals[*].when' OR document @? '$.*.approvals[*].when';

CREATE FUNCTION releases_guard_exemption() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (
        SELECT FROM releases_statement statement, releases_policyversion version
        WHERE statement.id = NEW.statement_id AND statement.document ? 'standard'
            AND (statement.document #> '{standard,result}' = 'true' OR statement.document ? 'baselines')
            AND (version.id = NEW.policy_version_id
                OR jsonb_path_query_array(statement.document, '$.baselines[*].digest') ? version.digest)
            AND version.document ? 'standard' AND releases_has_conditions(version.document)
    ) THEN
        RAISE EXCEPTION 'The policy of CR-% has conditions, which need Gatehouse 0.6.0.', NEW.number
            USING ERRCODE = 'check_violation';
    END IF;
    RETURN NEW;
END $$;

-- Version 0.5.0 marks its evaluations with the wording 4.
CREATE TRIGGER guard_exemption BEFORE UPDATE ON releases_changerequest FOR EACH ROW
WHEN (NEW.blocking_wording <= 4 AND NEW.kind = 'promotion' AND NOT NEW.report_only
    AND NEW.state IN ('approved', 'scheduled', 'queued', 'deploying') AND OLD.state <> 'deploying')
EXECUTE FUNCTION releases_guard_exemption();

CREATE FUNCTION releases_guard_activation() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    replaced bigint;
BEGIN
    IF TG_TABLE_NAME = 'releases_policyactivation' THEN
        SELECT policy_version_id INTO replaced FROM releases_policyactivation
        WHERE environment_id = NEW.environment_id ORDER BY id DESC LIMIT 1;
    ELSE
        SELECT policy_version_id INTO replaced FROM releases_baselinepolicy
        WHERE policy_id = NEW.policy_id ORDER BY id DESC LIMIT 1;
    END IF;
    -- Without its condition, a rule no longer applies to standard changes.
    IF EXISTS (
        SELECT FROM releases_policyversion version, releases_policyversion added
        WHERE added.id = NEW.policy_version_id AND releases_has_conditions(version.document)
            AND (version.id = added.id OR version.id = replaced AND added.document ? 'standard')
    ) THEN
        RAISE EXCEPTION 'This policy has conditions, which need Gatehouse 0.6.0.'
            USING ERRCODE = 'check_violation';
    END IF;
    RETURN NEW;
END $$;

CREATE TRIGGER guard_activation BEFORE INSERT ON releases_policyactivation FOR EACH ROW
WHEN (NOT NEW.knows_conditions) EXECUTE FUNCTION releases_guard_activation();
CREATE TRIGGER guard_activation BEFORE INSERT ON releases_baselinepolicy FOR EACH ROW
WHEN (NOT NEW.knows_conditions) EXECUTE FUNCTION releases_guard_activation();
"""
_DROP = "DROP FUNCTION releases_guard_exemption, releases_guard_activation, releases_has_conditions CASCADE"


class Migration(migrations.Migration):
    dependencies = [("releases", "0060_conditions_and_card_reviews")]

    operations = [migrations.RunSQL(_CREATE, _DROP)]
