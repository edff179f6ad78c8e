"""Pages on which administrators add, edit and remove clusters."""

from collections import Counter
from functools import cached_property
from typing import Any

from django import forms
from django.http import HttpRequest, HttpResponse
from django.shortcuts import get_object_or_404, redirect
from django.urls import reverse

from catalog.models import Project
from catalog.secrets.fields import SecretNameField
from catalog.views.page import FormPage
from common.forms.lists import ListField
from common.forms.outdated import reject_if_outdated
from deployments.actions.create_cluster import create_cluster
from deployments.actions.remove_cluster import remove_cluster
from deployments.actions.update_cluster import update_cluster
from deployments.executors.fields import PLAIN_TEXT_ATTRS
from deployments.models import Cluster, Target
from deployments.targets.cluster_access import find_allowed_projects, warn_about_access
from deployments.targets.clusters import require_cluster_administrator


class ClusterForm(forms.Form):
    """A cluster's settings."""

    credentials = SecretNameField(
        label="Credentials file",
        required=False,
        help_text="A kubeconfig or token file in KUBERNETES_CREDENTIALS_DIR.",
    )
    server = forms.CharField(
        label="API server URL",
        max_length=300,
        required=False,
        help_text="Not needed with a kubeconfig. Leave both fields empty for the cluster that "
        "Gatehouse runs in.",
        widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS),
    )
    shared_namespaces = ListField(
        max_length=2000,
        help_text="Namespaces that several projects may use, each with its own label selector. "
        "Separate them with commas.",
    )


class NewClusterForm(ClusterForm):
    """A new cluster. Its name cannot be changed later."""

    name = forms.CharField(max_length=63, widget=forms.TextInput(attrs=PLAIN_TEXT_ATTRS))
    projects = forms.ModelMultipleChoiceField(
        Project.objects.order_by("name"),
        required=False,
        widget=forms.CheckboxSelectMultiple,
        help_text="The projects that may use the credentials file. An administrator adds another by "
        "selecting the cluster in its deployment target.",
    )
    all_projects = forms.BooleanField(
        label="Allow all projects", required=False, help_text="Includes future projects."
    )
    field_order = ["name", "credentials", "server", "projects", "all_projects"]

    def clean(self) -> dict[str, Any]:
        data = self.cleaned_data
        data["projects"] = None if data.pop("all_projects") else list(data.get("projects", ()))
        return data


class ClustersPage(FormPage):
    """``/clusters/``."""

    template_name = "deployments/clusters.html"
    form_class = NewClusterForm

    def get_context(self) -> dict[str, Any]:
        require_cluster_administrator(self.caller, "manage")
        pairs = Target.objects.values_list("cluster", "reconciler_cluster")
        counts = Counter(pk for pair in pairs for pk in set(pair))
        return {"clusters": [(cluster, counts[cluster.pk]) for cluster in Cluster.objects.all()]}

    def perform_action(self, fields: dict[str, Any]) -> str:
        cluster = create_cluster(**fields, by=self.caller)
        message = f"Added the cluster {cluster}. Select it in an environment's deployment target."
        return " ".join([message, *warn_about_access(cluster)])

    def get_success_url(self) -> str:
        return reverse("deployments:clusters")


class ClusterPage(FormPage):
    """``/clusters/<name>/``."""

    template_name = "deployments/cluster.html"

    @cached_property
    def cluster(self) -> Cluster:
        require_cluster_administrator(self.caller, "manage")
        return get_object_or_404(Cluster, name=self.kwargs["name"])

    def get_form(self, data: Any = None) -> forms.Form | None:
        return self._build_form(data)

    def _build_form(self, data: Any = None) -> ClusterForm:
        cluster = self.cluster
        initial = {
            "server": cluster.server,
            "credentials": cluster.credentials,
            "shared_namespaces": cluster.shared_namespaces,
        }
        return reject_if_outdated(ClusterForm(data, initial=initial))

    def get_context(self) -> dict[str, Any]:
        targets = self.cluster.get_targets().select_related("environment__project", "last_test")
        return {
            "cluster": self.cluster,
            "allowed_projects": find_allowed_projects(self.cluster),
            "targets": targets.order_by("environment__project__slug", "environment__name"),
            "form": self._build_form(),
            "crumbs": [
                ("Clusters", reverse("deployments:clusters")),
            ],
        }

    def perform_action(self, fields: dict[str, Any]) -> str:
        return f"Saved the cluster {update_cluster(self.cluster, **fields, by=self.caller)}."

    def get_success_url(self) -> str:
        return reverse("deployments:cluster", args=[self.cluster.name])


class RemoveCluster(ClusterPage):
    """``/clusters/<name>/remove/``."""

    def get(self, request: HttpRequest, **kwargs: Any) -> HttpResponse:
        """Redirect users who arrive here after signing in again."""
        return redirect(super().get_success_url())

    def get_form(self, data: Any = None) -> None:
        return None

    def perform_action(self, fields: dict[str, Any]) -> str:
        remove_cluster(self.cluster, by=self.caller)
        return f"Removed the cluster {self.cluster}."

    def get_success_url(self) -> str:
        return reverse("deployments:clusters")
