-- Reverses words.sql. The tables are dropped by their migration.
DELETE FROM audit_wordscursor;
DROP FUNCTION audit_words_of(text, uuid, bytea, jsonb);
