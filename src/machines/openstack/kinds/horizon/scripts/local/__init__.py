"""Horizon imports its settings from the first package with this name on the Python path."""
