"""Forms for targets, deployments and findings. The actions do most of the validation."""

from collections.abc import Iterable, Sequence
from typing import Any, Final

from django import forms
from django.db.models import QuerySet
from django.utils.text import capfirst

from catalog.forms.conditional_fields import show_field_when
from catalog.forms.moments import MomentField
from catalog.models import Artifact, Environment, Project
from catalog.models.project import RiskTier
from catalog.templatetags.ui import duration
from common.forms.lists import ListField
from common.forms.numbers import NumberField, Percent
from deployments.actions.accept_finding import MAX_REASON_LENGTH
from deployments.clients.serving import ServingMode
from deployments.delivery.references import SCHEMES
from deployments.delivery.settings import CONTAINER_KINDS
from deployments.executors.approved_rendering import RENDER_FIELDS
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.executors.indirect_fields import INDIRECT_FIELDS
from deployments.executors.kubernetes.target_fields import CLUSTER_FIELD
from deployments.executors.kubernetes.workloads import WORKLOADS
from deployments.executors.registry import get_executors, target_fields
from deployments.executors.watching import WATCH_FIELDS
from deployments.findings.registry import get_finding_titles
from deployments.lifecycle.results import MAX_COMMENT_LENGTH
from deployments.lineage.dataset_versions import MAX_QUERY_LENGTH
from deployments.live_state.deployed_state import DeployedState
from deployments.models import ReferenceForm
from deployments.states import ReportedDeploymentResult
from deployments.targets.model_bindings import MAX_VARIABLE_LENGTH
from models_registry.models import FindingState, Severity
from models_registry.models.finding import FindingQuerySet

RESTRICTED_SECURITY_CONTEXT: Final = (
    '{"runAsNonRoot": true, "allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}, '
    '"seccompProfile": {"type": "RuntimeDefault"}}'
)
"""The security context that the "restricted" Pod Security Standard requires."""

_MAX_NAMED_EXECUTORS: Final = 2
"""A help text names the executors that use its field, unless there are more."""


class DatasetSearchForm(forms.Form):
    """Search for a dataset."""

    q = forms.CharField(
        required=False,
        max_length=MAX_QUERY_LENGTH,
        label="Dataset name or digest",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )


class FindingFilterForm(forms.Form):
    """Filter the list of findings."""

    project = forms.ModelChoiceField(
        Project.objects.none(), to_field_name="slug", required=False, empty_label="Any"
    )
    state = forms.ChoiceField(
        required=False, choices=[("", "Open"), ("over", "Resolved"), ("any", "Any")]
    )
    severity = forms.ChoiceField(required=False, choices=[("", "Any"), *Severity.choices])
    risk = forms.ChoiceField(
        label="Risk tier", required=False, choices=[("", "Any"), *RiskTier.choices]
    )
    kind = forms.ChoiceField(
        required=False, choices=lambda: [("", "Any"), *get_finding_titles().items()]
    )

    def __init__(self, data: Any, *, visible: QuerySet[Project]) -> None:
        super().__init__(data, auto_id="filter_%s")
        field = self.fields["project"]
        if isinstance(field, forms.ModelChoiceField):
            field.queryset = visible.order_by("name")

    def filter_findings(self, findings: FindingQuerySet) -> FindingQuerySet:
        """Return the matching findings, or none if the filter is invalid."""
        if not self.is_valid():
            return findings.none()
        data, state = self.cleaned_data, self.cleaned_data["state"]
        conditions = {
            "project": data["project"],
            "severity": data["severity"],
            "project__risk_tier": data["risk"],
            "kind": data["kind"],
        }
        findings = findings.filter(**{name: value for name, value in conditions.items() if value})
        if state == "any":
            return findings
        return findings.filter(state=FindingState.SETTLED) if state else findings.unsettled()


class ReasonForm(forms.Form):
    """The reason for a request."""

    reason = forms.CharField(
        max_length=MAX_REASON_LENGTH, label="Reason", widget=forms.Textarea(attrs={"rows": 2})
    )


class RetireArtifactForm(ReasonForm):
    """Choose one of the deployed artifacts."""

    def __init__(self, data: Any, state: DeployedState) -> None:
        super().__init__(data)
        choices = {name: name for doubt in state.doubts for name in doubt.artifacts}
        choices |= {run.artifact: f"{run.display_name} {run.version}" for run in state.applied}
        self.fields["artifact"] = forms.ChoiceField(choices={"": "Select an artifact", **choices})
        self.order_fields(["artifact"])


