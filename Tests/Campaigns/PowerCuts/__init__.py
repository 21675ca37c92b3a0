"""The campaign of Tests/Campaigns/power-cuts.

disk.py cuts the power of one file system, and cuts.py chooses the moment. writers.py records each write in the
history of history.py, which is the oracle. No part shares code with the product.
"""
