"""The health model: derives the overall health and a list of problems from the ledger and the nodes' reports. Pure.

problem_codes.py lists the problem codes, evidence.py defines the reports, and assessment.py evaluates them. The
coordinator (daemon/health_reports/) exchanges the evidence between nodes. All other code only displays the result.
"""
