"""The campaign `endings`. main.py describes it."""
