"""Reword the stored descriptions of built-in roles and the names of permissions.

Django creates permission rows but never renames them. Text that an operator has edited is left unchanged.
"""

from django.db import migrations

# Each value is (old text, new text).
ROLE_DESCRIPTIONS = {
    "viewer": ("Sees everything in the project.", "Views everything in the project."),
    "developer": ("Builds, seals releases, asks for changes, and signs for engineering.", "Registers artifacts, creates releases, requests changes and approves for engineering."),
    "data-scientist": ("Trains and registers models, writes their cards, and signs for data science.", "Trains and registers models, edits model cards and approves for data science."),
    "validator": ("Checks models independently of those who made them, and signs for it.", "Validates and approves models independently of their authors."),
    "release-manager": ("Runs releases from sealing to production.", "Manages releases from creation to production."),
    "operator": ("Keeps environments and targets running.", "Maintains environments and deployment targets."),
    "security": ("Signs for security.", "Approves changes for security."),
    "risk": ("Signs for risk, and chooses policies.", "Approves changes for risk and activates policies."),
    "product-owner": ("Signs for the product.", "Approves changes for the product."),
    "auditor": ("Reads everything, changes nothing.", "Has read-only access, including the audit log."),
    "project-admin": ("Runs the project; signs nothing.", "Manages the project. Cannot approve changes."),
    "ci": ("What a pipeline needs: artifacts, evidence, releases, requests.", "Lets pipelines register artifacts, add evidence, create releases and request changes."),
}
PERMISSION_NAMES = {
    "manage_members": ("Give and take roles in the project", "Assign and remove roles in the project"),
    "excuse_findings": ("Excuse known vulnerabilities (VEX)", "Suppress vulnerabilities (VEX)"),
    "edit_model_card": ("Write and review model cards", "Edit and review model cards"),
    "seal_release": ("Seal releases", "Create releases"),
    "bar_content": ("Bar releases and versions that were found to be bad", "Quarantine releases and versions"),
    "manage_calendar": ("Set freezes and change windows, and let a change through", "Manage and override freezes and change windows"),
    "view_audit": ("Read the project's audit log", "View the project's audit log"),
    "submit_change": ("Ask for a release to be put here", "Submit change requests for this environment"),
    "deploy_to_environment": ("Start again or stop deployments here", "Retry or stop deployments in this environment"),
    "activate_policy": ("Choose the policy of this environment", "Activate a policy for this environment"),
    "waive_gate": ("Accept for a while what a gate has against a change", "Temporarily waive a failed gate"),
    "manage_people": ("Create people, teams and roles, and deactivate people", "Manage users, teams and roles"),
    "edit_policies": ("Write and publish policies", "Edit and publish policies"),
    "view_whole_audit": ("Read the audit log of every project", "View the audit log of all projects"),
    "manage_privacy": ("Erase personal data, hold it, and say how long it is kept", "Manage erasures, legal holds and retention"),
    "bar_everywhere": ("Bar what was found to be bad in every project", "Quarantine releases and versions in all projects"),
    "manage_whole_calendar": ("Set freezes and change windows for every project", "Manage freezes and change windows for all projects"),
}


def replace_text(apps, *, reverse):
    roles = apps.get_model("catalog", "Role").objects.filter(built_in=True)
    permissions = apps.get_model("auth", "Permission").objects.filter(content_type__app_label="catalog")
    for slug, texts in ROLE_DESCRIPTIONS.items():
        before, after = reversed(texts) if reverse else texts
        roles.filter(slug=slug, description=before).update(description=after)
    for codename, texts in PERMISSION_NAMES.items():
        before, after = reversed(texts) if reverse else texts
        permissions.filter(codename=codename, name=before).update(name=after)


def forwards(apps, schema_editor):
    replace_text(apps, reverse=False)


def backwards(apps, schema_editor):
    replace_text(apps, reverse=True)


class Migration(migrations.Migration):
    dependencies = [
        ("auth", "0012_alter_user_first_name_max_length"),
        ("catalog", "0021_protect_after_setup"),
        ("contenttypes", "0002_remove_content_type_name"),
    ]
    operations = [migrations.RunPython(forwards, backwards)]
