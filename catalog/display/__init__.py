"""View models for shared page components."""
