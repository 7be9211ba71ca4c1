# Shared by the scripts that run Sundog's programs from a checkout.
top=$(cd "$(dirname "$0")/.." && pwd)
python="$top/.venv/bin/python"

wants_help() {
    local word
    for word; do
        case $word in
        --) break ;;
        -h | --help) return 0 ;;
        esac
    done
    return 1
}

# An interrupted bin/bootstrap leaves a venv without Sundog.
has_venv() {
    [ -x "$top/.venv/bin/sundog" ]
}

# Create the venv at the first use. A request for help installs nothing, and gets the output of the script's `usage`.
prepare_venv() {
    has_venv && return
    if wants_help "$@"; then
        usage
        printf '\nThe first command creates .venv, as "bin/bootstrap python" does. After that, --help says more.\n'
        exit 0
    fi
    "$top/bin/bootstrap" python || exit
}
