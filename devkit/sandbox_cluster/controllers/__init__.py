"""Controllers that reconcile the cluster's actual state with its desired state."""
