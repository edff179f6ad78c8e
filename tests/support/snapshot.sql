-- Run once in a freshly migrated database, by a superuser. test_support.save(name) copies all rows and
-- sequence values, and test_support.restore(name) brings exactly that state back.
CREATE SCHEMA test_support;

CREATE TABLE test_support.sequences (snapshot text, name text, value bigint, is_called boolean);

CREATE VIEW test_support.sequences_now AS
    SELECT format('%I.%I', schemaname, sequencename) AS name,
        coalesce(last_value, start_value) AS value, last_value IS NOT NULL AS is_called
    FROM pg_sequences WHERE schemaname = 'public';

CREATE FUNCTION test_support.copy_name(snapshot text, source name) RETURNS text LANGUAGE sql
    RETURN format('test_support.%I', md5(snapshot || '.' || source));

CREATE FUNCTION test_support.save(wanted text) RETURNS void LANGUAGE plpgsql
    SET client_min_messages = warning
AS $$
DECLARE
    one record;
    filled boolean;
BEGIN
    FOR one IN
        SELECT oid::regclass AS name, test_support.copy_name(wanted, relname) AS copy
        FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r'
    LOOP
        EXECUTE format('SELECT EXISTS (SELECT FROM %s)', one.name) INTO filled;
        EXECUTE format('DROP TABLE IF EXISTS %s', one.copy);
        IF filled THEN
            EXECUTE format('CREATE TABLE %s AS TABLE %s', one.copy, one.name);
        END IF;
    END LOOP;
    DELETE FROM test_support.sequences WHERE snapshot = wanted;
    INSERT INTO test_support.sequences SELECT wanted, * FROM test_support.sequences_now;
END
$$;

SELECT test_support.save('migrated');

-- Returns the tables in which dead rows have piled up. It uses DELETE, because TRUNCATE would create new
-- files for every table and index.
CREATE FUNCTION test_support.restore(wanted text) RETURNS text[] LANGUAGE plpgsql
    -- Ordinary triggers and foreign keys do not fire on a replica.
    SET session_replication_role = replica
AS $$
DECLARE
    one record;
    differs boolean;
    columns text;
    changed regclass[] := '{}';
    bloated regclass[] := '{}';
    disable text;
    enable text;
BEGIN
    FOR one IN
        SELECT c.oid::regclass AS name, pg_relation_size(c.oid) AS bytes,
            to_regclass(test_support.copy_name(wanted, c.relname)) AS seed
        FROM pg_class c WHERE c.relnamespace = 'public'::regnamespace AND c.relkind = 'r'
    LOOP
        differs := false;
        IF one.seed IS NOT NULL THEN
            EXECUTE format(
                'SELECT ARRAY(SELECT t::text FROM %s t) <> ARRAY(SELECT t::text FROM %s t)',
                one.name, one.seed
            ) INTO differs;
        ELSIF one.bytes > 0 THEN
            EXECUTE format('SELECT EXISTS (SELECT FROM %s)', one.name) INTO differs;
        END IF;
        IF differs THEN
            changed := changed || one.name;
        END IF;
        IF one.bytes > 256 * 1024 + coalesce(pg_relation_size(one.seed), 0) THEN
            bloated := bloated || one.name;
        END IF;
    END LOOP;

    IF changed <> '{}' THEN
        -- Wait for transactions that the test left running in other threads.
        EXECUTE format('LOCK %s IN EXCLUSIVE MODE', array_to_string(changed, ', '));
        -- ENABLE ALWAYS triggers fire on a replica too.
        SELECT
            string_agg(format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname), ';'),
            string_agg(format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', tgrelid::regclass, tgname), ';')
            INTO disable, enable
            FROM pg_trigger WHERE tgenabled = 'A' AND NOT tgisinternal AND tgrelid = ANY(changed);
        EXECUTE coalesce(disable, '');
        FOR one IN
            SELECT oid::regclass AS name,
                to_regclass(test_support.copy_name(wanted, relname)) AS seed
            FROM pg_class WHERE oid = ANY(changed)
        LOOP
            EXECUTE format('DELETE FROM %s', one.name);
            CONTINUE WHEN one.seed IS NULL;
            SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) INTO columns
                FROM pg_attribute
                WHERE attrelid = one.name AND attnum > 0 AND NOT attisdropped AND attgenerated = '';
            EXECUTE format(
                'INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM %s',
                one.name, columns, columns, one.seed
            );
        END LOOP;
        EXECUTE coalesce(enable, '');
    END IF;

    PERFORM setval(name::regclass, value, is_called) FROM test_support.sequences WHERE snapshot = wanted;
    RETURN bloated::text[];
END
$$;
