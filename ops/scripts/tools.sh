#!/usr/bin/env bash
# Gets the tools of tests from Debian, and Kubernetes' from conda-forge. Prometheus is unpacked to bin/; the others are installed, and only with
# INSTALL_TOOLS=1. A test that lacks its tool says so itself, so a failure here stops nothing.
set -euo pipefail
command -v apt-get >/dev/null || exit 0
export DEBIAN_FRONTEND=noninteractive PATH=$PATH:$PWD/bin
apt() { apt-get -q -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 "$@"; }

missing=()
# need <package> <command that works if it is there…>
need() { "${@:2}" >/dev/null 2>&1 || missing+=("$1"); }
if [ -n "${INSTALL_TOOLS:-}" ]; then
  need chromium type chromium
  need debootstrap type debootstrap
  need iproute2 type ip
  need systemd-container type systemd-nspawn
  need docker.io type dockerd
  need docker-compose sh -c 'docker compose version || command -v docker-compose'
fi
if [ ${#missing[@]} -gt 0 ]; then
  apt update || true # the lists that it has may do
  apt install -y --no-install-recommends "${missing[@]}" || echo "SKIPPED: apt-get could not install ${missing[*]}"
fi

if [ -n "${INSTALL_TOOLS:-}" ] && [ ! -x build/kubernetes/bin/helm ] && command -v micromamba >/dev/null; then
  micromamba create -qy -p "$PWD/build/kubernetes" -c conda-forge kubernetes-helm=4.2 kubernetes-server=1.34 kubernetes-client=1.34 etcd ||
    echo "SKIPPED: micromamba could not install Helm and Kubernetes"
fi

if ! type promtool prometheus >/dev/null 2>&1; then
  dir=$(mktemp -d)
  trap 'rm -rf "$dir"' EXIT
  # A new machine has no list of packages yet.
  if (cd "$dir" && { apt download prometheus || { apt update && apt download prometheus; }; } && dpkg-deb -x prometheus_*.deb .); then
    mkdir -p bin
    cp "$dir/usr/bin/promtool" "$dir/usr/bin/prometheus" bin/
  fi
fi
