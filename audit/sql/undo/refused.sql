-- Reverses refused.sql. The table is dropped by its migration.
DROP FUNCTION audit_protect_refused();
DROP TRIGGER audit_refusedentry_refuses_change ON audit_refusedentry;
