/*
 * Changes of the voters (rules 1 and 9), while nodes miss any number of them or restart.
 *
 * A set of voters is a bit mask. The operator applies any of three sets, in any order. A write or a ballot reaches any
 * subset of the voters that its node can locate, which covers failed nodes and devices. There is no time: sundog.pml
 * shows that a leader stops when no majority acknowledges it.
 *
 * Safety: no two nodes can both get a probe acknowledged, and no ledger is lost that was chosen without the ping
 * tie-breaker. As rule 9 assumes, at most one node reaches the ping targets at a time.
 *
 * A way to a leader: in every state, let any voters fail and all coordinators restart. If the rest is a majority of
 * every ledger that may be current, some node can win. This assumes that a majority of each set since that node's
 * ledger still answers, or that an operator has given it the newest configuration. WITHOUT_OLD_VOTERS drops the
 * assumption.
 */

#define N1 1
#define N2 2
#define N3 4
#define D1 8
#define D2 16
#define D3 32
#define PING 64
#define NODES (N1 | N2 | N3)
#define STORES 6

#if VOTER_SETS == 1     /* a device is replaced twice */
#define FIRST (N1 | N2 | D1)
#define SECOND (N1 | N2 | D2)
#define THIRD (N1 | N2 | D3)
#elif VOTER_SETS == 2   /* a device is added, and one is removed */
#define FIRST (N1 | N2 | D1)
#define SECOND (N1 | N2 | D1 | D2)
#define THIRD (N1 | N2 | D2)
#elif VOTER_SETS == 3   /* a node is added, replaced or removed */
#define FIRST (N1 | N2 | D1)
#define SECOND (N1 | N2 | N3)
#define THIRD (N2 | N3 | D1)
#else                   /* the tie-breaker is removed, replaced or added */
#define FIRST (N1 | N2 | PING)
#define SECOND (N1 | N2 | D1)
#define THIRD (N1 | N2)
#endif
#define ALL (FIRST | SECOND | THIRD)
#define LAST_VERSION 5  /* two changes */

#define BIT(v) (1 << (v))
#define HAS(set, v) (((set) >> (v)) & 1)
#define MAJORITY(some, set) (2 * size[(some) & (set)] > size[set])
#define QUORUM(some, l) (MAJORITY(some, l.voters) && MAJORITY(some, l.next))
#define NAMED(l) (l.voters | l.next)
#define KNOWN(n) NAMED(chosen[learned[n]])
#define RANK(l) (8 * l.ballot + l.version)
#ifdef WITHOUT_PING_STAYS
#define MAY_PING(n) (KNOWN(n) & PING)
#else
#define MAY_PING(n) (KNOWN(n) & stored[n].next & PING)
#endif
/* A node that has changed the ledger alone votes for no other node. */
#define ANSWERS(v, n) (v == n || !HAS(alone, v))

typedef Ledger { byte ballot; byte version; byte voters; byte next }    /* outside a change, next equals voters */

Ledger stored[STORES];
byte promised[STORES];
Ledger chosen[LAST_VERSION + 1];
byte latest = 1;        /* the newest chosen version */
byte shared = 1;        /* the newest that was chosen without the tie-breaker */
byte ballots = 1;
byte learned[3];          /* the newest version that a node knows to be chosen */
byte config[3];
byte writing;           /* the nodes in phase 2 */
byte leading;           /* those of them that a majority has acknowledged */
byte idle;              /* those whose last ledger is chosen */
byte alone;

hidden byte size[128];
hidden byte v, m, pass, up, located, best, votes, copied, is_due, can_win, has_trail, with_ping, without_ping;

inline copy(to, from) {
    to.ballot = from.ballot; to.version = from.version; to.voters = from.voters; to.next = from.next
}

