/*
 * How long a new leader waits for a long lease that it inherits (docs/developer/timing.md, claim 112).
 *
 * Hosts 0 to 2 vote. Hosts 0 and 1 can lead, and so can a namesake of host 0, which has no vote. An election is one step,
 * after which no earlier leader reaches a majority (sundog.pml). A ledger may reach any subset of the voters, also with
 * phase 1 of a later ballot. Every host restarts at any time.
 *
 * Ledgers are numbered in the order of their ballots and versions. Leaving out a guard with -DWITHOUT_X must make an
 * assertion fail.
 */
#ifndef LEDGERS
#define LEDGERS 3
#endif
#define W 2
#define NAMESAKE 3
#define NOBODY 4
#define NAME(host) ((host) % NAMESAKE)

/* The ledgers. Host 0 has written the first, without a long lease, and all voters have it. */
byte last, writer[LEDGERS + 1];
bit is_long[LEDGERS + 1];
bit is_remembered[LEDGERS + 1];         /* its writer has not restarted since */

/* The hosts: the newest ledger stored, the newest written, and the time since the last acknowledgement or start. */
byte stored[4], written[4], age[4];

/* The leader, and the rest of the owner's long lease. */
byte leader, inherited_age = W, heard_age = W, lease;
bit is_chosen = 1;

#define LEAST(x, y) ((x) < (y) -> (x) : (y))
#define MOST(x, y) ((x) > (y) -> (x) : (y))
#define OLDER(x) x = LEAST(x + 1, W)

#ifdef WITHOUT_OWN_BALLOT               /* rule 5: the own voter answers only for a ledger that this run has written */
#define IS_OWN(i, ledger) (NAME(writer[ledger]) == NAME(i))
#else
#define IS_OWN(i, ledger) (writer[ledger] == (i) && is_remembered[ledger])
#endif
#ifdef WITHOUT_EVERY_VOTER              /* rule 5: every voter whose ledger has a long lease counts */
#define COUNTS(i, h) (is_long[stored[h]] && (h) == (i))
#else
#define COUNTS(i, h) is_long[stored[h]]
#endif
#ifdef WITHOUT_STORED_FIRST             /* rule 5: a long grant rests on a majority that has stored the long lease */
#define ACKNOWLEDGE(h) age[h] = 0
#else
#define ACKNOWLEDGE(h) age[h] = 0; stored[h] = last
#endif
#ifdef WITHOUT_VOTER_START              /* rule 5: a restarted voter reports the time since its start */
#define AT_START W
#else
#define AT_START 0
#endif
#ifdef WITHOUT_LAST_FRAME               /* rule 5: the long wait also counts from the owner's last frame */
#define SILENT true
#else
#define SILENT (heard_age >= W)
#endif

#define REPORT(i, h) (COUNTS(i, h) -> (IS_OWN(i, stored[h]) -> age[i] : age[h]) : W)

inline propose(has_long_lease) {
    is_long[last + 1] = has_long_lease; last++; writer[last] = leader; is_remembered[last] = 1; is_chosen = 0;
    stored[leader] = last; written[leader] = last; age[leader] = 0
}

inline restart(host) {
    age[host] = AT_START; leader = (leader == host -> NOBODY : leader);
    for (k : 0 .. LEDGERS) { is_remembered[k] = is_remembered[k] && writer[k] != host };
    k = 0
}

/* Voters g and h, and the candidate's own, promise its ballot. */
#define ELECT(i, g, h) \
    :: d_step { last < LEDGERS -> leader = i; heard_age = W; inherited_age = REPORT(i, i); \
        inherited_age = LEAST(inherited_age, REPORT(i, g)); inherited_age = LEAST(inherited_age, REPORT(i, h)); \
        k = MOST(stored[g], stored[h]); k = MOST(k, stored[i]); propose(is_long[k]); k = 0 }
/* Phase 1 leaves the candidate's last ledger at a voter, which acknowledges no leader by that. */
#define PREPARE(i, h) \
    :: d_step { written[i] > stored[h] -> stored[h] = written[i] }
/* A majority acknowledges a probe, which may follow a heartbeat of the owner. */
#define PROBE(g, h) \
    :: d_step { leader != NOBODY -> ACKNOWLEDGE(g); ACKNOWLEDGE(h); age[leader] = 0; is_chosen = 1 } \
    :: d_step { leader != NOBODY && is_long[last] -> ACKNOWLEDGE(g); ACKNOWLEDGE(h); age[leader] = 0; is_chosen = 1; \
        heard_age = 0; lease = W }
#define VOTER(h) \
    :: d_step { leader != NOBODY -> ACKNOWLEDGE(h) } \
    :: d_step { restart(h) } \
    PREPARE(0, h) PREPARE(1, h) PREPARE(NAMESAKE, h)

active proctype World() {
    byte k;
end:
    do
    :: d_step { OLDER(age[0]); OLDER(age[1]); OLDER(age[2]); OLDER(age[NAMESAKE]); OLDER(inherited_age); OLDER(heard_age);
        lease = (lease > 0 -> lease - 1 : 0) }
    ELECT(0, 0, 1) ELECT(0, 0, 2) ELECT(1, 1, 0) ELECT(1, 1, 2) ELECT(NAMESAKE, 1, 2)
    PROBE(0, 1) PROBE(0, 2) PROBE(1, 2) VOTER(0) VOTER(1) VOTER(2)
    :: d_step { restart(NAMESAKE) }

    /* The record is made at any time. It may go whenever the lease has ended or was replaced (long_lease.pml). */
    :: d_step { leader != NOBODY && is_chosen && last < LEDGERS -> lease = (is_long[last] -> 0 : lease);
        propose(!is_long[last]) }
    :: d_step { leader != NOBODY && is_chosen && inherited_age >= W && SILENT -> assert(lease == 0) }
    od
}
