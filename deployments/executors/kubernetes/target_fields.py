"""The fields of a Kubernetes target, and namespace ownership rules."""

import re
from dataclasses import dataclass
from typing import Any, Final

from django import forms
from rest_framework import serializers
from rest_framework.fields import empty

from catalog.api.strict import StrictCharField
from catalog.db.locking import lock_row
from catalog.db.validation import FieldErrors
from catalog.errors import InvalidInput
from catalog.secrets.names import is_new_token
from common.secret_names import mask_name
from deployments.checks.registry import validate_checks
from deployments.errors import InvalidTarget
from deployments.executors.fields import TargetField
from deployments.executors.selectors import SELECTOR_FIELD, get_required_labels, may_overlap
from deployments.models import Cluster, Target


@dataclass(frozen=True, kw_only=True)
class ClusterField(TargetField):
    """A choice of registered cluster. API clients refer to it by name."""

    longest: int = 63
    unset: str = "none"
    preselects_sole_cluster: bool = True

    @property
    def empty(self) -> None:
        return

    def on_form(self, help_text: str) -> forms.Field:
        return forms.ModelChoiceField(
            Cluster.objects.all(),
            required=False,
            initial=_get_sole_cluster if self.preselects_sole_cluster else None,
            empty_label=self.unset,
            label=self.label,
            help_text=help_text,
        )

    def in_request(self) -> serializers.Field[Any, Any, Any, Any]:
        return _ClusterNameField(
            max_length=self.longest, required=False, allow_null=True, help_text="The cluster name."
        )

    def in_answer(self) -> serializers.Field[Any, Any, Any, Any]:
        return serializers.CharField(source=f"{self.name}.name", default=None, allow_null=True)

    def complaints(self, target: Target) -> FieldErrors:
        return {self.name: [self.missing]} if self.missing and self.of(target) is None else {}


def _get_sole_cluster() -> Cluster | None:
    """Return the cluster if exactly one is registered."""
    clusters = Cluster.objects.all()[:2]
    return clusters[0] if len(clusters) == 1 else None


class _ClusterNameField(StrictCharField):
    """A serializer field that resolves a name to a cluster."""

    def run_validation(self, data: Any = empty) -> Any:
        name = super().run_validation(data)
        if name is None:
            return None
        cluster = Cluster.objects.filter(name=name).first()
        if cluster is None:
            raise InvalidInput.for_field(
                str(self.field_name), f"Cluster {name!r:.80} does not exist."
            )
        return cluster


CLUSTER_FIELD: Final = ClusterField(
    name="cluster",
    label="Cluster",
    help="a cluster that an administrator has registered.",
    missing="Select a cluster.",
)
NAMESPACE_FIELD: Final = TargetField(
    name="namespace",
    label="Namespace",
    help="the namespace of the workloads. If another tool deploys them, Gatehouse watches it read-only.",
    longest=63,
    missing="Enter a namespace.",
)
_SECRET_NAME: Final = re.compile(r'("secret"\s*:\s*")([^"]*)')


class _ListField(forms.JSONField):
    """A JSON form field that treats empty input as an empty list."""

    def to_python(self, value: Any) -> Any:
        parsed = super().to_python(value)
        return [] if parsed is None else parsed

    def prepare_value(self, value: Any) -> Any:
        """Mask a token, also in text that is not valid JSON."""
        text = super().prepare_value(value) if value else ""
        return _SECRET_NAME.sub(
            lambda match: match[1] + mask_name(match[2]) if is_new_token(match[2]) else match[0],
            text,
        )


class ChecksField(TargetField):
    """The target's post-deploy checks, as a JSON list of objects."""

    @property
    def empty(self) -> list[Any]:
        return []

    def on_form(self, help_text: str) -> forms.Field:
        return _ListField(
            required=False,
            label=self.label,
            help_text=help_text,
            widget=forms.Textarea(attrs={"rows": 3, "spellcheck": "false"}),
        )

    def in_request(self) -> serializers.Field[Any, Any, Any, Any]:
        return serializers.ListField(
            child=serializers.DictField(), required=False, help_text=self.help
        )

    def in_answer(self) -> serializers.Field[Any, Any, Any, Any]:
        return serializers.ListField(
            child=serializers.DictField(), source=f"options.{self.name}", default=[]
        )

    def complaints(self, target: Target) -> FieldErrors:
        """Validate the settings of each check."""
        errors = validate_checks(self.of(target))
        return {self.name: errors} if errors else {}


CHECKS_FIELD: Final = ChecksField(
    name="checks",
    label="Post-deploy checks",
    help=(
        'a JSON list, such as [{"kind": "http", "address": '
        '"https://payments.example.com/healthz", "minutes": 5}].'
    ),
    is_shown=False,
)
SIDECARS_FIELD: Final = TargetField(
    name="sidecars",
    label="Allowed sidecars",
    help="image repositories that may run without approval, such as docker.io/istio/proxyv2.",
    longest=1000,
)


def require_namespace_access(
    target: Target, cluster: Cluster, namespace: str, field: str
) -> list[Target]:
    """Return the other projects' targets in a namespace of a locked cluster.

    Raises:
        InvalidTarget: the namespace is reserved, or another project uses it and it is not shared.
    """
    if namespace.startswith("kube-"):
        raise InvalidTarget.for_field(
            field,
            "Namespaces that start with kube- are reserved for Kubernetes. Choose another namespace.",
        )
    users = Target.objects.filter(cluster=cluster, namespace=namespace)
    others = list(users.exclude(environment__project_id=target.environment.project_id))
    if others and namespace not in cluster.shared_namespaces:
        raise InvalidTarget.for_field(
            field,
            f"Namespace {namespace} in {cluster} is used by another project. Choose another "
            "namespace, or ask an administrator to share it.",
        )
    return others


def validate_namespace(target: Target) -> None:
    """Keep projects from seeing or deploying over each other's workloads.

    A namespace belongs to one project, unless an administrator has shared it and the selectors are
    disjoint.

    Raises:
        InvalidTarget: the namespace is reserved, or another project uses the same part of it.
    """
    if target.cluster is None:
        return
    cluster = lock_row(target.cluster)
    others = require_namespace_access(target, cluster, target.namespace, NAMESPACE_FIELD.name)
    if target.namespace not in cluster.shared_namespaces:
        return
    if not get_required_labels(target):
        raise InvalidTarget.for_field(
            SELECTOR_FIELD.name,
            f"Namespace {target.namespace} is shared between projects. Enter a label selector for "
            "this project's workloads, such as team=payments.",
        )
    if any(may_overlap(target, other) for other in others):
        raise InvalidTarget.for_field(
            SELECTOR_FIELD.name,
            "The selector could match another project's workloads. All projects in namespace "
            f"{target.namespace} must select by the same label, each with its own value. Ask an "
            "administrator which label to use.",
        )
