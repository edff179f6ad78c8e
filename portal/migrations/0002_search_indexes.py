"""Indexes for ``portal.search``. Each expression must equal the one that its source queries."""

from django.db import migrations

# Every search reads the whole list of pending entries, so it is kept short.
GIN = "gin ({}) WITH (gin_pending_list_limit = 128)"


def full_text(text):
    return GIN.format(f"to_tsvector('simple', regexp_replace({text}, '[^[:alnum:]]+', ' ', 'g'))")


def trigrams(text):
    return GIN.format(f"lower({text}) gin_trgm_ops")


def prefix(text):
    return f"btree ({text} text_pattern_ops)"


def shortest_first(text):
    return f"btree (length({text}), id)"


COMMIT_SHAS = """array_to_tsvector(array_remove(string_to_array(
    translate(lower(jsonb_path_query_array(commits, '$[*].id')::text), '[]" ', ''), ','
), ''))"""

INDEXES = {
    "project_name": ("catalog_project", trigrams("slug || ' ' || name")),
    "project_description": ("catalog_project", full_text("description")),
    "project_order": ("catalog_project", shortest_first("slug")),
    "environment_name": ("catalog_environment", trigrams("name")),
    "environment_order": ("catalog_environment", shortest_first("name")),
    "artifact_name": ("catalog_artifact", trigrams("name")),
    "artifact_order": ("catalog_artifact", shortest_first("name")),
    "version_label": ("catalog_artifactversion", prefix("lower(version)")),
    "version_digest": ("catalog_artifactversion", prefix("digest")),
    "version_commit": ("catalog_artifactversion", prefix("commit")),
    "commit_sha": ("catalog_commitlist", GIN.format(COMMIT_SHAS)),
    "commit_subject": (
        "catalog_commitlist",
        full_text("jsonb_path_query_array(commits, '$[*].title')::text"),
    ),
    "model_name": ("models_registry_registeredmodel", trigrams("name")),
    "model_order": ("models_registry_registeredmodel", shortest_first("name")),
    "finding_text": ("models_registry_finding", full_text("kind || ' ' || place || ' ' || sentence")),
    "release_version": ("releases_release", prefix("lower(version)")),
    "release_digest": ("releases_release", prefix("content_digest")),
    "release_notes": ("releases_release", full_text("notes")),
    "change_ticket": ("releases_changerequest", full_text("ticket || ' ' || incident")),
    "change_reason": (
        "releases_changerequest",
        trigrams("' ' || ticket || ' ' || incident || ' ' || reason"),
    ),
    "external_ticket": ("tickets_ticket", full_text("number")),
    "package_order": ("releases_package", shortest_first("key")),
    "vulnerability_order": ("releases_vulnerability", shortest_first("name")),
}


class Migration(migrations.Migration):

    dependencies = [
        ("portal", "0001_idempotency_keys"),
        ("catalog", "0023_reword_labels"),
        ("models_registry", "0012_reword_labels"),
        ("releases", "0035_inventory_index"),
        ("tickets", "0001_initial"),
    ]

    operations = [
        migrations.RunSQL(
            "\n".join(
                [
                    "SET LOCAL statement_timeout = 0;",
                    *(
                        f"CREATE INDEX search_{name} ON {table} USING {method};"
                        for name, (table, method) in INDEXES.items()
                    ),
                    # Planner statistics would hold copies of reasons, which can be erased.
                    "ALTER INDEX search_change_reason ALTER COLUMN 1 SET STATISTICS 0;",
                ]
            ),
            f"DROP INDEX {', '.join(f'search_{name}' for name in INDEXES)};",
        ),
    ]
