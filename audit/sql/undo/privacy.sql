-- Reverses privacy.sql. The table is dropped by its migration.
DROP FUNCTION audit_protect_privacy();
DROP TRIGGER audit_subjectkey_stays ON audit_subjectkey;
DROP TRIGGER audit_subjectkey_never_comes_back ON audit_subjectkey;
DROP FUNCTION audit_guard_subject_key();
