# Checks and a bare Debian root for the tests in this directory. They set `project`, `suite` and `root`.
# shellcheck shell=bash disable=SC2154

TIMEOUT_S=$(awk -v times="${CAIS_PATIENCE:-1}" 'BEGIN { printf "%d", 60 * times }')

step() { printf '\n== %s (after %d s)\n' "$*" "$SECONDS"; }

fail() {
    printf 'failed: %s\n' "$*" >&2
    exit 1
}

same() { [[ $2 == "$3" ]] || fail "$1: expected \"$2\", and found \"$3\""; }

wait_until() { # what command...
    local until=$((SECONDS + TIMEOUT_S))
    until "${@:2}"; do
        ((SECONDS < until)) || fail "not within $TIMEOUT_S s: $1"
        sleep 0.2
    done
}

skip() {
    printf 'skipped: %s\n' "$*"
    exit 77
}

need_roots() {
    [[ $(id -u) == 0 ]] || skip "only root can make a root"
    command -v mmdebstrap >/dev/null || skip "mmdebstrap is not installed (deploy/install-deps)"
    unshare --mount --pid --fork true || skip "this machine lets nobody mount anything"
}

debian_uri() { # prints this machine's Debian mirror
    # shellcheck disable=SC2016 # $(...) is apt's own notation here
    apt-get indextargets --format '$(REPO_URI) $(LABEL)' 'Created-By: Packages' |
        awk '$2 == "Debian" && NF == 2 && !found { print $1; found = 1 }'
}

make_root() {
    rm -rf "$root"
    mkdir -p "$root"
    mmdebstrap --quiet --mode=root --variant=apt "$suite" "$root" "$(debian_uri)" ||
        skip "Debian's $suite cannot be had from where this machine has its packages"
    cp /etc/resolv.conf "$root/etc/resolv.conf"
}

copy_source() {
    mkdir -p "$root/cais"
    git -C "$project" ls-files -z --cached --others --exclude-standard |
        tar -C "$project" --null --files-from=- -c | tar -x -C "$root/cais"
}

BARE=(/usr/bin/env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin)

# Run a shell command in the root. Mounts and processes are in namespaces that end with it.
inside() { # line [option of unshare...]
    local line=$1
    shift
    # shellcheck disable=SC2016 # They are the inner shell's.
    unshare --mount --pid --fork --kill-child "$@" bash -euc '
        ip link set lo up
        mount --bind "$1" "$1"
        mount -t proc proc "$1/proc"
        mount --rbind /dev "$1/dev"
        mount --make-rslave "$1/dev"
        exec chroot "$@"
    ' inside "$root" "${BARE[@]}" bash -euc "$line"
}
