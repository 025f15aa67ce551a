# The kernel of a virtual machine, for the scripts in this directory. They define $kept, $work and die, and get $kernel and
# $version.
# shellcheck shell=bash disable=SC2154

# Unpack the newest kernel that a root's apt knows. Installing it would make this machine boot it.
fetch_kernel() { # root
    local package apt=(-o "Dir=$1")
    package=$(apt-cache "${apt[@]}" depends linux-image-cloud-amd64 | awk '$1 == "Depends:" && !found { print $2; found = 1 }')
    [[ -n $package ]] || die "no apt source of $1 has linux-image-cloud-amd64"
    version=${package#linux-image-}
    kernel=$kept/$version
    [[ -e $kernel/usr/lib/modules/$version/modules.dep ]] && return
    rm -rf "$kernel"
    mkdir -p "$kernel/usr"
    (cd "$kernel" && apt-get "${apt[@]}" -qq -o APT::Sandbox::User=root download "$package" && dpkg-deb -x ./*.deb . && rm ./*.deb)
    [[ ! -e $kernel/lib ]] || mv "$kernel/lib" "$kernel/usr/lib"
    depmod -b "$kernel/usr" "$version"
}

# Prepare the packages that are already unpacked in $kernel. Newer ones have the image beside the modules.
adopt_kernel() {
    [[ ! -e $kernel/lib ]] || mv "$kernel/lib" "$kernel/usr/lib"
    version=$(ls "$kernel/usr/lib/modules") || die "$kernel has no kernel"
    [[ -e $kernel/boot/vmlinuz-$version ]] || install -D "$kernel/usr/lib/modules/$version/vmlinuz" "$kernel/boot/vmlinuz-$version"
    depmod -b "$kernel/usr" "$version"
}

# Build an initrd with busybox, which loads these modules and then runs the commands.
pack_initrd() { # commands module...
    local tree=$work/initrd commands=$1 file
    shift
    mkdir -p "$tree"/{bin,dev,proc,root}
    for file in $(command -v busybox) $(ldd "$(command -v busybox)" 2>/dev/null | grep -o '/[^ ]*'); do
        install -D "$file" "$tree/$file"
    done
    {
        printf '#!%s sh\n' "$(command -v busybox)"
        modprobe -d "$kernel/usr" -S "$version" --show-depends -a virtio_pci "$@" |
            awk -v from="$kernel" '$1 == "insmod" && !seen[$2]++ { print "busybox insmod", substr($2, length(from) + 1) }'
        printf '%s\n' "$commands"
    } >"$tree/init"
    sed -n 's|^busybox insmod ||p' "$tree/init" | while read -r file; do
        install -D "$kernel$file" "$tree$file"
    done
    chmod +x "$tree/init"
    (cd "$tree" && find . | busybox cpio -o -H newc 2>/dev/null) >"$work/initrd.img"
}

# Build an initrd with just enough to mount the guest's root.
make_initrd() { # type device module...
    pack_initrd "busybox mount -t devtmpfs dev /dev
busybox mount -t $1 $2 /root
exec busybox switch_root /root /sbin/init" "${@:3}"
}
