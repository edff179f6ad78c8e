"""Train an untrained and a trained PyTorch classifier, and register both. Usage: train_pytorch.py NAME"""

import sys

import mlflow
import torch
from sklearn.datasets import load_digits
from sklearn.model_selection import train_test_split

images, labels = load_digits(return_X_y=True)
X, X_test, y, y_test = train_test_split((images / 16).astype("float32"), labels, random_state=0)
holdout = mlflow.data.from_numpy(X_test, targets=y_test, name="holdout")
torch.manual_seed(0)

for epochs in (0, 60):
    model = torch.nn.Sequential(torch.nn.Linear(64, 32), torch.nn.ReLU(), torch.nn.Linear(32, 10))
    optimizer = torch.optim.Adam(model.parameters(), lr=0.02)
    with mlflow.start_run():
        mlflow.log_param("epochs", epochs)
        for epoch in range(epochs):
            optimizer.zero_grad()
            loss = torch.nn.functional.cross_entropy(model(torch.tensor(X)), torch.tensor(y))
            loss.backward()
            optimizer.step()
            mlflow.log_metric("train_loss", loss.item(), step=epoch)
        info = mlflow.pytorch.log_model(
            model,
            name="model",
            input_example=X[:2],
            pip_requirements=["torch"],
            registered_model_name=sys.argv[1],
        )
        predicted = model(torch.tensor(X_test)).argmax(1).numpy()
        accuracy = (predicted == y_test).mean()
        mlflow.log_metric("accuracy", accuracy, model_id=info.model_id, dataset=holdout)
