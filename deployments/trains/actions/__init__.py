"""Write actions for release trains. Lock order: train, environments, change requests."""
