"""The cluster's decisions, as pure code: no clock, socket, file, process, thread, random number or logging is used
here.

Each safety rule of docs/developer/timing.md is enforced by the functions below. Each of them is called in one place,
through its module, so that a test can replace it and show that the rule is needed.

Rule 1, one ledger:
* `paxos.newest_block`: a new ballot inherits the newest ledger that may have been chosen.
* `voters.active_sets`: both the old and the new voter set must accept a change of voters.
* `paxos.required_sets`: a candidate needs majorities of the sets in the newest ledger that it finds.
* `voters.is_valid_store`: a voter with a new store ID is a different voter.
* `paxos.merge_blocks`: a voter preserves the blocks that a writer has forgotten.
* `join.is_restored`: a host that was restored from a backup has no vote.

Rule 2, one leader:
* `leader_time_limits.refusal_remaining_s`: a voter refuses other ballots while its promise lasts.
* `leader_time_limits.disk_free_at`: on a quorum device, a candidate watches the leader's counter.
* `leader_time_limits.extra_lease_s`: a candidate waits for the leases of a leader with a longer timeout.

Rule 3, leases:
* `lease.expires_at`: a lease counts from the send time of the heartbeat, less the guard.
* `lease.may_grant`: a majority must have acknowledged a probe that was sent after the heartbeat arrived.

Rule 4, self-fencing:
* `lease.failfast_deadline`: a node with an active group has a failfast deadline.

Rule 5, failover after a node failure:
* `lease_expiry.check_leases_expired`: a node must be silent on all links for the timeout before its groups move.
* `fencing.check_fenced`: where fencing is required, or a lease is no proof, the boot must be known to have ended.
* `fence_status.boot_key`: the proof for one boot applies to no other.
* `fence_status.is_leasable`: a node that is only fenced from its disks gets no further lease.
* `fencing.refute_wrong_device`: a device that reports a live node as off is not believed.
* `fence_requests.check_confirmation`: an operator's confirmation is refused for a node that is alive.
* `timeout_change.next_timeouts`: a failover waits for the longest lease that may be valid.
* `timeout_change.may_hold_long_lease`: a lone owner's wait stays long until its long lease is gone.
* `fencing.runs_detached`: silence frees no group that runs without a lease.

Rule 6, switchover:
* `state_transitions.is_stop_confirmed`: an orderly start follows a confirmed stop.
* `state_transitions.resource_conflict`: an exclusive resource of one group is not started with another.
* `exclusive_resources.has_released`: a group retains a resource that a change has taken from it until it is stopped.

Rule 7, permits:
* `permits.permit_refusal`: no resource starts without a permit.

Rule 8, coordinator restart:
* `group_agent.adopted_state`: groups that are already running are adopted.

Rule 9, the ping tie-breaker and split brain:
* `ping_tie_breaker.is_entitled`: the ping targets vote in place of a node only after it has fallen silent.
* `ping_tie_breaker.is_timeout_shared`: they do not vote in place of a node that may have a different timeout.
* `ping_tie_breaker.acknowledgement_time`: their vote is as old as the pings.
* `ping_tie_breaker.may_choose`: a ledger that was chosen alone is marked as such.
* `ping_tie_breaker.mark_alone`: a ledger that is inherited alone gets a new version.
* `timeout_change.is_known_to_both`: timeouts change only with the votes of both nodes.
* `split_brain.is_split_brain`: a split brain is detected.
* `split_brain.must_yield`: exactly one of the two nodes yields.
* `split_brain.doubly_owned_groups`: a group that was active on both nodes is stopped on both.
* `split_brain.held_groups`: a group that the other node may still run is not started.

Rule 10, failed stops:
* `state_transitions.should_self_fence`: a failed stop blocks the group, or fences its owner.
* `_host_losses.must_spare_owner`: a group that has already cost a host takes no host from another group.

Rule 11, joining:
* `join.unassigned_groups`: an evicted node rejoins only without unassigned active groups.

Rule 12, pauses:
* `clock_jumps.measure_jump`: a jump of the wall clock counts as a pause until the next grant.
* `eviction.has_outlived_lease`: a host that learns of its eviction with an active group resets itself.

Rule 13, no failover loops:
* `failure_records.failure_objection`: a group does not start again on a node where it failed.
* `failure_clearing.find_evidence`: the exception is a failure whose cause is gone.
* `failure_clearing.required_evidence_s`: each further repair has to last longer.

Rule 14, strays:
* `constraints.stray_objection`: no group starts while another node reports one of its resources as active.
* `permits.copy_refusal`: nor does the owner of a running group start such a resource.
* `strays.has_boot_ended`: a report outlasts the silence of its node, and ends with that node's boot.

Rule 15, stale mirrors:
* `pool_device_records.record_devices`: the ledger has the owner's report of a pool's current devices.
* `stale_pool_devices.is_current`: no pool is imported from stale devices alone.
* `stale_pool_devices.judge_import`: nor without devices on which a lost owner could have gone on alone.

Rule 16, forced quorum:
* `forced_quorum_generations.is_outdated`: nothing from an earlier generation counts.
* `forced_quorum_generations.supersedes`: a node that hears of a later generation leaves its own.
* `forced_quorum.newest_ledger`: the survivors continue from the newest ledger that they have.
* `forced_quorum.listens_until`: a leader that has just started listens for survivors.

Rule 17, bounded loss:

* `lag_bound.worst_loss_s`: a standby lacks its lag, and whatever the owner writes until its lease ends.
* `lag_bound.allows_lease`: no lease lets an owner write until a standby in step lacks more than `max_loss`.

Rule 18, replicated data:

* `data_placement.data_objection`: a group starts only where its data is, or with an operator's consent.

Rule 19, final round:

* `data_placement.awaits_final`: after a stop, another node starts the group only once it has the last writes.

Rule 20, one source:

* `local_replica.role_of`: a node sends only as the ledger's source, and receives only as another node's standby.
  The replication service compares each request with that role, source and epoch (replicad/_admission.py).

Rule 21, unknown source:

* `forgotten_copies.after_forced_quorum`: a new generation of the ledger knows no source.
* `copy_comparison.newest_copy`: a source is chosen only if it provably has every write.

Rule 22, power readings:

* `power_readings.is_own_controller`: only the controller that a host reports as its own can replace its lease.
* `power_readings.is_verified`: that controller must have read "on" during this boot.

Rule 23, announced resets:

* `reset_announcements.reset_complete_at`: the others wait for the announced deadline and the guard.

Rule 24, silent sites:

* `silent_sites.record_break`: after a break in quorum, the ledger has the sites that each group waits for.
* `constraints.silent_site_objection`: such a group starts on no node.
"""
