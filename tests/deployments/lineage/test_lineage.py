"""The lineage graph from datasets to environments: contents, limits and layout."""

import io
from datetime import timedelta
from itertools import pairwise

from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse
from django.utils import timezone

from deployments.lineage.graph import (
    DeploymentInfo,
    LineageData,
    NodeKind,
    PipelineStage,
    ReleaseInfo,
    TrainingRun,
    VersionInfo,
    build_dataset_node_id,
    build_graph,
)
from deployments.lineage.layout import MAX_ROWS, layout_graph
from deployments.lineage.queries import (
    PAGE_GRAPH_LIMITS,
    GraphLimits,
    get_environment_lineage,
    get_model_version_lineage,
    get_version_lineage,
)
from deployments.models import DeploymentState
from models_registry.models import Intake, ModelVersion
from releases.actions.add_evidence import add_evidence
from releases.model_review.comparison.datasets import Dataset, DatasetDigest
from tests.releases.model_review.test_comparison import mark_deployed, model
from tests.releases.model_review.test_data_changes import ONE, TWO, lock
from tests.support.state_history import forget_history

NOW = "2026-11-01T00:00:00Z"


# Building the graph


def data(name, *, role="source", digest=ONE):
    pin = DatasetDigest(
        digest=f"md5:{digest}", algorithm="md5", strength="strong", reported_by="dvc.lock"
    )
    return Dataset(name=name, path=name, role=role, pins=(pin,))


def stage(reads, makes):
    return PipelineStage(reads=frozenset(reads), makes=frozenset(makes))


def version_info(*datasets, stages=(), run=True, **overrides):
    defaults = {
        "id": "version:1",
        "name": "credit 7",
        "kind": "model",
        "digest": "",
        "url": "",
        "pk": 1,
    }
    trained = TrainingRun(id="run:1", name="run", detail="", url="") if run else None
    return VersionInfo(
        **{**defaults, "is_subject": True, **overrides},
        datasets=datasets,
        stages=stages,
        run=trained,
    )


def release_info(pk=1, items=(1,)):
    return ReleaseInfo(
        pk=pk, name=f"r{pk}", detail="", url="", sealed_at=None, items=frozenset(items)
    )


def deployment_info(pk=1, release=1, state="serving"):
    return DeploymentInfo(
        pk=pk, release=release, environment="staging", detail="", state=state, at=None, url=""
    )


def edge_names(graph):
    names = {node.id: node.name for node in graph.nodes}
    return {(names[edge.source], names[edge.target]) for edge in graph.edges}


def levels(graph):
    return {node.name: node.level for node in graph.nodes}


PIPELINE = (
    stage({"raw", "prepare.py"}, {"features"}),
    stage({"features", "labels"}, {"model"}),
)


def test_graph_links_datasets_stages_run_release_and_environment():
    version = version_info(
        data("raw"), data("labels"), data("features", role="made"), stages=PIPELINE
    )
    graph = build_graph(
        LineageData(versions=[version], releases=[release_info()], deployments=[deployment_info()])
    )
    assert edge_names(graph) == {
        ("raw", "features"), ("features", "run"), ("labels", "run"), ("run", "credit 7"),
        ("credit 7", "r1"), ("r1", "staging"),
    }  # fmt: skip
    assert levels(graph) == {
        "raw": 0, "labels": 0, "features": 1, "run": 2, "credit 7": 3, "r1": 4, "staging": 5,
    }  # fmt: skip
    assert all(node.is_live for node in graph.nodes)


def test_dataset_links_to_version_without_run():
    graph = build_graph(LineageData(versions=[version_info(data("raw"), run=False)]))
    assert edge_names(graph) == {("raw", "credit 7")}
    assert graph.remarks == ["No training run is recorded for credit 7."]


def test_cyclic_lock_file_produces_acyclic_graph():
    version = version_info(
        data("a", role="made"),
        data("b", role="made"),
        stages=(stage({"a"}, {"b"}), stage({"b"}, {"a", "model"})),
    )
    graph = build_graph(LineageData(versions=[version]))
    level = {node.id: node.level for node in graph.nodes}
    assert all(level[edge.source] < level[edge.target] for edge in graph.edges)


