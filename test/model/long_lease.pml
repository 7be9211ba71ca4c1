/*
 * The long lease of an owner that no node could succeed, and its end (docs/developer/timing.md, claims 108 to 113).
 *
 * sundog.pml shows that there is one chain of ledgers, and that a leader waits for the leases of its predecessors. This
 * model therefore has a single leader, whose changes are chosen at once. It begins and ends long leases at any time, so
 * safety does not depend on the policy.
 *
 * Grants, ledgers, deadlines for failfast and confirmations arrive after any delay, or never. The coordinator restarts
 * at any time, and failfast then keeps its deadline. Leaving out a guard with -DWITHOUT_X must make the assertion fail.
 *
 * With SHUTDOWN_W, the owner also shuts down at any time. Its record then grows to that length, and the shutdown may be
 * called off. A coordinator that is about to exit sends failfast no more deadlines, even if its groups still run.
 */
#ifndef ENDINGS
#define ENDINGS 2
#endif
#define L 2
#define W 4
#define GUARD 1
#ifndef SHUTDOWN_W
#define SHUTDOWN_W W
#endif

/* The ledger and the leader. `ending` numbers the changes that have ended a long lease. */
#define USUAL 0
#define LONG 1
#define ENDING 2
byte phase, ending, ending_age, heard_age, length = W;
bit evicted;

/* One heartbeat, and then its grant. It is fresh if the owner sent it after it learned of the ending `known`. */
#define NONE 0
#define SENT 1
#define GRANTED 2
byte beat, beat_age, granted;
bit is_beat_fresh;

/* The owner. `lease` and `deadline` count down, and the reset takes the whole guard. */
byte lease = L - GUARD, deadline = L - GUARD, known, confirmed;
bit runs = 1, is_lease_fresh, is_acknowledged, is_armed = 1, is_exiting;

#ifdef WITHOUT_LONG_WAIT                /* rule 5: the wait stays long while a long lease may be valid */
#define WAIT (phase == LONG -> length : L)
#else
#define WAIT (phase == USUAL -> L : length)
#endif
#ifdef WITHOUT_LATER_HEARTBEAT          /* rule 5: the owner's lease is from a heartbeat that followed the ending */
#define REPLACED (lease <= L - GUARD)
#else
#define REPLACED is_lease_fresh
#endif
#ifdef WITHOUT_SHORT_DEADLINE           /* rule 5: failfast has acknowledged the deadline of that lease */
#define ENFORCED true
#else
#define ENFORCED is_acknowledged
#endif
#ifdef WITHOUT_DEADLINE_AHEAD           /* rule 5: it has done so before that deadline, so the reset has its guard */
#define IN_TIME true
#else
#define IN_TIME (lease > 0)
#endif
#ifdef WITHOUT_SAME_ENDING              /* rule 5: a confirmation counts only for the ending that it names */
#define CONFIRMED (confirmed > 0)
#else
#define CONFIRMED (confirmed == ending)
#endif
#ifdef WITHOUT_WHOLE_WAIT               /* rule 5: without a confirmation, the long wait lasts for its own length */
#define EXPIRED (ending_age >= L)
#else
#define EXPIRED (ending_age >= length)
#endif
#ifdef WITHOUT_ONLY_GROWS               /* rule 5: a record's length does not shrink when a shutdown is called off */
#define MAY_SHRINK (phase != ENDING)
#else
#define MAY_SHRINK (phase == USUAL)
#endif
#ifdef WITHOUT_KEPT_LENGTH              /* rule 5: nor does it when a record that is ending is renewed */
#define RENEWED_LENGTH W
#else
#define RENEWED_LENGTH length
#endif
#ifdef WITHOUT_STOPPED_FIRST            /* rule 4: failfast is disarmed only after the groups have stopped */
#define MAY_DISARM true
#else
#define MAY_DISARM (!runs)
#endif
#ifdef WITHOUT_DISARMED                 /* rule 5: a coordinator that exits confirms only if failfast is disarmed */
#define IS_DISARMED true
#else
#define IS_DISARMED (!is_armed)
#endif

#define OLDER(age) age = (age < SHUTDOWN_W -> age + 1 : SHUTDOWN_W)
#define SOONER(rest) rest = (rest > 0 -> rest - 1 : 0)

active proctype World() {
end:
    do
    /* A tick. A reset that began at the last one is complete. */
    :: d_step { runs = runs && (deadline > 0 || !is_armed); SOONER(deadline); SOONER(lease);
        OLDER(heard_age); OLDER(beat_age); OLDER(ending_age) }

    /* A heartbeat earns a lease, whose length is that of the ledger at the time of the grant. */
    :: d_step { runs || !is_armed -> beat = SENT; beat_age = 0; granted = 0; is_beat_fresh = 1 }
    :: d_step { beat == SENT && !evicted -> beat = GRANTED; heard_age = 0; granted = (phase == LONG -> length : L) - GUARD }
    :: d_step { beat == GRANTED -> beat = NONE; lease = (granted > beat_age -> granted - beat_age : 0);
        is_lease_fresh = is_beat_fresh; is_acknowledged = 0 }
    :: d_step { deadline > 0 && !is_exiting -> deadline = lease; is_acknowledged = IN_TIME }

    /* The owner learns of an ending, and confirms it. A restart loses everything but the frames already sent. */
    :: d_step { known < ending -> known++; is_beat_fresh = 0; is_lease_fresh = 0 }
    :: d_step { known > 0 && REPLACED && ENFORCED -> confirmed = known }
    :: d_step { beat = NONE; lease = 0; known = 0; is_lease_fresh = 0; is_acknowledged = 0; is_exiting = 0 }

#if SHUTDOWN_W > W
    /* The groups stop, and failfast is disarmed. A later run, or one whose shutdown was called off, starts them again. */
    :: d_step { is_exiting = 1 }
    :: d_step { runs = 0 }
    :: d_step { MAY_DISARM -> is_armed = 0; deadline = 0 }
    :: d_step { (is_exiting && IS_DISARMED) || !is_armed -> is_acknowledged = IN_TIME }
    :: d_step { !is_armed && !is_exiting && lease > 0 -> is_armed = 1; deadline = lease; runs = 1 }
    :: d_step { phase = LONG; length = SHUTDOWN_W }
    :: d_step { MAY_SHRINK -> length = W }
#endif

    /* The leader. */
    :: d_step { phase != LONG -> phase = LONG; length = RENEWED_LENGTH }
    :: d_step { phase == LONG && ending < ENDINGS -> phase = ENDING; ending++; ending_age = 0 }
    :: d_step { phase == ENDING && (CONFIRMED || EXPIRED) -> phase = USUAL }
    :: d_step { heard_age >= WAIT -> evicted = 1; assert(!runs) /* never active twice */ }
    od
}
