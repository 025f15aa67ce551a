# A bare Debian that boots with systemd, for the scripts in this directory. They define $here, $kept, $work, $log, $package
# and die.
# shellcheck shell=bash disable=SC2154

# shellcheck source=tests/vm/kernel.sh
. "$here/kernel.sh"
# shellcheck source=tests/fresh/root.sh
. "$here/../fresh/root.sh"

apt_in() { # root words...; packages start nothing meanwhile
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$1/usr/sbin/policy-rc.d"
    DEBIAN_FRONTEND=noninteractive chroot "$1" apt-get -qq -y -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-unsafe-io \
        "${@:2}" >"$log" 2>&1 || die "$(tail "$log")"
    rm "$1/usr/sbin/policy-rc.d"
}

make_bare() { # suite; sets $bare, and fetches its kernel
    bare=$kept/$1
    if [[ ! -e $bare.done ]]; then
        rm -rf --one-file-system "$bare"
        mkdir -p "$bare"
        unshare --mount mmdebstrap --quiet --mode=root --variant=apt --include=systemd-sysv,udev,dbus,kmod,iproute2,ifupdown,apparmor \
            "$1" "$bare" "$(debian_uri)"
        apt_in "$bare" update
        touch "$bare.done"
    fi
    fetch_kernel "$bare"
}

# Copy the bare root, with the package's dependencies: emulated CPUs would unpack them for many minutes.
copy_with_dependencies() { # root
    local needs ready=$bare-dependencies
    needs=$(dpkg-deb --field "$package" Depends),$(dpkg-deb --field "$package" Recommends)
    if [[ ! $ready.done -nt $bare.done || $(<"$ready.done") != "$needs" ]]; then
        rm -rf --one-file-system "$ready" "$ready.done"
        cp -a "$bare" "$ready"
        # The guest has a kernel, so wireguard-tools need not bring one.
        printf 'Package: %s\nPin: version *\nPin-Priority: -1\n' 'linux-image-* wireguard-dkms' >"$ready/etc/apt/preferences.d/no-kernel"
        apt_in "$ready" satisfy "$needs"
        rm -rf "$ready"/var/lib/apt/lists/* "$ready"/var/cache/apt/{*.bin,archives/*.deb} # Reading the lists takes minutes, too.
        echo "$needs" >"$ready.done"
    fi
    cp -a "$ready" "$1"
}

# Create a guest's root, with the package in /root but not installed, and $work/initrd.img.
make_guest() { # root host-name
    copy_with_dependencies "$1"
    cp -al "$kernel/usr/lib/modules" "$1/usr/lib"
    cp "$package" "$1/root"
    echo "$2" >"$1/etc/hostname"
    tr -d - </proc/sys/kernel/random/uuid >"$1/etc/machine-id"
    make_initrd ext4 /dev/vda virtio_blk ext4 crc32c_generic
}
