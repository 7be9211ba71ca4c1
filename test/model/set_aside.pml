/*
 * The vote of a silent voter is set aside, and comes back (docs/developer/timing.md, claims 140 to 143).
 *
 * A set of voters is a bit mask. The configuration has SILENT_AMONG voters, of which the first AT_SITE share a site. The
 * first and the last can lead. A write or a ballot reaches any subset of the voters, and a leader takes any of them for
 * silent, rightly or not. That covers voters that fail, flap and return. There is no time, as in voters.pml.
 *
 * Safety: no chosen ledger is lost or contradicted. Nothing is weaker: every majority of the configured voters is a
 * quorum of every ledger that is ever proposed, and the site is one only if it is such a majority. The gain: with a vote
 * set aside, the others survive as many failures as the whole set did.
 */
#define N SILENT_AMONG
#define ALL ((1 << N) - 1)
#ifndef AT_SITE
#define AT_SITE 1
#endif
#define SITE ((1 << AT_SITE) - 1)
#define LAST_VERSION 5  /* two changes */

#define BIT(v) (1 << (v))
#define HAS(set, v) (((set) >> (v)) & 1)
#define MAJORITY(some, set) (2 * size[(some) & (set)] > size[set])
#define QUORUM(some, l) (MAJORITY(some, l.voters) && MAJORITY(some, l.next))
#define RANK(l) (8 * l.ballot + l.version)
#define TOLERATED(set) ((size[set] - 1) / 2)

#ifdef WITHOUT_EVEN_ONLY                /* claim 140: only an even set gives up a vote */
#define IS_EVEN true
#else
#define IS_EVEN (N % 2 == 0)
#endif
#ifdef WITHOUT_ONE_ASIDE                /* claim 141: each choice begins with all voters, so only one is ever aside */
#define BASE stored[n].voters
#else
#define BASE ALL
#endif
#ifdef WITHOUT_SITE_BALANCE             /* claim 142: no site gains a majority of its own */
#define KEEPS_BALANCE(x) true
#else
#define KEEPS_BALANCE(x) (2 * AT_SITE != N || HAS(SITE, x))
#endif

typedef Ledger { byte ballot; byte version; byte voters; byte next }    /* outside a change, next equals voters */

Ledger stored[N];
byte promised[N];
byte chosen_voters[LAST_VERSION + 1], chosen_next[LAST_VERSION + 1];
byte latest = 1;        /* the newest chosen version */
byte ballots = 1;
byte writing;           /* the nodes in phase 2 */
byte idle;              /* those whose last ledger is chosen */

hidden byte size[64];
hidden byte v, up, best, votes, goal;

inline copy(to, from) {
    to.ballot = from.ballot; to.version = from.version; to.voters = from.voters; to.next = from.next
}

inline elect() {
    best = n;
    for (v : 0 .. N - 1) { best = (HAS(some, v) && RANK(stored[v]) > RANK(stored[best]) -> v : best) }
    if
    :: QUORUM(some, stored[best]) ->
        assert(stored[best].version >= latest);
        ballots++;
        for (v : 0 .. N - 1) { promised[v] = (HAS(some, v) -> ballots : promised[v]) }
        copy(stored[n], stored[best]);
        stored[n].ballot = ballots;
        writing = writing & ~some | BIT(n);
        idle = idle & ~some
    :: else
    fi
}

/* The leader also writes to a voter that is set aside, but does not count its answer. */
inline write() {
    votes = 0;
    for (v : 0 .. N - 1) {
        if
        :: HAS(some, v) && promised[v] <= stored[n].ballot ->
            promised[v] = stored[n].ballot;
            copy(stored[v], stored[n]);
            votes = votes | BIT(v)
        :: else
        fi
    }
    writing = writing & ~votes | BIT(n);
    if
    :: QUORUM(votes, stored[n]) ->
        v = stored[n].version;
        assert(v >= latest);
        assert(v > latest || chosen_voters[v] == stored[n].voters && chosen_next[v] == stored[n].next);
        chosen_voters[latest] = 0;
        chosen_next[latest] = 0;
        chosen_voters[v] = stored[n].voters;
        chosen_next[v] = stored[n].next;
        latest = v;
        idle = idle | BIT(n)
    :: else
    fi;
    idle = idle & writing
}

/* `some` is the number of the silent voter that the leader would set aside, or is N if all answer. */
inline propose() {
    goal = (some < N && IS_EVEN && KEEPS_BALANCE(some) -> BASE & ~BIT(some) : ALL);
    if
    :: stored[n].voters != stored[n].next -> stored[n].voters = stored[n].next; stored[n].version++; idle = idle & ~BIT(n)
    :: stored[n].voters == stored[n].next && stored[n].next != goal ->
        stored[n].next = goal;
#ifdef WITHOUT_JOINT_EXCHANGE           /* claim 141: one voter takes the place of another only by a joint change */
        stored[n].voters = goal;
#endif
        stored[n].version++;
        idle = idle & ~BIT(n)
    :: else
    fi;
    for (up : 0 .. ALL) { assert(!MAJORITY(up, ALL) || QUORUM(up, stored[n])) }
    assert(MAJORITY(SITE, ALL) || !QUORUM(SITE, stored[n]));
    assert(TOLERATED(stored[n].next) == TOLERATED(ALL))
}

active proctype cluster() {
    byte n, some;

    d_step {
        for (v : 1 .. ALL) { size[v] = size[v / 2] + v % 2 }
        for (v : 0 .. N - 1) {
            stored[v].ballot = 1; stored[v].version = 1; stored[v].voters = ALL; stored[v].next = ALL; promised[v] = 1
        }
        chosen_voters[1] = ALL; chosen_next[1] = ALL;
        writing = 1; idle = 1
    }
    do
    :: atomic {
        if :: n = 0 :: n = N - 1 fi;
        if
        :: HAS(writing, n) || ballots < BALLOTS ->
            select(some : 0 .. (ALL));
            if
            :: d_step { HAS(some & writing, n) -> write() }
            :: d_step { HAS(some, n) && ballots < BALLOTS -> elect() }  /* also after a restart of all voters */
            :: !HAS(some, n)
            fi
        :: HAS(idle, n) && stored[n].version < LAST_VERSION ->
            select(some : 0 .. N);
            d_step { some = (some == n -> N : some); propose() }
        :: true
        fi;
        n = 0;
        some = 0
    }
    od
}