class AcceptRiskForm(ReasonForm):
    """Accept the risk of a finding, optionally until a date."""

    until = MomentField(
        required=False,
        label="Accept until",
        help_text="Leave empty to accept the risk until the live state changes.",
    )


class DeploymentTargetForm(forms.Form):
    """A deployment target. Each executor's fields are added between the executor and the timeout."""

    executor = forms.ChoiceField(
        choices=lambda: [
            (each.kind, f"{each.title}: {each.help}") for each in get_executors().values()
        ],
        label="Executor",
        help_text="Only the fields of the selected executor are saved.",
    )
    timeout_seconds = NumberField(
        required=False,
        min_value=1,
        label="Timeout (seconds)",
    )

    def __init__(self, data: Any = None, **options: Any) -> None:
        super().__init__(data, **options)
        for name, field in target_fields().items():
            users = [
                (executor, own)
                for executor in get_executors().values()
                for own in executor.fields
                if own.name == name
            ]
            if len(users) == len(get_executors()):
                needed_by = " and ".join(executor.title for executor, own in users if own.missing)
                required = f" Required for {needed_by}." if needed_by else ""
                self.fields[name] = field.on_form(f"{capfirst(field.help)}{required}")
                continue
            titles = " or ".join(executor.title for executor, _ in users)
            help_text = f"{titles}: {field.help}" if field.help else titles
            if len(users) > _MAX_NAMED_EXECUTORS:
                help_text = capfirst(field.help)
            self.fields[name] = field.on_form(help_text)
            show_field_when(
                self.fields[name],
                "executor",
                [executor.kind for executor, _ in users],
                is_needed=all(own.missing for _, own in users),
            )
        defaults = ", ".join(
            f"{executor.title} {duration(executor.usual_seconds)}"
            for executor in get_executors().values()
        )
        self.fields["timeout_seconds"].help_text = f"Leave empty to use the default: {defaults}."
        shared_fields = [field.name for field in (*WATCH_FIELDS, *RENDER_FIELDS, *INDIRECT_FIELDS)]
        own_fields = [name for name in target_fields() if name not in shared_fields]
        self.order_fields(["executor", *own_fields, *shared_fields])

    def clean(self) -> dict[str, Any]:
        """Ignore other executors' fields, and a preselected cluster that is not needed."""
        data = self.cleaned_data
        executor = get_executors().get(data.get("executor", ""))
        if executor and CLUSTER_FIELD not in executor.fields and not data.get("namespace"):
            data["cluster"] = None
        unused = (
            set(target_fields()) - {field.name for field in executor.fields} if executor else ()
        )
        return {name: value for name, value in data.items() if name not in unused}


class _OptionalJSONField(forms.JSONField):
    """A JSON field that displays an empty value as blank instead of ``null``."""

    def prepare_value(self, value: Any) -> Any:
        return "" if value is None else super().prepare_value(value)


_FIELDS_BY_KIND: Final = {
    tuple(sorted(CONTAINER_KINDS)): ("container",),
    ("InferenceService",): (
        "model_format", "runtime", "service_account", "resources", "serving_mode",
        "canary_percents", "canary_hold_seconds",
    ),
}  # fmt: skip
"""The fields that are specific to a workload kind."""


