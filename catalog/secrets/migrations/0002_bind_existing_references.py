"""Bind each secret file to the projects and hosts that use it at the time of the upgrade."""

from urllib.parse import urlsplit

from django.db import migrations

ALL_PROJECTS = "all"


def host_of(url):
    return urlsplit(url).hostname or ""


def api_host_of(repository):
    host = host_of(repository.address)
    is_hosted = host == "github.com" or host.endswith(".ghe.com")
    return f"api.{host}" if repository.forge == "github" and is_hosted else host


def find_references(apps):
    """Yield (name, source, project id, host) for every reference that can still be used."""

    def rows(model):
        return apps.get_model(model).objects.all()

    for row in rows("notifications.Subscription").filter(ended_at=None):
        default = "https://events.pagerduty.com" if row.channel == "pagerduty" else ""
        yield row.secret, "notifications", row.project_id, host_of(row.address or default)
    for row in rows("forges.Repository").filter(ended_at=None):
        yield row.secret, "notifications", row.project_id, api_host_of(row)
    for row in rows("deployment_gates.GateConnection").filter(ended_at=None):
        yield row.credentials, "notifications", row.project_id, host_of(row.url)
        yield row.secret, "gates", row.project_id, ""
    for row in rows("models_registry.Registry"):
        yield row.credentials, "mlflow", row.project_id, host_of(row.tracking_url)
        yield row.webhook_secret, "mlflow", row.project_id, ""
    for row in rows("models_registry.RetrainingTrigger"):
        host = "" if row.kind == "webhook" else host_of(row.address)
        yield row.secret, "retraining", row.project_id, host
    for row in rows("deployments.Target").select_related("environment"):
        yield row.webhook_secret, "webhooks", row.environment.project_id, ""
    for row in rows("deployments.Cluster"):
        yield row.credentials, "kubernetes", ALL_PROJECTS, host_of(row.server)


def bind_references(apps, schema_editor):
    model = apps.get_model("secrets", "SecretBinding")
    existing = set(model.objects.values_list("name", flat=True))
    model.objects.bulk_create(
        model(
            name=name,
            source=source,
            project_id=None if project == ALL_PROJECTS else project,
            all_projects=project == ALL_PROJECTS,
            host=host,
        )
        for name, source, project, host in dict.fromkeys(find_references(apps))
        if name and name not in existing
    )


class Migration(migrations.Migration):

    dependencies = [
        ("deployment_gates", "0002_lent_tokens_and_named_environments"),
        ("deployments", "0013_replaced_deployments"),
        ("forges", "0001_named_repositories"),
        ("models_registry", "0011_findings_know_their_project"),
        ("notifications", "0003_options_of_channels"),
        ("secrets", "0001_initial"),
    ]

    operations = [migrations.RunPython(bind_references, migrations.RunPython.noop)]
