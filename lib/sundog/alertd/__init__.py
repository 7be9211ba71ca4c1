"""alertd sends alerts about incidents and problems. monitord runs one on each node while alerts are configured.

Every node derives the same messages (incident_tracker.py, problem_tracker.py) and queues them (queue.py). The leader
sends at once. The
other nodes wait for their turn (sender_election.py), and drop a message when they learn that it was delivered
(delivery_records.py). So a message goes out even if the leader cannot send it, and no node needs to know the reason.
"""
