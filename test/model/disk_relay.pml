/*
 * A pair whose only link is the quorum disk (docs/developer/timing.md, claims 118 and 119).
 *
 * The leader hands its group to the member, and takes it back if the member falls silent. The member may win the disk
 * at any time, without waiting for a promise. A write lands after any delay, even after its writer has restarted or lost
 * the disk. The last heartbeat and the last grant can be read at any time and any number of times, also by a later run.
 *
 * Handover() checks no echo, so the leases do not depend on it. Echo() shows that a note which passes that check is as
 * young as its reader believes. Leaving out a guard with -DWITHOUT_X must make an assertion fail.
 */
#ifndef RELAY_TIMEOUT
#define RELAY_TIMEOUT 3
#endif
#define L RELAY_TIMEOUT
#define GUARD 1
#define LEADER 0
#define MEMBER 1

/* The versions of the ledger. The leader owns the group in the first and the last. */
#define FIRST 0
#define HANDED_OVER 1
#define EVICTED 2
byte proposed, chosen, known, heard_age;

/* The leader's exchange with the disk: a write, and then a read. */
#define NONE 0
#define SENT 1
#define LANDED 2
byte exchange, sent_version, sent_age;
bit is_sent_chosen;

/* The disk, and the member's ballot on it. */
byte disk_version, led_age;
bit is_disk_chosen, has_advanced, has_ballot, member_leads;

/* A heartbeat is SENT, READ by the leader, and then followed by a probe. */
#define READ 2
#define PROBED 3
byte beat, beat_age = L, grant_age = L;
bit has_grant;

/* `lease` counts down, and the reset takes the whole guard. */
byte lease[2];
bit runs[2];

#ifdef WITHOUT_NOTE_SEND_TIME           /* rule 3: a grant in a note counts from the heartbeat that it answers */
#define GRANT_AGE 0
#else
#define GRANT_AGE grant_age
#endif
#ifdef WITHOUT_NOTE_HEARD               /* rule 5: a heartbeat in a note ends the member's silence */
#define HEAR skip
#else
#define HEAR heard_age = 0
#endif
#ifdef WITHOUT_READ_BACK                /* rule 1: a write to a disk counts only if the next read shows no higher ballot */
#define ACCEPTED true
#else
#define ACCEPTED (!has_ballot)
#endif
#ifdef WITHOUT_CHOSEN_BLOCK             /* rule 7: a member takes only a chosen ledger from the leader's block */
#define MARKED true
#else
#define MARKED is_disk_chosen
#endif
#ifdef WITHOUT_ECHO_RUN                 /* rule 5: a note is evidence only if it echoes the reader's current run */
#define SAME_RUN true
#else
#define SAME_RUN is_same_run
#endif
#ifdef WITHOUT_ECHO_TIME                /* rule 5: that echo is younger than L */
#define RECENT (echo_at <= clock)
#else
#define RECENT (echo_at <= clock && clock < echo_at + L)
#endif

#define OLDER(age) age = (age < L -> age + 1 : L)
#define EXPIRE(n) runs[n] = runs[n] && lease[n] > 0; lease[n] = (lease[n] > 0 -> lease[n] - 1 : 0)
#define RENEW(n, age) lease[n] = (L - GUARD - (age) > lease[n] -> L - GUARD - (age) : lease[n])
#define START(n) runs[n] = 1; assert(!runs[1 - n]) /* never active twice */
#define WATCH_COUNTER led_age = (has_advanced -> 0 : led_age); has_advanced = 0
#define END_EXCHANGE exchange = NONE; sent_version = 0; sent_age = L; is_sent_chosen = 0

proctype Handover() {
end:
    do
    :: d_step { EXPIRE(LEADER); EXPIRE(MEMBER);
        OLDER(heard_age); OLDER(sent_age); OLDER(led_age); OLDER(beat_age); OLDER(grant_age) }

    /* The leader's probes. */
    :: d_step { exchange == NONE -> exchange = SENT; sent_age = 0; sent_version = proposed;
        is_sent_chosen = (proposed == chosen); beat = (beat == READ -> PROBED : beat) }
    :: d_step { exchange == SENT -> exchange = LANDED; disk_version = sent_version; is_disk_chosen = is_sent_chosen;
        has_advanced = !member_leads }
    :: d_step { exchange == LANDED && ACCEPTED -> chosen = sent_version; RENEW(LEADER, sent_age);
        if
        :: beat == PROBED && proposed != EVICTED -> has_grant = 1; grant_age = beat_age
        :: else
        fi;
        END_EXCHANGE }
    :: d_step { END_EXCHANGE }

    /* The notes. */
    :: d_step { beat = SENT; beat_age = 0 }
    :: d_step { beat != NONE -> beat = READ; HEAR }
    :: d_step { has_grant -> RENEW(MEMBER, GRANT_AGE) }
    :: d_step { MARKED && disk_version > known -> known = disk_version; assert(known <= chosen) }

    /* The group. */
    :: d_step { proposed == FIRST -> runs[LEADER] = 0; proposed = HANDED_OVER }
    :: d_step { chosen == HANDED_OVER && heard_age >= L -> proposed = EVICTED }
    :: d_step { lease[LEADER] > 0 && proposed == chosen && chosen != HANDED_OVER -> START(LEADER) }
    :: d_step { lease[MEMBER] > 0 && (known == HANDED_OVER || (member_leads && led_age >= L)) -> START(MEMBER) }

    /* The member writes its ballot, reads the leader's block, and then renews its own lease. */
    :: d_step { WATCH_COUNTER }
    :: d_step { has_ballot = 1 }
    :: d_step { has_ballot && !member_leads -> WATCH_COUNTER; member_leads = 1; known = disk_version }
    :: d_step { member_leads -> RENEW(MEMBER, 0) }

    /* A coordinator restarts, or a host boots. The disk keeps the notes, and the write in flight. */
    :: d_step { heard_age = 0; sent_age = L; beat = (beat == NONE -> NONE : SENT) }
    :: d_step { led_age = 0 }
    :: d_step { runs[LEADER] = 0; lease[LEADER] = 0 }
    :: d_step { runs[MEMBER] = 0; lease[MEMBER] = 0 }
    od
}

/* The reader's clock begins again at a boot. `note_age` is the true age of the other node's note. */
proctype Echo() {
    byte clock, written_at, echo_at, note_age;
    bit has_written, is_same_run;
end:
    do
    :: d_step { clock < 2 * L -> clock++; OLDER(note_age) }
    :: d_step { written_at = clock; has_written = 1 }
    :: d_step { echo_at = written_at; is_same_run = has_written; note_age = 0 }
    :: d_step { clock = 0; has_written = 0; is_same_run = 0 }
    :: d_step { SAME_RUN && RECENT -> assert(note_age < L && note_age <= clock - echo_at) }
    od
}

init {
    if
    :: run Handover()
    :: run Echo()
    fi
}
