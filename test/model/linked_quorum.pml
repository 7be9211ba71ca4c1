/*
 * An election while the old leader has only the quorum disk (docs/developer/timing.md, claims 160 to 162).
 *
 * One round is a quarter of a heartbeat interval. In round 0 the leader's last probe is acknowledged, and its links
 * fail: in both directions, or only towards it. The other nodes keep their links. One member stands for them, as a
 * voter, as the first candidate and as the owner with the oldest lease. That lease must never end.
 *
 * An exchange with the disk takes any time up to SLOWEST_EXCHANGE rounds. With NEEDS_DISK, the linked nodes are a
 * majority only with the disk, and the election passes through it. Without, they are a majority by themselves, and the
 * old leader's frames may arrive at any time.
 *
 * Leaving out a guard with -DWITHOUT_X must make an assertion fail.
 */
#ifndef SLOWEST_EXCHANGE
#define SLOWEST_EXCHANGE 2
#endif
#ifndef NEEDS_DISK
#define NEEDS_DISK 0
#endif

#define INTERVAL 4
#define AUTHORITY 16 /* 3.8 intervals, and the wait for the next one */
#define PROMISE 17   /* 4.2 intervals */
#define TURN 2       /* the second place among the candidates */
#define LEASE 36
#define FIRST_NOTE 8 /* the leader relays from its second probe */
#ifdef WITHOUT_EARLY_PROBE              /* claim 160: a member tests the links before it relays */
#define LATE 10
#else
#define LATE 5 /* the last grant has arrived in round 0 */
#endif

#define IDLE 0
#define PREPARING 1
#define WRITING 2
#define ELECTED 3

byte now;

/* The old leader. `leader_busy` counts the rounds that remain of its exchange. */
bit is_deaf_only, has_read_quorum, leader_block_leads = 1, is_writing_lead;
bit has_rival_ballot;
byte leader_busy;

/* The member. Its last granted heartbeat was sent `phase` rounds before round 0. */
byte phase, heard_at, stage, member_busy, exchange_stage, ready_at;
bit is_probing, is_in_quorum, note_has_quorum, is_disk_free, is_exchange_due;

#define IS_INTERVAL ((now + phase) % INTERVAL == 0)

#if defined(WITHOUT_OUTSIDE_LEADER)     /* claim 161: a linked quorum ignores a leader that is outside */
#define IS_OUTSIDE false
#elif defined(WITHOUT_TWO_WAYS)         /* claim 160: only an answer shows a link, not any frame */
#define IS_OUTSIDE (is_in_quorum && !is_deaf_only)
#else
#define IS_OUTSIDE is_in_quorum
#endif

/* A write or an announcement of the old leader arrives. Either renews the promise, or the wait for that leader. */
inline hear_leader() {
    if
    :: IS_OUTSIDE
    :: else -> heard_at = (stage == IDLE -> now : heard_at)
    fi
}

inline leader_step() {
    if
    :: leader_busy > 0 -> leader_busy--
    :: else
    fi;
    if
    :: leader_busy == 0 ->
        leader_block_leads = is_writing_lead || now == 0;
        has_read_quorum = has_read_quorum || note_has_quorum;
        is_writing_lead = (now < AUTHORITY);
        select(leader_busy : 1 .. SLOWEST_EXCHANGE);
        /* It stands again after a pause, if it hears a node. That node's note also says that it is in a quorum. */
        if
#ifdef WITHOUT_OUTSIDE_CANDIDATE        /* claim 162: a node that is outside does not stand for election */
        :: now > AUTHORITY + INTERVAL && has_read_quorum -> has_rival_ballot = 1
#endif
        :: true
        fi
    :: else
    fi;
    if
    :: is_deaf_only && now < AUTHORITY && (now >= FIRST_NOTE || now % INTERVAL == 0) -> hear_leader()
    :: now > FIRST_NOTE && (!NEEDS_DISK || leader_block_leads) -> hear_leader()
    :: true
    fi
}

/* Each step of the election is an exchange, if the disk has to vote. */
inline exchange_step() {
    if
    :: member_busy > 1 -> member_busy--
    :: member_busy == 1 ->
        member_busy = 0;
        note_has_quorum = is_in_quorum;
        is_disk_free = !leader_block_leads;
        if
        :: NEEDS_DISK && stage != IDLE && stage == exchange_stage ->
            if
            :: has_rival_ballot -> has_rival_ballot = 0; stage = IDLE; ready_at = now + INTERVAL
            :: else -> stage++; is_exchange_due = 1
            fi
        :: else
        fi
    :: else
    fi;
    if
    :: member_busy == 0 && is_exchange_due && stage != ELECTED ->
        is_exchange_due = 0;
        exchange_stage = stage;
        select(member_busy : 1 .. SLOWEST_EXCHANGE)
    :: else
    fi
}

inline member_step() {
    if
    :: IS_INTERVAL -> is_probing = (now >= LATE); is_exchange_due = is_exchange_due || stage == IDLE
    :: else
    fi;
    if
    :: stage == IDLE && now >= heard_at + PROMISE + TURN && now >= ready_at + TURN && (is_disk_free || !NEEDS_DISK) ->
        stage = PREPARING; is_exchange_due = 1
    :: stage == PREPARING && !NEEDS_DISK -> stage = ELECTED
    :: else
    fi;
    exchange_step()
}

init {
    select(phase : 1 .. INTERVAL);
    if :: is_deaf_only = 1 :: true fi;
    do
    :: stage != ELECTED -> atomic {
        is_in_quorum = is_probing; /* the answers take less than a round */
        leader_step();
        member_step();
        now++;
        assert(stage == ELECTED || now + phase < LEASE)
    }
    :: else -> break
    od
}
