"""Train and evaluate models as MLflow's tutorials do.

Usage: log_plots.py PREFIX
"""

import sys

import mlflow
from PIL import Image
from sklearn import metrics
from sklearn.datasets import load_breast_cancer, load_diabetes
from sklearn.linear_model import Ridge
from sklearn.model_selection import GridSearchCV, train_test_split
from sklearn.tree import DecisionTreeClassifier

PREFIX = sys.argv[1]
X_train, X_test, y_train, y_test = train_test_split(
    *load_breast_cancer(return_X_y=True, as_frame=True), random_state=0
)
TEST = X_test.assign(label=y_test)


def fit(depth):
    return DecisionTreeClassifier(max_depth=depth, random_state=0).fit(X_train, y_train)


def register(model, name):
    return mlflow.sklearn.log_model(
        model,
        name=name,
        pip_requirements=[],
        serialization_format="pickle",
        registered_model_name=f"{PREFIX}-{name}",
    ).model_uri


def evaluate(uri, data=TEST, model_type="classifier"):
    config = {"log_model_explainability": False}
    mlflow.models.evaluate(
        uri, data, targets="label", model_type=model_type, evaluator_config=config
    )


def log_evaluations():
    for depth in (1, 3):
        with mlflow.start_run():
            uri = register(fit(depth), "evaluated")
            evaluate(uri)
        with mlflow.start_run():
            evaluate(uri, TEST.head(70))
    with mlflow.start_run():
        register(fit(2), "sibling")
        evaluate(register(fit(4), "chosen"))
    with mlflow.start_run():
        for depth in (5, 6):
            evaluate(register(fit(depth), "shared"))
    with mlflow.start_run():
        features, target = load_diabetes(return_X_y=True, as_frame=True)
        uri = register(Ridge().fit(features[:300], target[:300]), "regression")
        evaluate(uri, features.assign(label=target)[300:], "regressor")


def log_by_registered_name():
    with mlflow.start_run():
        register(fit(7), "named")
    with mlflow.start_run():
        evaluate(f"models:/{PREFIX}-named/1")
        register(fit(9), "successor")


def log_series():
    with mlflow.start_run():
        register(fit(1), "series")
        for step in range(50):
            mlflow.log_image(Image.new("RGB", (step + 1, 8)), key="confusion_matrix", step=step)
        mlflow.log_image(Image.new("RGB", (99, 8)), key="validation/roc_curve")


def log_automatically():
    mlflow.sklearn.autolog(serialization_format="pickle")
    for depth in (2, 8):
        with mlflow.start_run():
            model = fit(depth)
            model.score(X_test, y_test)
            metrics.f1_score(y_test, model.predict(X_test))
        mlflow.register_model(mlflow.last_logged_model().model_uri, f"{PREFIX}-autolog")
    with mlflow.start_run() as run:
        search = GridSearchCV(DecisionTreeClassifier(random_state=0), {"max_depth": [1, 3]}, cv=2)
        search.fit(X_train, y_train)
        search.score(X_test, y_test)
        metrics.f1_score(y_test, search.predict(X_test))
    mlflow.register_model(f"runs:/{run.info.run_id}/best_estimator", f"{PREFIX}-search")


if __name__ == "__main__":
    mlflow.set_experiment(PREFIX)
    log_evaluations()
    log_by_registered_name()
    log_series()
    log_automatically()
