"""Object validation, with the real API server's error messages."""

import json
import re
from collections.abc import Callable
from typing import Any

from devkit.sandbox_cluster import crds, errors, inference, pod_validation, selectors
from devkit.sandbox_cluster.errors import StatusCause
from devkit.sandbox_cluster.resources import (
    CRON_JOB,
    DEPLOYMENT,
    INFERENCE_SERVICE,
    NAMESPACE,
    POD,
    ROLLOUT,
    WORKLOAD_RESOURCES,
    Resource,
)

KubernetesObject = dict[str, Any]

DNS_LABEL_PATTERN = r"[a-z0-9]([-a-z0-9]*[a-z0-9])?"
DNS_SUBDOMAIN_PATTERN = rf"{DNS_LABEL_PATTERN}(\.{DNS_LABEL_PATTERN})*"
_QUALIFIED = r"([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]"

_SUBDOMAIN_RULE = (
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or "
    "'.', and must start and end with an alphanumeric character (e.g. 'example.com', regex used "
    f"for validation is '{DNS_SUBDOMAIN_PATTERN}')"
)
_LABEL_RULE = (
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "
    "must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex used "
    f"for validation is '{DNS_LABEL_PATTERN}')"
)
_VALUE_RULE = (
    "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or "
    "'.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  "
    "or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"
)
_KEY_RULE = (
    "name part must consist of alphanumeric characters, '-', '_' or '.', and must start and end "
    "with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for "
    "validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"
)
_CRON_FIELDS = 5
MAX_ANNOTATION_BYTES = 256 * 1024


def required_value(field: str, detail: str = "") -> StatusCause:
    return StatusCause(
        "FieldValueRequired", "Required value" + (f": {detail}" if detail else ""), field
    )


def invalid_value(field: str, value: Any, rule: str) -> StatusCause:
    formatted = json.dumps(value, separators=(",", ":"))
    return StatusCause("FieldValueInvalid", f"Invalid value: {formatted}: {rule}", field)


def check(
    resource: Resource, body: KubernetesObject, before: KubernetesObject | None = None
) -> None:
    """Validate an object. Raise 400 for a wrong type, or 422 with all other violations."""
    pod_validation.check_types(resource, body)
    causes = [*_check_metadata(resource, body["metadata"])]
    spec = body.get("spec")
    if resource in WORKLOAD_RESOURCES:
        causes += _check_workload(spec or {})
    if resource in _SPEC_VALIDATORS:
        causes += _SPEC_VALIDATORS[resource](spec or {})
    if before is not None:
        causes += _check_immutable(resource, before, body)
    if resource.custom:
        causes += crds.find_violations(resource.plural, body)
    if causes:
        raise errors.invalid(resource, body["metadata"]["name"], causes)
    if resource == INFERENCE_SERVICE:
        inference.check(body, before)


def _check_metadata(resource: Resource, metadata: KubernetesObject) -> list[StatusCause]:
    causes = []
    name = metadata["name"]
    if resource == NAMESPACE and not _matches(DNS_LABEL_PATTERN, name, 63):
        causes.append(invalid_value("metadata.name", name, _LABEL_RULE))
    elif not _matches(DNS_SUBDOMAIN_PATTERN, name, 253):
        causes.append(invalid_value("metadata.name", name, _SUBDOMAIN_RULE))
    causes += _check_labels(metadata.get("labels") or {}, "metadata.labels")
    for index, owner in enumerate(metadata.get("ownerReferences") or []):
        causes += [
            required_value(f"metadata.ownerReferences[{index}].{name}", f"{name} must not be empty")
            for name in ("apiVersion", "kind", "name", "uid")
            if not owner.get(name)
        ]
    annotations = metadata.get("annotations") or {}
    causes += [
        invalid_value("metadata.annotations", key, _KEY_RULE)
        for key in annotations
        if not _is_key(key)
    ]
    if (
        sum(len(key) + len(value or "") for key, value in annotations.items())
        > MAX_ANNOTATION_BYTES
    ):
        causes.append(
            StatusCause(
                "FieldValueTooLong",
                f"Too long: may not be more than {MAX_ANNOTATION_BYTES} bytes",
                "metadata.annotations",
            )
        )
    return causes


def _matches(pattern: str, value: str, limit: int) -> bool:
    return len(value) <= limit and re.fullmatch(pattern, value) is not None


def _is_key(key: str) -> bool:
    prefix, slash, name = key.rpartition("/")
    if slash and not _matches(DNS_SUBDOMAIN_PATTERN, prefix.lower(), 253):
        return False
    return _matches(_QUALIFIED, name, 63)


def _check_labels(labels: KubernetesObject, field: str) -> list[StatusCause]:
    causes = [invalid_value(field, key, _KEY_RULE) for key in labels if not _is_key(key)]
    causes += [
        invalid_value(field, value, _VALUE_RULE)
        for value in labels.values()
        if value and not _matches(_QUALIFIED, value, 63)
    ]
    return causes


