"""Plans replication. Pure: each function gets a `PoolView`, and returns a `Plan` or raises `PlanRefused`.

A crash may follow any step; planning again from the pool finishes the job. Jobs on one copy must not overlap. A `token`
is a new random 64-bit number. `modified` names the datasets whose receive has failed as modified; where ZFS lacks
`written`, that is the only evidence of a change. Pass them for the next stage only.

On the source (source.py), for each round:

    plan_snapshot(view, token, is_final=False) -> Plan    the view may be that of the round before
    build_manifest(view, needed, token) -> Manifest       of the latest round; `needed` are GUIDs that any copy needs
    resolve_stream(manifest, root, guid, base_guid)       -> StreamSource(snapshot, base, is_encrypted)
    plan_anchor(view) -> Plan                             before pruning; read the store again after it
    plan_prune(view, keep, use_holds=True) -> Plan        `keep` is `needed` and `listed_snapshots` of rounds in transit

retention.py computes `needed` and `keep` (`SnapshotNeeds`), and says when to give up an absent standby.

On a standby (standby.py):

    needed_snapshots(view) -> frozenset[int]              tell the source before the first round and after each one
    plan_round(view, manifest, modified=()) -> Plan       acknowledge the round after its last stage
    rebuild.check_drop(...), rebuild.plan_drop(view, kept)   destroy the copy at an operator's request

On any host:

    takeover.plan_takeover(view, token, may_adopt=False)  makes the copy the source; the caller mounts afterwards
    takeover.plan_new_timeline(view, token)               goes on after a rollback of a source that is in use
    restore.plan_restore(view, token, kept_guid, timeline)   a takeover of kept data
    removal.plan_discard(view, name), removal.plan_retirement(view), removal.plan_forgetting(view)
    copies.describe_copy(view) -> CopySummary, copies.compare_rounds(first, second) -> RoundOrder
"""
