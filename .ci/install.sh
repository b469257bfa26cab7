# Functions of .ci/run that install the programs which a stage needs.
export PATH=$PATH:/usr/sbin

# install_packages COMMAND_OR_FILE:DEBIAN_PACKAGE...: installs the packages whose command or file is missing.
install_packages() {
  local entry missing=()
  for entry in "$@"; do
    command -v "${entry%:*}" >/dev/null || compgen -G "${entry%:*}" >/dev/null || missing+=("${entry#*:}")
  done
  [ "${#missing[@]}" -gt 0 ] || return 0
  { apt-get update -q && apt-get install -qy --no-install-recommends "${missing[@]}"; } >/dev/null \
    || echo "Could not install: ${missing[*]}"
}

# install_optional COMMAND CONDA_PACKAGE: installs a program that Debian lacks, or reports that its check is skipped.
install_optional() {
  PATH=$PATH:/opt/$2/bin
  command -v "$1" >/dev/null || micromamba create -y -p "/opt/$2" -c conda-forge "$2" >/dev/null 2>&1 \
    || { echo "Skipping the check that needs $1. Install it, or micromamba."; return 1; }
}