/* Set `located` to the voters among `reached` that node c can use, and `best` to the one with the newest ledger. */
inline locate(c, configured, reached) {
    located = configured | BIT(c) | (KNOWN(c) & NODES);
#ifdef WITHOUT_STORED_TARGETS
    located = located | (KNOWN(c) & ~PING);
#else
    located = located | KNOWN(c);
#endif
#ifdef WITHOUT_INTRODUCTION
    for (v : 0 .. 2) {
        located = (v == c || HAS(config[v] | KNOWN(v), c) -> located : located & ~BIT(v))
    }
#endif
#ifndef WITHOUT_FOUND_LOCATIONS
    for (pass : 1 .. 2) {
        for (v : 0 .. STORES - 1) {
            located = located | (HAS(located & reached, v) -> NAMED(stored[v]) & ~(NODES | PING) : 0)
        }
    }
#endif
    located = located & reached & (MAY_PING(c) | ~PING);
    best = c;
    for (v : 0 .. STORES - 1) {
        located = (ANSWERS(v, c) -> located : located & ~BIT(v));
        best = (HAS(located, v) && RANK(stored[v]) > RANK(stored[best]) -> v : best)
    }
}

inline elect() {
    locate(n, config[n], some);
    if
#ifdef WITHOUT_FOUND_VOTERS
    :: QUORUM(located, chosen[learned[n]]) ->
#else
    :: QUORUM(located, stored[best]) ->
#endif
        assert(stored[best].version >= shared);
        ballots++;
        for (v : 0 .. STORES - 1) { promised[v] = (HAS(located, v) -> ballots : promised[v]) }
        copy(stored[n], stored[best]);
        stored[n].ballot = ballots;
        alone = alone | (QUORUM(located & ~PING, stored[n]) -> 0 : BIT(n));
        writing = writing & ~located | BIT(n)
    :: else
    fi;
    leading = leading & writing & ~BIT(n);
    idle = idle & leading
}

inline write() {
    locate(n, config[n], some);
    votes = located & PING;
    for (v : 0 .. STORES - 1) {
        if
        :: HAS(located, v) && promised[v] <= stored[n].ballot ->
            promised[v] = stored[n].ballot;
            copy(stored[v], stored[n]);
            votes = votes | BIT(v)
        :: else
        fi
    }
    writing = writing & ~votes | BIT(n);
    if
    :: QUORUM(votes, stored[n]) ->
        m = stored[n].version;
        assert(m >= shared);
        assert(m > latest || chosen[m].voters == stored[n].voters && chosen[m].next == stored[n].next);
        chosen[m].voters = stored[n].voters;
        chosen[m].next = stored[n].next;
        if
        :: QUORUM(votes & ~PING, stored[n]) -> shared = m; alone = alone & ~BIT(n)
        :: else -> alone = alone | (m > learned[n] -> BIT(n) : 0)
        fi;
        learned[n] = m;
        latest = (m > latest -> m : latest);
        leading = leading | BIT(n);
        idle = idle | BIT(n)
    :: else
    fi;
    leading = leading & writing;
    idle = idle & leading
}

inline propose() {
    if
    :: stored[n].voters != stored[n].next -> stored[n].voters = stored[n].next
    :: else ->
        stored[n].next = config[n];
#ifdef WITHOUT_JOINT
        stored[n].voters = config[n];
#endif
        /* A node that is added has been installed with this configuration. */
        for (v : 0 .. 2) { config[v] = (HAS(config[n] & ~chosen[learned[n]].next, v) -> config[n] : config[v]) }
    fi;
    stored[n].version++;
    idle = idle & ~BIT(n)
}

inline check_one_leader() {
    with_ping = 0;
    without_ping = 0;
    for (m : 0 .. 2) {
        votes = 0;
        for (v : 0 .. STORES - 1) { votes = votes | (promised[v] <= stored[m].ballot && ANSWERS(v, m) -> BIT(v) : 0) }
        votes = votes & ~leading | BIT(m);      /* a leader votes only for itself */
        without_ping = without_ping + (HAS(leading, m) && QUORUM(votes, stored[m]));
        with_ping = with_ping + (HAS(leading, m) && QUORUM(votes | MAY_PING(m), stored[m]))
    }
    assert(with_ping < 2 || without_ping == 0)
}

