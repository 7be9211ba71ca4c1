/*
 * The waits that a restarted coordinator inherits (docs/developer/timing.md, claim 121).
 *
 * sundog.pml relies on one fact about a voter: the age that it knows of its last acknowledgement is never more than the
 * true age. The promise (claim 1) and the wait for old leases (claim 22) both count from there. A candidate needs the
 * same of a quorum device (claim 5). This model checks that fact for one host and one device, through RUNS runs.
 *
 * A run ends between any two steps, and may be of a release that keeps no record. A save may fail. Between two runs the
 * host may boot, which gives the record's times any meaning, or get the vote file of another host. The device may be
 * exchanged at any time for one on which a leader has just written any counter.
 */
#define OLD 2                           /* ages stop counting here */
#define PROBES 2

/* The truth: the ages of the last acknowledgement that this store has sent, and of the last probe on the device. */
byte sent_age = OLD, probed_age = OLD, counter;
bit device;

/* The current run. A sighting says since when a device has shown a counter. */
byte runs = 1, known_age, seen_age, seen_counter;
bit boot, store, keeps_record = 1, is_reply_due, is_saved, has_sighting, has_read, seen_device;

/* The record in /var/run. `r_run` is 0 if there is none. */
byte r_run, r_known_age, r_seen_age, r_counter;
bit r_boot, r_store, r_has_sighting, r_device;

#ifdef WITHOUT_SAVED_FIRST              /* the record is saved before an acknowledgement is sent */
#define MAY_SEND true
#else
#define MAY_SEND (is_saved || !keeps_record)
#endif
#ifdef WITHOUT_RECORD_REMOVED           /* a record that cannot be saved is removed */
#define SAVE_FAILS skip
#else
#define SAVE_FAILS remove_record()
#endif
#ifdef WITHOUT_NEXT_RUN                 /* only the next run uses the record */
#define IS_NEXT true
#else
#define IS_NEXT (r_run + 1 == runs)
#endif
#ifdef WITHOUT_SAME_BOOT                /* only in the same boot */
#define IS_SAME_BOOT true
#else
#define IS_SAME_BOOT (r_boot == boot)
#endif
#ifdef WITHOUT_SAME_STORE               /* only with the same store ID */
#define IS_SAME_STORE true
#else
#define IS_SAME_STORE (r_store == store)
#endif
#ifdef WITHOUT_SAME_PROBE               /* a sighting counts only while the device shows the same probe */
#define IS_SAME_PROBE (has_read -> seen_counter == counter : true)
#else
#define IS_SAME_PROBE (seen_counter == counter)
#endif
#ifdef WITHOUT_SAME_DEVICE              /* and only for the device's store ID */
#define IS_SAME_DEVICE (has_read -> seen_device == device : true)
#else
#define IS_SAME_DEVICE (seen_device == device)
#endif

#define OLDER(age) age = (age < OLD -> age + 1 : OLD)

inline remove_record() {
    r_run = 0; r_known_age = OLD; r_seen_age = OLD; r_counter = 0; r_boot = 0; r_store = 0; r_has_sighting = 0; r_device = 0
}

inline start_run(with_record) {
    runs++; keeps_record = with_record; is_reply_due = 0; is_saved = 0; has_read = 0;
    if
    :: keeps_record && r_run > 0 && IS_NEXT && IS_SAME_BOOT && IS_SAME_STORE ->
        known_age = r_known_age; has_sighting = r_has_sighting;
        seen_age = r_seen_age; seen_counter = r_counter; seen_device = r_device
    :: else -> known_age = 0; has_sighting = 0; seen_age = 0; seen_counter = 0; seen_device = 0
    fi
}

#define RESTART(with_record) \
    :: d_step { runs < RUNS -> start_run(with_record) } \
    :: d_step { runs < RUNS && !boot -> boot = 1; r_known_age = OLD; r_seen_age = OLD; start_run(with_record) } \
    :: d_step { runs < RUNS && !store -> store = 1; sent_age = 0; start_run(with_record) }

active proctype World() {
end:
    do
    :: d_step { OLDER(sent_age); OLDER(probed_age); OLDER(known_age); OLDER(seen_age); OLDER(r_known_age); OLDER(r_seen_age) }

    /*
     * The voter accepts a probe, saves the record and replies. The leader counts from before the acceptance, so the
     * reply does not change the age.
     */
    :: d_step { known_age = 0; is_reply_due = 1; is_saved = 0 }
    :: d_step { keeps_record -> is_saved = 1; r_run = runs; r_boot = boot; r_store = store; r_known_age = known_age;
        r_has_sighting = has_sighting; r_seen_age = seen_age; r_counter = seen_counter; r_device = seen_device }
    :: d_step { keeps_record -> is_saved = 1; SAVE_FAILS }
    :: d_step { is_reply_due && MAY_SEND -> is_reply_due = 0; sent_age = (known_age < sent_age -> known_age : sent_age) }

    /* A candidate asks the voter. */
    :: d_step { assert(known_age <= sent_age) }

    /* The leader probes the device, and this node reads it. */
    :: d_step { counter < PROBES -> counter++; probed_age = 0 }
    :: d_step { !device -> device = 1; probed_age = 0 }
    :: d_step {
        seen_age = (has_sighting && IS_SAME_PROBE && IS_SAME_DEVICE -> seen_age : 0);
        has_sighting = 1; has_read = 1; seen_counter = counter; seen_device = device;
        assert(seen_age <= probed_age) }

    RESTART(0) RESTART(1)
    od
}