class WorkloadBindingForm(forms.Form):
    """Bind an image to a container, or a model to a variable or an InferenceService."""

    artifact = forms.TypedChoiceField(
        coerce=int, help_text="A container image, model or prompt in this project."
    )
    workload_kind = forms.ChoiceField(
        choices=[(kind, kind) for kind in WORKLOADS],
        help_text="Only the fields of the selected kind are saved.",
    )
    workload = forms.CharField(
        max_length=63,
        help_text="The workload's name in the cluster.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    container = forms.CharField(
        required=False,
        max_length=63,
        help_text="The container that runs the image or loads the model.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    env_var = forms.CharField(
        required=False,
        max_length=MAX_VARIABLE_LENGTH,
        label="Variable",
        help_text="For a model or prompt in a container, the variable that names it, such as MODEL_URI.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    reference = forms.ChoiceField(
        required=False,
        choices=ReferenceForm.choices,
        help_text="What the variable is set to. A registry URI looks like models:/churn/7.",
    )
    replicas = NumberField(
        required=False,
        min_value=0,
        max_value=1000,
        help_text=(
            "For a Deployment, used only when Gatehouse creates it. For an InferenceService, the "
            "minimum number of replicas."
        ),
    )
    adopt = forms.BooleanField(
        required=False,
        label="Take ownership from another field manager",
        help_text="Select this if the workload was created with kubectl or Helm.",
    )
    security_context = _OptionalJSONField(
        required=False,
        help_text=(
            "The container's security context, as JSON. The “restricted” Pod Security Standard "
            f"requires {RESTRICTED_SECURITY_CONTEXT}"
        ),
        widget=forms.Textarea(attrs={**PLAIN_TEXT_ATTRS, "rows": 2}),
    )
    model_format = forms.CharField(
        required=False,
        max_length=40,
        help_text=(
            "The KServe model format, such as sklearn. Leave empty to derive it from the model's "
            "flavors."
        ),
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    runtime = forms.CharField(
        required=False,
        max_length=63,
        label="Serving runtime",
        help_text="Leave empty to let KServe select a runtime for the format.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    service_account = forms.CharField(
        required=False,
        max_length=63,
        help_text="KServe downloads the model with this service account's secrets.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    resources = _OptionalJSONField(
        required=False,
        help_text='As JSON, such as {"limits": {"memory": "4Gi", "nvidia.com/gpu": "1"}}.',
        widget=forms.Textarea(attrs={**PLAIN_TEXT_ATTRS, "rows": 2}),
    )
    serving_mode = forms.ChoiceField(
        required=False,
        choices=[
            (str(ServingMode.STANDARD), "Standard: a Deployment, with a separate canary"),
            (str(ServingMode.KNATIVE), "Knative: revisions that share the traffic"),
        ],
        help_text="The mode cannot be changed after the service is created.",
    )
    canary_percents = ListField(
        item=NumberField(min_value=1, max_value=99, percent=Percent.UNIT),
        label="Canary traffic percentages",
        help_text="For example: 10, 50. Leave empty to route all traffic to a new model at once.",
    )
    canary_hold_seconds = NumberField(
        required=False,
        min_value=0,
        label="Canary step duration (seconds)",
        help_text="The default is 60.",
    )

    def __init__(
        self, data: Any = None, *, artifacts: Iterable[Artifact] = (), **options: Any
    ) -> None:
        super().__init__(data, **options)
        for kinds, names in _FIELDS_BY_KIND.items():
            for name in names:
                show_field_when(
                    self.fields[name], "workload_kind", kinds, is_needed=name == "container"
                )
        models = [str(artifact.pk) for artifact in artifacts if artifact.kind in SCHEMES]
        for name in ("env_var", "reference"):
            show_field_when(self.fields[name], "artifact", models)
        for name in ("replicas", "adopt"):
            show_field_when(self.fields[name], "workload_kind", WORKLOADS)
            self.fields[name].widget.attrs["data-unless"] = "env_var"
        images = [str(artifact.pk) for artifact in artifacts if artifact.kind not in SCHEMES]
        show_field_when(self.fields["security_context"], "artifact", images)
        field = self.fields["artifact"]
        if isinstance(field, forms.TypedChoiceField):
            field.choices = [
                (artifact.pk, f"{artifact.display_name} ({artifact.get_kind_display().lower()})")
                for artifact in artifacts
            ]


class ReportResultForm(forms.Form):
    """Report the result of a manual deployment or manual verification."""

    step = forms.IntegerField(required=False, widget=forms.HiddenInput)
    result = forms.ChoiceField(choices=ReportedDeploymentResult, widget=forms.RadioSelect)
    comment = forms.CharField(
        required=False,
        max_length=MAX_COMMENT_LENGTH,
        widget=forms.Textarea(attrs={"rows": 2}),
        help_text="Describe what you did. Required for a failure.",
    )


class EnforceForm(forms.Form):
    """Confirms the end of report-only mode."""

    flag_removed = forms.BooleanField(
        label="The pipeline no longer uses --fail-open or GATEHOUSE_FAIL_OPEN",
        error_messages={"required": "Remove it from the pipeline first, then select this box."},
    )

    def __init__(self, data: Any = None, *, others: Sequence[Environment]) -> None:
        super().__init__(data)
        if others:
            self.fields["others"] = forms.MultipleChoiceField(
                label="Also enforce",
                help_text="A report-only deployment never counts as a test for an enforced environment.",
                choices=[(row.name, row.name) for row in others],
                initial=[row.name for row in others],
                required=False,
                widget=forms.CheckboxSelectMultiple,
            )
