# shellcheck shell=sh
# The start of a lab's scripts `terraform` and `tofu` (client_files.h). A remote backend holds the
# state of the real stack, which an apply in the lab would overwrite.

# Print a file on one line, without comments and white space.
squeezed() {
    awk '{
        line = $0
        while (line != "") {
            if (in_comment) {
                in_comment = !match(line, /\*\//)
                line = in_comment ? "" : substr(line, RSTART + 2)
            } else if (match(line, /^("([^"\\]|\\.)*"|[^"#\/]+)/)) {
                printf "%s", substr(line, 1, RLENGTH)
                line = substr(line, RLENGTH + 1)
            } else if (line ~ /^(#|\/\/)/) {
                line = ""
            } else {
                in_comment = line ~ /^\/\*/
                line = substr(line, 2 + in_comment)
            }
        }
    }' "$1" | tr -d ' \t\r'
}

# Print the types of the backends that a file of the configuration declares.
backends_in() {
    case $1 in
    *.json) pattern='"backend":\[?\{"[a-z0-9_]+"|"cloud":[[{]' ;;
    *) pattern='backend("[a-z0-9_]+"|local|remote|azurerm|consul|cos|gcs|http|kubernetes|oci|oss|pg|s3)\{|cloud\{' ;;
    esac
    squeezed "$1" | grep -E 'terraform(\{|":)' | grep -oE "$pattern" | sed 's/backend//' | tr -d '":[{'
}

# Override files come last, and the last one by name wins.
configured_backend() {
    for is_override in no yes; do
        for file in "$1"/*; do
            case $is_override,${file##*/} in
            yes,override.* | yes,*_override.*) ;;
            no,override.* | no,*_override.* | yes,*) continue ;;
            esac
            case $file in *.tf | *.tf.json | *.tofu | *.tofu.json) backends_in "$file" ;; esac
        done
    done | tail -n 1
}

# `init` records the backend, and would migrate its state.
recorded_backend() (
    cd -- "$1" && squeezed "${TF_DATA_DIR:-.terraform}/terraform.tfstate" |
        sed -n 's/.*"backend":{"type":"\([^"]*\)".*/\1/p'
) 2>/dev/null

refuse_remote_backend() {
    stack=.
    case $1 in -chdir=*) stack=${1#*=} && shift ;; esac
    case $1 in '' | -help | --help | -version | --version | -v | version | fmt | validate) return ;; esac
    for backend in $(configured_backend "$stack") $(recorded_backend "$stack"); do
        [ "$backend" != local ] || continue
        echo "A lab refuses the backend \"$backend\", which may hold your real state. Work on a copy" \
            "without .terraform, and add the override file: docs/guides/terraform-in-a-lab.md" >&2
        exit 1
    done
}

refuse_remote_backend "$@"
