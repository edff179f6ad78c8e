"""Register a classifier for a retraining request. Usage: retrain.py NAME REQUEST"""

import sys

import mlflow
from sklearn.datasets import load_digits
from sklearn.linear_model import RidgeClassifier

name, request = sys.argv[1:]
with mlflow.start_run(tags={"gatehouse.retraining_request": request}):
    model = RidgeClassifier().fit(*load_digits(return_X_y=True))
    mlflow.sklearn.log_model(
        model, name="model", pip_requirements=["scikit-learn"], registered_model_name=name
    )
