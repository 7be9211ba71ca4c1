/*
 * Forced quorum (docs/developer/timing.md): generations of the ledger, without time.
 *
 * Three nodes vote, can lead, and can own the one group. An operator may force quorum at any moment, even while the
 * other nodes keep running. Any frame may be lost, so a node that receives nothing stands for one that is cut off or
 * powered off. sundog.pml shows that a group has one owner within a generation; here the owner changes only after the
 * last one has stopped. A vote is restored by one change of the ledger, where the product takes two.
 * Leaving out a guard with -DWITHOUT_X must make an assertion fail, and check.py tries each.
 */
#ifndef FORCES
#define FORCES 1
#endif
#ifndef BALLOTS
#define BALLOTS 2                       /* begun after the first leader's */
#endif
#ifndef CHANGES
#define CHANGES 2                       /* of the ledger, in all generations */
#endif

/* A ledger. 0: none. */
#define LEDGER(g, n, set, who) (((g) << 8) | ((n) << 5) | ((set) << 2) | (who))
#define GENERATION(v) ((v) >> 8)
#define VERSION(v) (((v) >> 5) & 7)
#define VOTERS(v) (((v) >> 2) & 7)
#define OWNER(v) ((v) & 3)
#define AGE(v) ((v) >> 5)               /* generation, then version */
#define BALLOT(g, n) (((g) << 3) | (n))
#define OF_BALLOT(b) ((b) >> 3)
#define COUNT(set) (((set) & 1) + (((set) >> 1) & 1) + ((set) >> 2))
#define MAJORITY(set, v) (2 * COUNT((set) & VOTERS(v)) > COUNT(VOTERS(v)))
#define BIT(n) (1 << (n))

/* A node's stored state: its chosen ledger, the latest generation that it has heard of, and its voter state. */
short ledger[3], accepted[3];
byte heard[3], mbal[3], bal[3];
bit runs[3];

/* Nodes as candidates and leaders. */
#define IDLE 0
#define PREPARING 1
#define WRITING 2
byte phase[3], ballot[3], answered[3], found_bal[3];
short value[3];

/* The world. `told`: the latest generation that a frame has shown the node, however it reacted. */
byte ballots, changes, forces, told[3];
short chosen[8 * (FORCES + 1)];

#define SUPERSEDED(n) (heard[n] > GENERATION(ledger[n]))
#ifdef WITHOUT_OUTDATED                 /* a frame of an earlier generation is ignored */
#define COUNTS(n, g) (!SUPERSEDED(n) && (g) <= heard[n])
#else
#define COUNTS(n, g) (!SUPERSEDED(n) && (g) == heard[n])
#endif

inline idle(n) {
    phase[n] = IDLE; ballot[n] = 0; answered[n] = 0; found_bal[n] = 0; value[n] = 0
}

inline hear_of(n, g) {
    told[n] = (g > told[n] -> g : told[n]);
    heard[n] = g; idle(n);
#ifndef WITHOUT_RESET                   /* a group of an earlier generation ends at once */
    runs[n] = 0
#endif
}

inline enter(n, v) {
    ledger[n] = v;
#ifndef WITHOUT_DROP                    /* a voter drops its blocks of an earlier generation */
    mbal[n] = 0; bal[n] = 0; accepted[n] = 0;
#endif
    if
    :: chosen[AGE(v) - 1] == 0 -> mbal[n] = BALLOT(heard[n], 0); bal[n] = mbal[n]; accepted[n] = v    /* its first */
    :: else
    fi
}

inline promise(n, at) {
    mbal[at] = ballot[n]; answered[n] = answered[n] | BIT(at);
    if
    :: bal[at] > found_bal[n] || (bal[at] == found_bal[n] && accepted[at] > value[n]) ->
        found_bal[n] = bal[at]; value[n] = accepted[at]
    :: else
    fi
}

inline accept(n, at) {
    mbal[at] = ballot[n]; bal[at] = ballot[n]; accepted[at] = value[n]; answered[n] = answered[n] | BIT(at);
    if
    :: MAJORITY(answered[n], value[n]) ->
        assert(GENERATION(value[n]) == OF_BALLOT(ballot[n]));                   /* no earlier generation is inherited */
        assert(chosen[AGE(value[n])] == 0 || chosen[AGE(value[n])] == value[n]);        /* one chain of versions */
        chosen[AGE(value[n])] = value[n];
        ledger[n] = (AGE(value[n]) > AGE(ledger[n]) -> value[n] : ledger[n])
    :: else
    fi
}

/* The possible steps, for each node i and each other node or voter j. */
#define BEGIN(i) \
    :: d_step { ballots <= BALLOTS && !SUPERSEDED(i) -> \
        idle(i); ballots++; ballot[i] = BALLOT(heard[i], ballots); phase[i] = PREPARING; promise(i, i) }
#define PROMISE(i, j) \
    :: d_step { phase[i] == PREPARING && COUNTS(j, OF_BALLOT(ballot[i])) && ballot[i] > mbal[j] -> promise(i, j) }
