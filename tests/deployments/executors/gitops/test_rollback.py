"""A rollback undoes only what Gatehouse wrote."""

import pytest
import yaml

from deployments.executors.gitops.rollback_values import undo_values
from tests.deployments.executors.gitops import charts
from tests.deployments.executors.gitops.scenario import HELM, KUSTOMIZE, PLAIN, turn, use_repository
from tests.deployments.executors.gitops.test_helm_objects import GIT_SOURCE
from tests.deployments.executors.gitops.test_side_effects import VALUES, allow, deploy, needs_helm
from tests.support.git_repository import FILES, KUSTOMIZATION

pytestmark = needs_helm
SETTINGS = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: db}\ndata:\n  host: old-db\n"
CHART = {"chart/templates/db.yaml": SETTINGS.replace("old-db", "{{ .Values.host | quote }}")}
URL = "https://git.example.com/acme/deploy.git"
LAYOUTS = {
    "manifests": (PLAIN, "plain/api.yaml", f"{FILES['plain/api.yaml']}---\n{SETTINGS}"),
    "kustomize": (
        KUSTOMIZE,
        "staging/kustomization.yaml",
        f"{KUSTOMIZATION}commonAnnotations:\n  host: old-db\n",
    ),
    "values": (HELM, VALUES, f"{FILES[VALUES]}host: old-db\n"),
    "flux": (charts.OVERLAY, "apps/staging/values.yaml", f"{charts.PATCH}    host: old-db\n"),
    "argocd": (
        charts.APPLICATION_FILE,
        "apps/api.yaml",
        charts.application(URL, f"{charts.VALUES['values']}  host: old-db\n"),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("layout", LAYOUTS)
def test_rollback_keeps_the_new_database_host(scenario, forge, layout):
    fields, path, text = LAYOUTS[layout]
    forge.repository.commit(charts.flux_files(URL) | GIT_SOURCE | CHART | {path: text})
    use_repository(scenario, forge.url, **fields)
    good = deploy(scenario, scenario.version(version="1.0.0"))
    forge.repository.replace(path, "old-db", "new-db")
    expected = forge.repository.read(path)
    deploy(scenario, scenario.version(version="1.0.1"))
    if fields["manifest_format"] == "helm":
        deploy(
            scenario, scenario.version(version="1.0.2"), values={"replicas": 5, "host": "new-db"}
        )
    allow(scenario)

    deploy(scenario, release=good.release, kind="rollback")

    assert forge.repository.read(path) == expected


@pytest.mark.slow
@pytest.mark.parametrize("history", ["squashed", "rewritten"])
def test_rollback_undoes_each_later_request(scenario, forge, history):
    def merge(**fields):
        request = scenario.request(**fields)
        turn(request)
        forge.merge()
        assert turn(request).state == "succeeded"
        return request

    repository = forge.repository
    repository.commit(CHART)
    use_repository(scenario, forge.url, **HELM, pull_requests="github")
    good, *_ = [merge(values={"replicas": count, "host": "old-db"}) for count in (3, 4, 5)]
    repository.replace(VALUES, "old-db", "new-db")
    if history == "rewritten":
        root = repository.git("commit-tree", "main^{tree}", "-m", "Start again").strip()
        repository.git("update-ref", "refs/heads/main", root)
        repository.git("gc", "--prune=now")
    allow(scenario)

    merge(release=good.release, kind="rollback")

    values = yaml.safe_load(repository.read(VALUES))
    assert (values["replicas"], values["host"]) == (3, "new-db")


@pytest.mark.parametrize(
    ("before", "after", "current", "expected"),
    [
        ({}, {"db": {"pool": 5}}, {"db": {"pool": 5, "host": "b"}}, {"db": {"host": "b"}}),
        ({"db": {"pool": 5}}, {}, {"db": {"host": "b"}}, {"db": {"pool": 5, "host": "b"}}),
        ({"db": {"pool": 1}}, {"db": {"pool": 5}}, {}, {}),
        ({"pool": 1}, {"pool": 5}, {"pool": 9}, {"pool": 9}),
        (
            {"env": []},
            {"env": [{"name": "A"}]},
            {"env": [{"name": "B"}, {"name": "A"}]},
            {"env": [{"name": "B"}]},
        ),
    ],
)
def test_later_edits_are_kept(before, after, current, expected):
    assert undo_values(before, after, current) == expected
