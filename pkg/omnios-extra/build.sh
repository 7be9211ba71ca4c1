#!/usr/bin/bash
# A recipe for build/sundog in omnios-extra. UNTESTED: it has never been run. See docs/developer/releasing.md.

. ../../lib/build.sh

PROG=sundog
VER=0.8.0
PKG=service/high-availability/sundog
SUMMARY="Sundog high availability"
DESC="Failover groups of IP addresses, ZFS pools, zones and services between hosts"

BUILD_DEPENDS_IPS="developer/versioning/git"

: "${SUNDOG_GIT:?set it to the URL of the git repository of Sundog}"

# The package's version counts the commits, so a source archive or a shallow clone will not do.
clone_source() {
    logmsg "Cloning $PROG $VER"
    logcmd mkdir -p "$TMPDIR"
    logcmd rm -rf "$TMPDIR/$PROG"
    logcmd git clone --branch "v$VER" "$SUNDOG_GIT" "$TMPDIR/$PROG" || logerr "Cannot clone $SUNDOG_GIT"
}

build() {
    logmsg "Building $PROG"
    logcmd "$TMPDIR/$PROG/pkg/build" || logerr "pkg/build failed"
}

# Sundog's own manifests have the facets and actuators, which a manifest generated from the files would lack.
make_package() {
    typeset out=$TMPDIR/$PROG/build/pkg manifest
    for manifest in "$TMPDIR/$PROG/pkg/state.p5m" "$out"/*.p5m; do
        logmsg "Publishing ${manifest##*/} to $PKGSRVR"
        logcmd pkgsend publish -s "$PKGSRVR" -d "$out/proto" "$manifest" || logerr "Cannot publish $manifest"
    done
}

init
clone_source
build
make_package
clean_up
