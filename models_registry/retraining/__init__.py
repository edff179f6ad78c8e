"""Rules and display of retraining requests."""
