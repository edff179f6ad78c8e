"""SageMaker's managed MLflow."""
