"""Runs a small Flower federation and writes federated.json as in docs/reference/evidence-rules.md."""

import json
from pathlib import Path

import dp_accounting
import flwr
import numpy as np
from flwr.app import ArrayRecord, Context, Message, MetricRecord, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp.strategy import DifferentialPrivacyServerSideFixedClipping, FedAvg
from flwr.supercore.task_identity import TaskIdentity

SITES, ROUNDS, NOISE = 20, 3, 2.0
site = ClientApp()


def load(message, seed):
    """Return the model's weights and a site's own data."""
    x = np.random.default_rng(seed).normal(size=(50, 2))
    return message.content["arrays"].to_numpy_ndarrays()[0], x, x.sum(axis=1) > 0


@site.train()
def train(message, context):
    weights, x, y = load(message, [context.node_id, 0])
    weights = weights + 3 * x.T @ (y - 1 / (1 + np.exp(-x @ weights))) / len(y)
    content = {"arrays": ArrayRecord([weights]), "metrics": MetricRecord({"num-examples": len(y)})}
    return Message(RecordDict(content), reply_to=message)


@site.evaluate()
def evaluate(message, context):
    weights, x, y = load(message, [context.node_id, 1])
    metrics = {"num-examples": len(y), "accuracy": float(np.mean((x @ weights > 0) == y))}
    return Message(RecordDict({"metrics": MetricRecord(metrics)}), reply_to=message)


class LocalGrid:
    """Delivers messages in this process. Flower's simulation runtime would start a Ray cluster."""

    def get_node_ids(self):
        return list(range(2, SITES + 2))

    def send_and_receive(self, messages, timeout=None):
        return [
            site(message, Context(1, message.metadata.dst_node_id, {}, RecordDict(), {}))
            for message in messages
        ]


TaskIdentity.task_id = TaskIdentity.run_id = TaskIdentity.node_id = 1
np.random.seed(0)  # noqa: NPY002 -- Flower draws its noise from the global generator
grid, initial_arrays = LocalGrid(), ArrayRecord([np.zeros(2)])


def summarize(replies, _weight_key):
    scores = [reply["metrics"]["accuracy"] for reply in replies]
    return MetricRecord({"sites": len(scores), "worst_accuracy": min(scores)})


strategy = DifferentialPrivacyServerSideFixedClipping(
    FedAvg(evaluate_metrics_aggr_fn=summarize), NOISE, clipping_norm=1.0, num_sampled_clients=SITES
)
result = strategy.start(grid, initial_arrays, num_rounds=ROUNDS)
rounds = [dict(metrics) for metrics in result.evaluate_metrics_clientapp.values()]
accountant = dp_accounting.rdp.RdpAccountant().compose(dp_accounting.GaussianDpEvent(NOISE), ROUNDS)
report = {
    "flower": flwr.__version__,
    "rounds": rounds,
    "final": rounds[-1],
    "privacy": {"epsilon": accountant.get_epsilon(1e-5), "delta": 1e-5},
}
Path("federated.json").write_text(json.dumps(report, indent=2))
