/*
 * The age of a member's lease while the links of a pair fail (docs/developer/timing.md, claims 114 to 116).
 *
 * One round is a heartbeat interval. The links lose any frames, in either direction. Each node writes its note once in
 * a round and then reads the other's, and either may come first. Both nodes and the device keep working.
 *
 * All ages are in intervals, and count from the send time of a heartbeat. A lease lasts for nine. Leaving out a guard
 * with -DWITHOUT_X must make the assertion fail.
 */
#ifndef LEASE_AGE
#define LEASE_AGE 6
#endif
#define NONE 10
#define LINKED 3 /* the first age beyond 2.5 intervals */

/* The member: its newest granted heartbeat, the newest that was granted on a link, and its note. */
byte lease_age = 1, linked_age = 1, note_beat = NONE;
bit member_asks, is_member_asked;

/* The leader: its last heartbeat from a link, one that awaits a probe, its outbox and its note. */
byte heard_age, pending, outbox = NONE, note_grant = NONE;
bit leader_asks, is_leader_asked;

#define OLDER(age) age = (age < NONE -> age + 1 : NONE)
#define NEWEST(age, other) age = (other < age -> other : age)
#define LEADER_RELAYS (leader_asks || is_leader_asked)

inline member_step() {
    member_asks = (linked_age >= LINKED);
    if
    :: pending = 0; heard_age = 0
    :: skip
    fi;
    note_beat = (member_asks || is_member_asked -> 0 : NONE);
    is_member_asked = leader_asks;
    NEWEST(lease_age, note_grant)
}

inline read_heartbeat() {
    NEWEST(pending, note_beat)
}

inline leader_step() {
    leader_asks = (heard_age >= LINKED);
    note_grant = (LEADER_RELAYS -> outbox : NONE);
#ifndef WITHOUT_ANSWER                  /* claim 114: a node also relays if only the other node asks for that */
    is_leader_asked = member_asks;
#endif
#ifndef WITHOUT_SECOND_PROBE            /* claim 116: the leader probes as soon as it reads a heartbeat */
    read_heartbeat();
#endif
    outbox = (LEADER_RELAYS && pending < outbox -> pending : outbox);
    if
    :: NEWEST(lease_age, pending); NEWEST(linked_age, pending)
#ifdef WITHOUT_GRANT_TEST               /* claim 114: only a grant shows that the links work, not any frame */
    :: linked_age = 1
#endif
    :: skip
    fi;
    pending = NONE;
#ifdef WITHOUT_SECOND_PROBE
    read_heartbeat()
#endif
}

init {
end:
    do
    :: atomic {
        OLDER(lease_age); OLDER(linked_age); OLDER(note_beat);
        OLDER(heard_age); OLDER(pending); OLDER(outbox); OLDER(note_grant);
        assert(lease_age <= LEASE_AGE);
        if
        :: member_step(); leader_step()
        :: leader_step(); member_step()
        fi
    }
    od
}
