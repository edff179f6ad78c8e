"""The DAG of the manual. Its task trains in another environment, as Airflow's own has no MLflow."""

import os
import subprocess

from airflow.sdk import dag, task


@dag(dag_id="train_credit", schedule=None, catchup=False, is_paused_upon_creation=False)
def train_credit():
    @task
    def train(**context):
        conf = context["dag_run"].conf
        arguments = [conf["gatehouse_model"], conf["gatehouse_retraining_request"]]
        subprocess.run(
            [os.environ["TRAIN_PYTHON"], os.environ["TRAIN_SCRIPT"], *arguments], check=True
        )

    train()


train_credit()
