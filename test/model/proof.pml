/*
 * Proof that ends the wait for a lease: power readings and announced resets (docs/developer/timing.md, rules 22 and 23).
 *
 * One host may own the group, and "the others" take it over. sundog.pml shows that there is one chain of ledgers and
 * that no lease outlasts a silence of L, so this model has a single leader, whose changes are chosen at once. Whichever
 * node leads uses only the proofs that it has collected itself.
 *
 * The host loses power and boots at any time, and its reset takes the whole guard. The fence device may belong to
 * another host, and reports a cached state. Readings and announcements arrive after any delay, and announcements any
 * number of times. Leaving out a guard with -DWITHOUT_X must make the assertion fail.
 */
#ifndef BOOTS
#define BOOTS 3
#endif
#define L 4
#define GUARD 1
#define NOTICE 1                        /* from the announcement to the final deadline */
#define NO_BOOT 15

/* The host. A deadline counts down to 0, which begins the reset. */
bit power = 1, runs, resetting;
byte boot, lease, final;
bit announced[BOOTS];

/* The ledger, the leader and the others. */
byte member, heard_age, owner_boot;     /* owner_boot: the boot that has the group, or NO_BOOT for the others */
bit joined = 1, others_run;
byte ends = NO_BOOT, ends_in;           /* the boot that has announced its reset, and the rest of the wait */

/* The fence device, and the leader's record of it for the member's boot. */
#define NOTHING 0
#define ASKED 1
#define SAYS_ON 2
#define SAYS_OFF 3
bit is_own, foreign_power = 1, shown = 1;
byte reading, late_reading;             /* in progress for this boot, and for an earlier one */
bit identified, read_on, read_off;

#ifdef WITHOUT_OWN_CONTROLLER           /* rule 22: the host reports the device's address as that of its controller */
#define IS_OWN true
#else
#define IS_OWN is_own
#endif
#ifdef WITHOUT_READ_ON                  /* rule 22: the device has read "on" during this boot */
#define VERIFIED identified
#else
#define VERIFIED (identified && read_on)
#endif
#ifdef WITHOUT_READING_BOOT             /* rule 22: a reading counts only for the boot for which it was requested */
#define LATE_COUNTS true
#else
#define LATE_COUNTS false
#endif
#ifdef WITHOUT_ARMED_FIRST              /* rule 23: failfast has the deadline before the announcement is sent */
#define ARMED true
#else
#define ARMED (final > 0)
#endif
#ifdef WITHOUT_FINAL_DEADLINE           /* rule 23: no lease extends that deadline */
#define KEEP(deadline) 0
#else
#define KEEP(deadline) deadline
#endif
#ifdef WITHOUT_RESET_GUARD              /* rule 23: the others wait for the deadline and the guard */
#define WAIT NOTICE
#else
#define WAIT (NOTICE + GUARD)
#endif
#ifdef WITHOUT_ANNOUNCED_BOOT           /* rule 23: an announcement counts only for the boot that sent it */
#define SENDER(b) member
#else
#define SENDER(b) (b)
#endif

#define HAS_ENDED (read_off || (ends == member && ends_in == 0))
#define ALIVE (power && !resetting)

inline power_off() {
    power = 0; runs = 0; resetting = 0; lease = 0; final = 0
}

inline deliver(result) {
    if
    :: result == SAYS_ON -> read_on = 1
    :: result == SAYS_OFF && VERIFIED -> read_off = 1
    :: else
    fi
}

#define SAMPLE(r) :: d_step { r == ASKED -> r = (shown -> SAYS_ON : SAYS_OFF) }
#define HEAR(b) :: d_step { announced[b] && ends != SENDER(b) -> ends = SENDER(b); ends_in = WAIT }

active proctype World() {
    if
    :: is_own = 1
    :: is_own = 0
    fi;
end:
    do
    /* A tick. A reset that began at the last one is complete. */
    :: d_step {
        if
        :: resetting -> power_off()
        :: else
        fi;
        resetting = (runs && lease == 1) || final == 1;
        lease = (lease > 0 -> lease - 1 : 0); final = (final > 0 -> final - 1 : 0);
        heard_age = (heard_age < L -> heard_age + 1 : L); ends_in = (ends_in > 0 -> ends_in - 1 : 0) }

    /* The host. A coordinator that restarts has forgotten its announcement, and may get a lease. */
    :: d_step { power -> power_off() }
    :: d_step { !power && boot + 1 < BOOTS -> power = 1; boot++ }
    :: d_step { ALIVE && joined && member == boot -> heard_age = 0; lease = L - GUARD; final = KEEP(final) }
    :: d_step { ALIVE && lease > 0 && owner_boot == boot -> runs = 1; assert(!others_run) }
    :: d_step { ALIVE && final == 0 -> final = NOTICE }
    :: d_step { ALIVE && ARMED -> announced[boot] = 1 }

    /* The device. */
    :: d_step { foreign_power = 1 - foreign_power }
    :: d_step { shown = (is_own -> power : foreign_power) }
    SAMPLE(reading) SAMPLE(late_reading)

    /* The leader collects proof. */
    :: d_step { power && member == boot && IS_OWN -> identified = 1 }
    :: d_step { identified && reading == NOTHING -> reading = ASKED }
    :: d_step { reading > ASKED -> deliver(reading); reading = NOTHING }
    :: d_step { late_reading > ASKED && LATE_COUNTS -> deliver(late_reading); late_reading = NOTHING }
    HEAR(0) HEAR(1)
#if BOOTS > 2
    HEAR(2)
#endif

    /* The leader admits a later boot, evicts the member, and moves the group either way. */
    :: d_step { power && boot > member -> member = boot; joined = 1; heard_age = 0; owner_boot = NO_BOOT;
        late_reading = reading; reading = NOTHING; identified = 0; read_on = 0; read_off = 0 }
    :: d_step { joined && (heard_age >= L || HAS_ENDED) -> joined = 0; owner_boot = NO_BOOT }
    :: d_step { owner_boot == NO_BOOT -> others_run = 1; assert(!runs) /* never active twice */ }
    :: d_step { joined && owner_boot == NO_BOOT -> others_run = 0; owner_boot = member }
    od
}
