"""Worker procedures: registry sync, pre-deployment checks and retraining runs."""