def test_same_dataset_version_is_one_node():
    credit = version_info(data("loans"), id="version:1", name="credit 7", pk=1)
    other = version_info(data("loans"), id="version:2", name="fraud 2", pk=2)
    graph = build_graph(LineageData(versions=[credit, other]))
    assert len(graph.nodes_of_kind(NodeKind.DATASET)) == 1
    assert build_dataset_node_id(data("loans")) != build_dataset_node_id(data("loans", digest=TWO))


def test_other_release_items_are_not_marked_live():
    image = version_info(
        id="version:2", name="api 1", kind="image", pk=2, is_subject=False, run=False
    )
    facts = LineageData(
        versions=[version_info(), image],
        releases=[release_info(items=(1, 2))],
        deployments=[deployment_info()],
    )
    live = {node.name for node in build_graph(facts).nodes if node.is_live}
    assert live == {"run", "credit 7", "r1", "staging"}


def test_version_without_datasets_has_remark():
    graph = build_graph(LineageData(versions=[version_info()]))
    assert graph.remarks[0].startswith("No training data is recorded for credit 7")


def test_nodes_in_column_do_not_overlap():
    version = version_info(
        *(data(f"d{n}") for n in range(12)),
        data("features", role="made"),
        stages=(stage({f"d{n}" for n in range(6)}, {"features"}), stage({"features"}, {"model"})),
    )
    layout = layout_graph(build_graph(LineageData(versions=[version], releases=[release_info()])))
    assert [column.title for column in layout.columns] == [
        "Datasets", "Derived datasets", "Training", "Versions", "Releases",
    ]  # fmt: skip
    for column in layout.columns:
        rows = sorted(node.row for node in column.nodes)
        assert all(after - before >= 2 for before, after in pairwise(rows))
        assert rows[-1] < MAX_ROWS
    assert len(layout.curves) == 6 + 6 + 1 + 1 + 1
    (training,) = layout.columns[2].nodes
    assert training.comes_from.count("d") >= 6


def test_empty_graph_has_empty_layout():
    layout = layout_graph(
        build_graph(LineageData(versions=[], remarks=["Nothing has been deployed to dev yet."]))
    )
    assert (layout.count, layout.rows) == (0, 0)
    assert layout.remarks == ["Nothing has been deployed to dev yet."]


# Loading the graph from the database


def trained(scene, artifact="credit", md5=ONE):
    version = model(
        scene,
        artifact=artifact,
        run_id=f"{scene.count:032}",
        run_name=f"run {scene.count}",
        git_commit="c0ffee" * 6,
        git_dirty=True,
        datasets=[],
    )
    scene.evidence(version, lock(md5), kind="dvc")
    version.artifact.project = scene.project
    return version


def get_lineage(scene, version, limits=PAGE_GRAPH_LIMITS):
    return get_version_lineage(version, limits=limits)


def states(graph):
    return {node.detail: node.state for node in graph.nodes_of_kind(NodeKind.DEPLOYMENT)}


def test_version_links_its_data_to_its_deployment(scene):
    version, image = trained(scene), scene.version("api")
    deployment = mark_deployed(scene, version, image)
    graph = get_lineage(scene, version)
    run, loans = graph.nodes_of_kind(NodeKind.RUN)[0].name, "data/loans.parquet"
    release = deployment.change_request.release.version
    assert edge_names(graph) == {
        (loans, run), (run, str(version)), (str(version), release), (str(image), release),
        (release, "staging"),
    }  # fmt: skip
    assert (
        graph.nodes_of_kind(NodeKind.RUN)[0].detail == "commit c0ffeec0ff, with uncommitted changes"
    )
    assert states(graph) == {deployment.change_request.label: "serving"}


def test_version_is_replaced_only_by_successful_deployment(scene):
    version = trained(scene)
    first = mark_deployed(scene, version)
    second = mark_deployed(scene, trained(scene))
    assert states(get_lineage(scene, version)) == {first.change_request.label: "replaced"}
    type(second).objects.filter(pk=second.pk).update(state=DeploymentState.FAILED)
    forget_history()
    assert states(get_lineage(scene, version)) == {first.change_request.label: "serving"}


def test_later_failed_attempt_does_not_hide_live_deployment(scene):
    version = trained(scene)
    first = mark_deployed(scene, version)
    again = mark_deployed(scene, release=first.change_request.release)
    type(again).objects.filter(pk=again.pk).update(state=DeploymentState.FAILED)
    forget_history()
    assert states(get_lineage(scene, version)) == {first.change_request.label: "serving"}