def _check_workload(spec: KubernetesObject) -> list[StatusCause]:
    causes = []
    if spec.get("replicas", 0) < 0:
        rule = "must be greater than or equal to 0"
        causes.append(invalid_value("spec.replicas", spec["replicas"], rule))
    selector = spec.get("selector")
    template = spec.get("template") or {}
    labels = (template.get("metadata") or {}).get("labels") or {}
    expressions = _check_expressions(selector or {})
    if not selector:
        causes.append(required_value("spec.selector"))
    elif expressions:
        causes += expressions
    elif not selectors.parse_workload_selector(selector)({"metadata": {"labels": labels}}):
        rule = "`selector` does not match template `labels`"
        causes.append(invalid_value("spec.template.metadata.labels", labels, rule))
    causes += _check_labels(labels, "spec.template.metadata.labels")
    causes += pod_validation.check_pod_spec(template.get("spec") or {}, "spec.template.spec")
    return causes


def _check_expressions(selector: KubernetesObject) -> list[StatusCause]:
    causes = []
    for index, expression in enumerate(selector.get("matchExpressions") or []):
        field_path = f"spec.selector.matchExpressions[{index}]"
        if not isinstance(expression, dict) or not expression.get("key"):
            causes.append(required_value(f"{field_path}.key"))
        elif expression.get("operator") not in selectors.OPERATORS:
            rule = "not a valid selector operator"
            causes.append(invalid_value(f"{field_path}.operator", expression.get("operator"), rule))
    return causes


def _check_strategy(spec: KubernetesObject) -> list[StatusCause]:
    strategy: KubernetesObject = spec["strategy"]
    if strategy["type"] not in {"Recreate", "RollingUpdate"}:
        formatted = json.dumps(
            {"Type": strategy["type"], "RollingUpdate": None}, separators=(",", ":")
        )
        message = f'Unsupported value: {formatted}: supported values: "Recreate", "RollingUpdate"'
        return [StatusCause("FieldValueNotSupported", message, "spec.strategy")]
    rolling = strategy.get("rollingUpdate") or {}
    if strategy["type"] == "Recreate":
        if not rolling:
            return []
        rule = "Forbidden: may not be specified when strategy `type` is 'Recreate'"
        return [StatusCause("FieldValueForbidden", rule, "spec.strategy.rollingUpdate")]
    causes = [
        invalid_value(f"spec.strategy.rollingUpdate.{name}", rolling[name], rule)
        for name in ("maxUnavailable", "maxSurge")
        if (rule := _check_int_or_percent(rolling[name]))
    ]
    if not causes and all(str(rolling[name]) in {"0", "0%"} for name in rolling):
        rule = "may not be 0 when `maxSurge` is 0"
        field = "spec.strategy.rollingUpdate.maxUnavailable"
        causes.append(invalid_value(field, rolling["maxUnavailable"], rule))
    return causes


def _check_int_or_percent(amount: int | str) -> str:
    if isinstance(amount, int):
        return "" if amount >= 0 else "must be greater than or equal to 0"
    if re.fullmatch(r"[0-9]+%", amount):
        return ""
    return (
        "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', "
        "regex used for validation is '[0-9]+%')"
    )


def _check_cron_job(spec: KubernetesObject) -> list[StatusCause]:
    pod = spec["jobTemplate"]["spec"]["template"]["spec"]
    field_path = "spec.jobTemplate.spec.template.spec"
    causes = pod_validation.check_pod_spec(pod, field_path)
    fields = (spec.get("schedule") or "").split()
    if not fields:
        causes.append(required_value("spec.schedule"))
    elif len(fields) != _CRON_FIELDS and not fields[0].startswith("@"):
        rule = f"expected exactly {_CRON_FIELDS} fields, found {len(fields)}: [{' '.join(fields)}]"
        causes.append(invalid_value("spec.schedule", spec["schedule"], rule))
    if pod["restartPolicy"] == "Always":
        causes.append(
            required_value(f"{field_path}.restartPolicy", 'valid values: "OnFailure", "Never"')
        )
    return causes


def _check_immutable(
    resource: Resource, before: KubernetesObject, body: KubernetesObject
) -> list[StatusCause]:
    """Reject changes to immutable fields: a workload's selector and most of a pod's spec."""
    if resource in WORKLOAD_RESOURCES - {ROLLOUT}:
        old, new = before["spec"].get("selector"), body["spec"].get("selector")
        if old != new:
            return [invalid_value("spec.selector", new, "field is immutable")]
    if resource == POD and pod_validation.get_immutable_spec(
        before
    ) != pod_validation.get_immutable_spec(body):
        rule = (
            "Forbidden: pod updates may not change fields other than "
            "`spec.containers[*].image`,`spec.initContainers[*].image`,"
            "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing "
            "tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it "
            "was previously negative)"
        )
        return [StatusCause("FieldValueForbidden", rule, "spec")]
    return []


_SPEC_VALIDATORS: dict[Resource, Callable[[KubernetesObject], list[StatusCause]]] = {
    DEPLOYMENT: _check_strategy,
    CRON_JOB: _check_cron_job,
    POD: lambda spec: pod_validation.check_pod_spec(spec, "spec"),
}
