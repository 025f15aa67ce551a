"""What TLS between managers costs: handshakes and bytes alone (bench_tls.c), and commits with it and without (raw.c).

The commits are those of `commit --raw`, alternately on plain links and on encrypted ones, so that other load on the
machine affects both. CPU time is the leader's.
"""
import common

ROUNDS = common.size(5, 1)
SECONDS = common.size(4, 0.05)
CALLS = common.size(4000, 4)


def run(rounds):
    alone, commits = [], {"plain": [], "tls": []}
    for _ in range(rounds or ROUNDS):
        alone.append(common.lines([common.TLS, common.size(1, 0.01)], 30))
        for links, found in commits.items():
            with common.scratch("raw") as path:
                found.append(common.lines([common.RAW, path, SECONDS, CALLS, links], 60))
    figures = common.medians(alone, alone[0])
    for links, found in commits.items():
        named = common.medians(found, found[0])
        figures |= {f"{links}_commit_{name.removeprefix('raw_')}": value for name, value in named.items()}
    figures["tls_commit_ratio"] = round(common.ratio(figures["tls_commit_per_s"], figures["plain_commit_per_s"]), 2)
    return figures