def test_environment_lineage_covers_all_deployed_versions(scene):
    old, new = trained(scene), trained(scene, md5=TWO)
    other, image = trained(scene, "fraud", md5=TWO), scene.version("api")
    mark_deployed(scene, old, other)
    mark_deployed(scene, new, image)
    graph = get_environment_lineage(scene.staging, limits=PAGE_GRAPH_LIMITS)
    assert {node.name for node in graph.nodes_of_kind(NodeKind.VERSION)} == {
        str(new),
        str(other),
        str(image),
    }
    assert {node.digest for node in graph.nodes_of_kind(NodeKind.DATASET)} == {f"md5:{TWO}"}
    assert all(node.is_live for node in graph.nodes)
    empty = get_environment_lineage(scene.production, limits=PAGE_GRAPH_LIMITS)
    assert empty.remarks == ["Nothing has been deployed to production yet."]


def test_truncation_is_reported(scene):
    version = trained(scene)
    images = [scene.version(f"api-{n}") for n in range(3)]
    deployed_release = mark_deployed(scene, version, *images).change_request.release.version
    for _ in range(3):
        scene.release(version, tested=False)
    graph = get_lineage(
        scene, version, GraphLimits(datasets=1, releases=2, versions=2, deployments=1)
    )
    assert deployed_release in {node.name for node in graph.nodes_of_kind(NodeKind.RELEASE)}
    assert (
        len(graph.nodes_of_kind(NodeKind.RELEASE))
        == len(graph.nodes_of_kind(NodeKind.VERSION))
        == 2
    )
    assert graph.remarks == [
        "Only 2 releases are shown: deployed releases first, then the newest.",
        "Only 1 of the other versions in these releases are shown.",
    ]


def test_query_count_is_constant(scene):
    version = trained(scene)
    mark_deployed(scene, version)

    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            get_lineage(scene, version)
            get_environment_lineage(scene.staging, limits=PAGE_GRAPH_LIMITS)
        return len(queries)

    baseline = count_queries()
    for number in range(3):
        mark_deployed(scene, version, trained(scene, f"m{number}"), scene.version(f"api-{number}"))
    assert count_queries() == baseline
    assert baseline <= 20


def test_version_without_digest_shows_only_its_origin(scene):
    version = trained(scene)
    record = version.model_version
    waiting = ModelVersion(
        model=record.model, number=99, intake=Intake.WAITING, datasets=[], run_id="1" * 32
    )
    waiting.save()
    graph = get_model_version_lineage(waiting, limits=PAGE_GRAPH_LIMITS)
    assert [node.kind for node in graph.nodes] == [NodeKind.RUN, NodeKind.VERSION]
    assert (
        graph.remarks[-1] == "The version cannot be added to a release until its digest is known."
    )


def test_dataset_node_links_to_usage_page(scene):
    version = trained(scene)
    (node,) = get_lineage(scene, version).nodes_of_kind(NodeKind.DATASET)
    assert node.url == f"{reverse('deployments:data')}?q=md5%3A{ONE}"


def test_release_report_links_dataset_to_release(scene):
    version = model(scene, datasets=[])
    version.artifact.project = scene.project
    deployment = mark_deployed(scene, version)
    release = deployment.change_request.release
    add_evidence(release, kind="dvc", stream=io.BytesIO(lock(ONE)), by=scene.admin)
    graph = get_lineage(scene, version)
    assert ("data/loans.parquet", release.version) in edge_names(graph)
    (loans,) = graph.nodes_of_kind(NodeKind.DATASET)
    assert (loans.level, loans.is_live) == (0, True)
    assert not [remark for remark in graph.remarks if remark.startswith("No training data")]


def test_lineage_survives_evidence_expiry(scene):
    version = model(scene, datasets=[])
    version.artifact.project = scene.project
    report = scene.evidence(version, lock(ONE), kind="dvc")
    type(report).objects.update(valid_until=timezone.now() - timedelta(days=1))
    assert [
        node.digest for node in get_lineage(scene, version).nodes_of_kind(NodeKind.DATASET)
    ] == [f"md5:{ONE}"]
