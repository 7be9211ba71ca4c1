/*
 * Votes that travel in the notes on a quorum disk (docs/developer/timing.md, claims 124 to 129).
 *
 * Sections() shows that a frame leaves a note as it went in, and only at the run for which it was meant. A note is then
 * a link like any other, and the other models apply.
 *
 * Pace() follows a leader and one node whose vote it needs. One round is a quarter of a heartbeat interval, and an
 * exchange with the disk takes up to one round. With RELAYED_AGE 15, the links lose any frames, and the age is that of
 * the newest acknowledged probe: the authority lasts for 15.2 rounds. With a higher value, each direction of the links
 * fails at any time and for good, and the age is that of the newest granted heartbeat: a lease lasts for 36 rounds.
 *
 * Leaving out a guard with -DWITHOUT_X must make an assertion fail.
 */
#ifndef RELAYED_AGE
#define RELAYED_AGE 15
#endif
#define IS_LEASE (RELAYED_AGE > 15)

/* ---- Sections(). A ledger is named by its ballot and its version, each 1 or 2. */
#define LEDGER(bal, version) (2 * (bal) + (version))
#define BAL(ledger) (((ledger) - 1) / 2)
#define VERSION(ledger) (((ledger) - 1) % 2 + 1)

#ifdef WITHOUT_OWN_SECTION              /* rule 1: a node reads only the section with its name */
#define SECTION(reader) (1 - reader)
#else
#define SECTION(reader) reader
#endif
#if defined(WITHOUT_SAME_BALLOT)        /* rule 1: an omitted ledger is taken from a block with the same ballot */
#define MATCHES(found, sent) (VERSION(found) == VERSION(sent))
#elif defined(WITHOUT_SAME_VERSION)     /* rule 1: that block also has the same version */
#define MATCHES(found, sent) (BAL(found) == BAL(sent))
#else
#define MATCHES(found, sent) (BAL(found) == BAL(sent) && VERSION(found) == VERSION(sent))
#endif

typedef Vote { byte ledger; bit reader; byte meant_run; byte echo_run; bit is_omitted }

/* A voter answers two writers, which restart. A third writer changes its block on the disk at any time. */
proctype Sections() {
    Vote outbox[2], note[2];
    byte runs[2], on_disk = LEDGER(1, 1), last_read = LEDGER(1, 1), stored = LEDGER(1, 1);
    bit n;
end:
    do
    :: n = 1 - n
    :: d_step { on_disk < LEDGER(2, 2) -> on_disk++ }
    :: d_step { stored < LEDGER(2, 2) -> stored++ }
    :: d_step { runs[n] < 1 -> runs[n]++ }

    /* The voter reads the disk, answers the run whose note it has read, and writes its own note. */
    :: d_step { last_read = on_disk;
#ifndef WITHOUT_NEW_OUTBOX              /* rule 1: the frames for an earlier run are discarded before a later one is echoed */
        outbox[n].ledger = (outbox[n].echo_run == runs[n] -> outbox[n].ledger : 0);
#endif
        outbox[n].echo_run = runs[n] }
    :: d_step { outbox[n].ledger = stored; outbox[n].reader = n; outbox[n].meant_run = outbox[n].echo_run }
    :: d_step { note[n].ledger = outbox[n].ledger; note[n].reader = outbox[n].reader;
        note[n].meant_run = outbox[n].meant_run; note[n].echo_run = outbox[n].echo_run;
        note[n].is_omitted = (outbox[n].ledger == last_read) }

    /* A writer reads that note, at any time and any number of times. */
    :: d_step { note[SECTION(n)].ledger && note[SECTION(n)].echo_run == runs[n] &&
            (!note[SECTION(n)].is_omitted || MATCHES(on_disk, note[SECTION(n)].ledger)) ->
        assert(note[SECTION(n)].reader == n && note[SECTION(n)].meant_run == runs[n]);
        assert(!note[SECTION(n)].is_omitted || on_disk == note[SECTION(n)].ledger) }
    od
}

/* ---- Pace(). Each frame is represented by the age that it can renew. */
#define NONE (RELAYED_AGE + 1)
#define INTERVAL 4
#define UNANSWERED 1 /* more than a fifth of an interval */
#define LINKED 10    /* 2.5 intervals */
#define ANSWERED 255

