"""The wizard's questions about the pipeline."""

import posixpath
import re
from typing import Any, Final

from django import forms

from catalog.artifacts.source_paths import clean_paths
from catalog.errors import InvalidInput
from catalog.forms.conditional_fields import show_field_when
from catalog.models import ApiToken
from catalog.models.artifact import ARTIFACT_NAME_VALIDATOR
from catalog.permissions import Permission
from common.forms.lists import ListField
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from integrations.ci_identity.pipelines.plan import DEFAULT_BUILD_OUTPUT, is_pipeline_target
from integrations.ci_identity.pipelines.snippet import build_snippet
from integrations.ci_identity.pipelines.systems import CI_SYSTEMS
from portal.setup.bindings import (
    Workload,
    build_workload_field,
    find_unbound_images,
    list_binding_targets,
    parse_workload,
)
from portal.setup.oidc import (
    CLAIM_FIELDS,
    build_oidc_fields,
)
from portal.setup.state import SetupState
from releases.forms.policy_rules.fields import PathsField

MAX_IMAGES: Final = 50
_WORKFLOW_PATH: Final = re.compile(r"\.github/workflows/[^/]+\.ya?ml")


class PipelineForm(forms.Form):
    """Choose the CI system, how it signs in, and what it builds."""

    system = forms.ChoiceField(
        label="CI system", choices=[(kind, system.title) for kind, system in CI_SYSTEMS.items()]
    )
    use_token = forms.BooleanField(
        label="Use a token instead of OIDC",
        required=False,
        help_text="With OIDC, jobs prove which repository they belong to, and there is no "
        "secret to store. A token expires after 90 days.",
    )
    file = forms.CharField(
        label="Pipeline file",
        required=False,
        help_text="The pipeline needs a file of its own. Enter a name if the repository already has "
        "the usual one: release.yml, Jenkinsfile, azure-pipelines.yml or pipeline.yml.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    running_version = forms.CharField(
        label="Version in production today",
        required=False,
        help_text="Its Git tag or commit. Two people approve the first release, which covers the commits "
        "since then. Leave empty for a new service.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    build_output = forms.CharField(
        label="Build output",
        initial=DEFAULT_BUILD_OUTPUT,
        required=False,
        help_text="Keep this for a container image. Otherwise, enter the file that you deploy, "
        "such as dist/app.tar.gz.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    source_paths = PathsField(
        label="Folders in a monorepo",
        help_text="Such as services/api, libs. Commits to other folders then add no authors. The pipeline "
        "file, Dockerfile, build.sh and deploy.sh always count. Leave empty for the whole repository.",
    )
    build_store = forms.CharField(
        label="Where builds are kept",
        required=False,
        help_text="Not for images. CI artifacts expire, so name a bucket, URL or shared folder from which "
        "a rollback can fetch the file, such as s3://acme-builds.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    default_branch = forms.CharField(
        label="Default branch",
        initial="main",
        required=False,
        help_text="The job that deploys one request runs here. Anyone who can push a trusted branch or tag "
        "can act as CI, so protect both.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    branch = forms.CharField(
        label="Release branch",
        required=False,
        help_text="Each commit on it becomes a release. Leave empty to release tags.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )

    def __init__(self, state: SetupState, data: Any = None) -> None:
        super().__init__(data, initial=state.project.pipeline_settings)
        self.project = state.project
        if not (state.reads_code_reviews or self.initial.get("branch")):
            del self.fields["branch"]
        elif not self.initial.get("system"):
            self.fields["branch"].initial = "main"
        if state.project.source_paths or not state.permissions.has(Permission.MANAGE_PROJECT):
            del self.fields["source_paths"]
        oidc_fields = dict(build_oidc_fields())
        self.fields |= oidc_fields
        self.order_fields(["system", "use_token", *oidc_fields, "default_branch"])
        show_field_when(self.fields["default_branch"], "system", CLAIM_FIELDS, is_needed=True)
        self.fields["default_branch"].widget.attrs["data-unless"] = "use_token"
        if not any(map(is_pipeline_target, state.environments)):
            del self.fields["default_branch"], self.fields["build_store"]
        show_field_when(self.fields["use_token"], "system", CLAIM_FIELDS)
        with_own_file = [kind for kind, row in CI_SYSTEMS.items() if not row.has_fixed_file_name]
        show_field_when(self.fields["file"], "system", with_own_file)
        if token := find_newest_token(state):
            self.fields["use_token"].initial = not build_snippet(state.project).uses_oidc
            # The name identifies the token, so a resubmitted form does not ask for another.
            self.fields[f"token_after_{token.pk}"] = forms.BooleanField(
                label="Create another token",
                required=False,
                help_text="The current token stays valid until it expires or you revoke it.",
            )
        if self.initial.get("is_model_only"):
            del self.fields["build_output"]
            self.fields.pop("build_store", None)
        else:
            self._add_image_fields(state)

    def _add_image_fields(self, state: SetupState) -> None:
        """Ask for workloads before the first build; otherwise its change request would be blocked."""
        names = [image.name for image in state.built_images]
        needs_workloads = (
            not state.has_builds
            and bool(list_binding_targets(state))
            and (not names or any(find_unbound_images(state)))
        )
        if needs_workloads and not names:
            names = [f"{state.project.slug}-api"]
        self.fields["image"] = ListField(
            label="Image names",
            initial=names,
            help_text="The images that the pipeline builds, comma-separated, without registry or tag. "
            + (
                "Remove those that others build."
                if state.imports
                else "Optional for a single image."
            ),
        )
        if needs_workloads:
            self.fields["workload"] = build_workload_field(state, *names, label="Workloads")
            self.fields["workload"].help_text += " Enter one for each image, in the same order."

    def clean_file(self) -> str:
        """A name without a folder is in the folder of the usual file."""
        kind, name = self.cleaned_data.get("system"), self.cleaned_data["file"].removeprefix("./")
        if not (kind and name) or CI_SYSTEMS[kind].has_fixed_file_name:
            return ""
        folder = posixpath.dirname(CI_SYSTEMS[kind].file_name)
        path: str = name if "/" in name else posixpath.join(folder, name)
        if kind == "github" and not _WORKFLOW_PATH.fullmatch(path):
            raise forms.ValidationError(
                "Enter a YAML file in .github/workflows, such as gatehouse.yml."
            )
        return path

    def clean_image(self) -> list[str]:
        """An empty field keeps the suggested images."""
        names: list[str] = self.cleaned_data["image"] or self.fields["image"].initial
        if len(names) > MAX_IMAGES:
            raise forms.ValidationError(f"Enter at most {MAX_IMAGES} images.")
        for name in names:
            ARTIFACT_NAME_VALIDATOR(name)
            if name == self.initial.get("model"):
                raise forms.ValidationError(f"{name} is the model's name. Choose another.")
        return names

    def clean_workload(self) -> list[Workload]:
        entries = ListField(item=forms.CharField()).clean(self.cleaned_data["workload"])
        if len(entries) != len(self.cleaned_data.get("image", entries)):
            raise forms.ValidationError("Enter one workload for each image, in the same order.")
        try:
            return [parse_workload("workload", entry) for entry in entries]
        except InvalidInput as error:
            raise forms.ValidationError(error.message) from error

    def clean_source_paths(self) -> list[str]:
        try:
            return clean_paths("source_paths", self.cleaned_data["source_paths"])
        except InvalidInput as error:
            raise forms.ValidationError(error.message) from error

    def clean_build_store(self) -> str:
        """A shell script usually runs on one machine, which can keep the builds."""
        fields = self.cleaned_data
        if fields["build_store"] or (fields.get("build_output") or DEFAULT_BUILD_OUTPUT).endswith(
            ".json"
        ):
            return str(fields["build_store"])
        if fields.get("system") == "shell":
            return "~/gatehouse-builds"
        raise forms.ValidationError(
            "Enter where builds are kept. The deployment job fetches the file from there."
        )

    def clean(self) -> None:
        """Require the IDs for OIDC, unless none is entered and the CI system is already trusted."""
        fields, kind = self.cleaned_data, self.cleaned_data.get("system", "")
        fields["use_token"] = fields["use_token"] or kind not in CLAIM_FIELDS
        if fields["use_token"]:
            return
        names = [f"{kind}_{claim}" for claim in CLAIM_FIELDS[kind]]
        fields["add_trust"] = any(map(fields.get, names))
        has_new_ref = fields.get("branch", "") != self.initial.get("branch", "")
        if fields["add_trust"] or has_new_ref or not build_snippet(self.project, kind).uses_oidc:
            for name in (*names, f"{kind}_issuer"):
                if not fields.get(name):
                    self.add_error(name, "Enter this value, or use a token instead.")


def find_newest_token(state: SetupState) -> ApiToken | None:
    tokens = ApiToken.objects.usable().filter(
        user__service_account__project=state.project, user__username=f"{state.project.slug}-ci"
    )
    return tokens.order_by("pk").last()
