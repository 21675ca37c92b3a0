"""The campaign of Tests/Campaigns/rescue.

workload.py and origin.py make a killed member's directory and its truth. damage.py and cases.py make cases from it.
scoring.py judges a rescued file by what real etcd shows from it. No part shares code with the product.
"""
