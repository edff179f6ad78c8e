"""How each item of a release reaches its workload, and which model versions a workload names."""