/* Check that one of the voters `up` can be elected, if they are enough. */
inline check_survivors() {
    votes = up;
    for (m : 0 .. 2) {  /* the tie-breaker does not count while it is being added or removed */
        votes = (HAS(up, m) && !MAY_PING(m) -> votes & ~PING : votes)
    }
    for (v : 0 .. STORES - 1) {     /* nor does a node that is being removed: its replacement has no address of it */
        votes = (stored[v].version < shared -> votes : votes & (stored[v].next | ~NODES))
    }
    is_due = QUORUM(votes, chosen[latest]) && size[alone & up] < 2;     /* the simulator covers a split brain */
    for (v : 0 .. STORES - 1) {
        is_due = is_due && (stored[v].version < shared || QUORUM(votes, stored[v]))
    }
    for (copied : 0 .. 2 * is_due - 1) {
        can_win = false;
        has_trail = true;
        for (m : 0 .. 2) {
            if
            :: HAS(up, m) && config[m] ->
#ifdef WITHOUT_KEPT_COPY
                locate(m, config[m], up);
#else
                votes = (copied -> chosen[latest].next : config[m]);
                locate(m, votes, up);
#endif
                can_win = can_win || QUORUM(located, stored[best]);
#ifndef WITHOUT_OLD_VOTERS
                for (v : learned[m] .. latest) { has_trail = has_trail && QUORUM(up, chosen[v]) }
#endif
            :: else
            fi
        }
        assert(can_win || !(copied || has_trail))
    }
}

inline check_way_to_leader() {
    up = ALL;
    do
    :: up == 0 -> break
    :: else ->
        if
        :: QUORUM(up, chosen[latest]) -> check_survivors()
        :: else
        fi;
        up = (up - 1) & ALL
    od
}

#define MAYBE(voter) if :: ALL & voter & ~some -> some = some | voter :: true fi

active proctype cluster() {
    byte n, some;

    d_step {
        for (v : 1 .. 127) { size[v] = size[v / 2] + v % 2 }
        chosen[1].voters = FIRST;
        chosen[1].next = FIRST;
        for (v : 0 .. STORES - 1) {
            if
            :: HAS(FIRST, v) -> copy(stored[v], chosen[1]); stored[v].ballot = 1; stored[v].version = 1; promised[v] = 1
            :: else
            fi
        }
        learned[0] = 1; learned[1] = 1; learned[2] = 1;
        config[0] = FIRST; config[1] = FIRST;
        writing = N1; leading = N1; idle = N1
    }
    do
    :: d_step { check_one_leader(); check_way_to_leader(); skip }
    :: atomic {
        if :: n = 0 :: n = 1 :: config[2] -> n = 2 fi;
        if
        :: HAS(writing, n) || ballots < BALLOTS ->
            some = BIT(n);
            MAYBE(N1); MAYBE(N2); MAYBE(N3); MAYBE(D1); MAYBE(D2); MAYBE(D3); MAYBE(PING);
            if
            :: d_step { HAS(writing, n) -> write() }
            :: d_step { ballots < BALLOTS -> elect() }      /* also after a restart of the leader */
            fi
        :: HAS(idle, n) && learned[n] >= shared && stored[n].version < LAST_VERSION ->
            if
            :: stored[n].voters == stored[n].next ->
                if :: config[n] = FIRST :: config[n] = SECOND :: config[n] = THIRD fi
            :: else
            fi;
            if
            :: d_step { stored[n].voters != stored[n].next || stored[n].next != config[n] -> propose() }
            :: stored[n].voters & PING      /* its removal waits for the other node */
            :: stored[n].next == config[n]
            fi
        :: !HAS(writing | alone, n) && learned[n] < shared ->
            learned[n] = shared;
            config[n] = (HAS(chosen[shared].next, n) -> chosen[shared].next : config[n])
        :: true
        fi;
        n = 0;
        some = 0
    }
    od
}
