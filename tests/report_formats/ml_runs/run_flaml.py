"""Runs a small FLAML search and writes automl.json as in docs/reference/evidence-rules.md."""

import json
from pathlib import Path

import flaml
from flaml.automl.training_log import training_log_reader
from sklearn.datasets import load_breast_cancer
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import train_test_split

x, y = load_breast_cancer(return_X_y=True)
x_train, x_test, y_train, y_test = train_test_split(x, y, random_state=0)
automl = flaml.AutoML(
    estimator_list=["rf", "extra_tree"], eval_method="holdout", max_iter=4, n_jobs=1, seed=0
)

automl.fit(x_train, y_train, metric="roc_auc", log_file_name="trials.log", log_type="all")
with training_log_reader("trials.log") as log:
    trials = [{"learner": row.learner, "loss": row.validation_loss} for row in log.records()]
report = {
    "flaml": flaml.__version__,
    "trials": trials,
    "best": {"learner": automl.best_estimator, "auc": 1 - automl.best_loss},
    "test": {"rows": len(y_test), "auc": roc_auc_score(y_test, automl.predict_proba(x_test)[:, 1])},
}
Path("automl.json").write_text(json.dumps(report, indent=2))
