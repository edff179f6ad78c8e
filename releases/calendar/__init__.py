"""Freezes, change windows and locks, which restrict when deployments can start."""