#define ELECTED(i) \
    :: d_step { phase[i] == PREPARING && MAJORITY(answered[i], value[i]) && ballot[i] >= mbal[i] && \
        VERSION(value[i]) >= VERSION(ledger[i]) -> phase[i] = WRITING; answered[i] = 0; found_bal[i] = 0; accept(i, i) }
#define ACCEPT(i, j) \
    :: d_step { phase[i] == WRITING && !(answered[i] & BIT(j)) && COUNTS(j, OF_BALLOT(ballot[i])) && \
        ballot[i] >= mbal[j] -> accept(i, j) }
#define LEADS(i) (phase[i] == WRITING && MAJORITY(answered[i], value[i]) && ballot[i] >= mbal[i] && changes < CHANGES)
#define PROPOSE(i, set, who) \
    changes++; value[i] = LEDGER(heard[i], VERSION(value[i]) + 1, set, who); answered[i] = 0; accept(i, i)
/* The leader takes the group, or changes anything else. */
#define TAKE(i) \
    :: d_step { LEADS(i) -> PROPOSE(i, VOTERS(value[i]), i) }
#define VOTE_BACK(i, j) \
    :: d_step { LEADS(i) && (answered[i] & BIT(j) & ~VOTERS(value[i])) -> \
        PROPOSE(i, VOTERS(value[i]) | BIT(j), OWNER(value[i])) }
/* Any frame of j reaches i. */
#define HEAR(i, j) \
    :: d_step { GENERATION(ledger[j]) > heard[i] -> hear_of(i, GENERATION(ledger[j])) }
/* The ledger of j reaches i. */
#define LEARN(i, j) \
    :: d_step { SUPERSEDED(i) && GENERATION(ledger[j]) == heard[i] -> enter(i, ledger[j]) } \
    :: d_step { COUNTS(i, GENERATION(ledger[j])) && VERSION(ledger[j]) > VERSION(ledger[i]) -> \
        assert(GENERATION(ledger[j]) == GENERATION(ledger[i])); /* no node goes back */ ledger[i] = ledger[j] }
#define PAIR(i, j) PROMISE(i, j) ACCEPT(i, j) VOTE_BACK(i, j) HEAR(i, j) LEARN(i, j)
#ifdef WITHOUT_SUPERSEDED               /* a node that has heard of a later generation starts nothing from its old ledger */
#define MAY_START(i) true
#else
#define MAY_START(i) (!SUPERSEDED(i))
#endif
#define BESIDE(i, j) (runs[j] && GENERATION(ledger[j]) == GENERATION(ledger[i]))
#define START(i) \
    :: d_step { !runs[i] && MAY_START(i) && OWNER(ledger[i]) == i && !BESIDE(i, (i + 1) % 3) && \
        !BESIDE(i, (i + 2) % 3) -> runs[i] = 1 }
#ifdef WITHOUT_DURABLE                  /* knowledge of a later generation survives a reboot */
#define KEPT(i) GENERATION(ledger[i])
#else
#define KEPT(i) heard[i]
#endif
#define REBOOT(i) \
    :: d_step { runs[i] || heard[i] != KEPT(i) -> runs[i] = 0; idle(i); heard[i] = KEPT(i) }
/* The command runs on i; j is the other survivor, or i again. No survivor has a lease. */
#define BEST(i) (AGE(accepted[i]) > AGE(ledger[i]) -> accepted[i] : ledger[i])
#define FORCE(i, j) \
    :: d_step { forces < FORCES && !runs[i] && !runs[j] -> forces++; \
        first = (AGE(BEST(j)) > AGE(BEST(i)) -> BEST(j) : BEST(i)); \
        first = LEDGER(forces, VERSION(first) + 1, BIT(i) | BIT(j), i); chosen[AGE(first)] = first; \
        hear_of(i, forces); enter(i, first); first = 0 }
#define NODE(i) BEGIN(i) ELECTED(i) TAKE(i) START(i) REBOOT(i)
/* A group runs twice only on a node that no frame of the later generation has reached. */
#define UNAWARE(i) (!runs[i] || told[i] <= GENERATION(ledger[i]))

init {
    short first;
    d_step {
        /* Node 0 leads and owns the group, and all have accepted that. */
        first = LEDGER(0, 1, 7, 0); chosen[1] = first; ballots = 1;
        ledger[0] = first; ledger[1] = first; ledger[2] = first;
        accepted[0] = first; accepted[1] = first; accepted[2] = first;
        mbal[0] = 1; mbal[1] = 1; mbal[2] = 1; bal[0] = 1; bal[1] = 1; bal[2] = 1;
        phase[0] = WRITING; ballot[0] = 1; answered[0] = 7; value[0] = first; first = 0
    };
end:
    do
    NODE(0) NODE(1) NODE(2) PAIR(0, 1) PAIR(0, 2) PAIR(1, 0) PAIR(1, 2) PAIR(2, 0) PAIR(2, 1)
    FORCE(2, 2) FORCE(2, 1)
#if FORCES > 1
    FORCE(1, 1) FORCE(0, 0)
#endif
    :: d_step { !(UNAWARE(0) && UNAWARE(1) && UNAWARE(2)) -> assert(false) }
    od
}