#define OLDER(age) age = (age < NONE -> age + 1 : NONE)
#define UP_TO(age, limit) age = (age < limit -> age + 1 : age)
#define NEWEST(age, other) age = (other < age -> other : age)

/* The leader, and its note. `acked` is what a majority has acknowledged, and so may be granted. */
byte leader_due, unanswered = ANSWERED, heard, beat, acked, note_probe = NONE, note_grant = NONE;
bit leader_asks, is_leader_asked;

/* The other node, and its note. */
byte member_due, vote, granted, linked, note_vote = NONE, note_beat = NONE;
bit member_asks, is_member_asked, is_down_cut, is_up_cut;

#define PROBE (IS_LEASE -> beat : 0)
#define MAY_LOSE(is_cut) (!IS_LEASE || is_cut)

/* A node writes at once when it learns that it must relay. Its next exchange is then a round away, not an interval. */
#ifdef WITHOUT_LEADER_PACE              /* claim 126: a leader that relays exchanges four notes in an interval */
#define LEADER_PAUSE INTERVAL
#else
#define LEADER_PAUSE (leader_asks || is_leader_asked -> 1 : INTERVAL)
#endif
#ifdef WITHOUT_VOTER_PACE               /* claim 126: so does the node that it asks */
#define MEMBER_PAUSE INTERVAL
#else
#define MEMBER_PAUSE (member_asks || is_member_asked -> 1 : INTERVAL)
#endif

inline leader_step() {
    if
    :: leader_due > 0
    :: else ->
#ifdef WITHOUT_VOTE_TEST                /* claim 125: one unanswered write begins the relay */
        leader_asks = (heard >= LINKED);
#else
        leader_asks = (heard >= LINKED || (unanswered != ANSWERED && unanswered >= UNANSWERED));
#endif
        note_probe = (leader_asks || is_leader_asked -> PROBE : NONE);
        note_grant = (IS_LEASE && (leader_asks || is_leader_asked) -> acked : NONE);
        unanswered = (unanswered == ANSWERED -> 0 : unanswered);
        if
        :: MAY_LOSE(is_down_cut)
        :: !is_down_cut -> vote = PROBE;
            if
            :: MAY_LOSE(is_up_cut)
            :: !is_up_cut -> acked = vote; unanswered = ANSWERED
            fi
        fi;
        is_leader_asked = member_asks;
        NEWEST(acked, note_vote);
        NEWEST(beat, note_beat);
        if
        :: IS_LEASE && !is_down_cut -> NEWEST(granted, acked); NEWEST(linked, acked)
        :: else
        fi;
        leader_due = LEADER_PAUSE
    fi
}

inline member_step() {
    if
    :: member_due > 0
    :: else ->
        member_asks = (IS_LEASE && linked >= LINKED);
        if
        :: MAY_LOSE(is_up_cut)
        :: !is_up_cut -> heard = 0; beat = 0
        fi;
        note_vote = (member_asks || is_member_asked -> vote : NONE);
        note_beat = (IS_LEASE && (member_asks || is_member_asked) -> 0 : NONE);
        is_member_asked = leader_asks;
        NEWEST(granted, note_grant);
        if
        :: note_probe < vote -> vote = note_probe;
            if
            :: MAY_LOSE(is_up_cut)
            :: !is_up_cut -> NEWEST(acked, vote); unanswered = ANSWERED
            fi
        :: else
        fi;
        member_due = MEMBER_PAUSE
    fi
}

proctype Pace() {
    select(member_due : 0 .. 3);
end:
    do
    :: atomic {
        if
        :: true -> member_step(); leader_step()
        :: true -> leader_step(); member_step()
        fi;
        leader_due--; member_due--;
        OLDER(acked); OLDER(vote); OLDER(note_probe); OLDER(note_vote);
        UP_TO(heard, LINKED); UP_TO(unanswered, UNANSWERED);
        if
        :: IS_LEASE -> OLDER(beat); OLDER(granted); OLDER(note_beat); OLDER(note_grant); UP_TO(linked, LINKED)
        :: else
        fi;
        /* The result of a read arrives up to a round later. */
        assert((IS_LEASE -> granted : acked) + 1 <= RELAYED_AGE)
    }
    :: IS_LEASE && !is_down_cut -> is_down_cut = 1
    :: IS_LEASE && !is_up_cut -> is_up_cut = 1
    od
}

init {
    if
    :: !IS_LEASE -> run Sections()
    :: run Pace()
    fi
}
