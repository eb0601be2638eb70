name: requeen
arch: ${ARCH}
version: ${VERSION}
section: admin
priority: optional
maintainer: The requeen authors
homepage: https://github.com/requeen/requeen
license: Apache-2.0
description: |
  Backup and disaster recovery for Docker Swarm, from a reviewed plan
  requeen compares what HCL files declare with a live swarm, prints an ordered plan
  of steps, and applies exactly that plan. It backs up managers, and brings a lost
  swarm back.
recommends:
  - ca-certificates
  - openssh-client
  - restic
overrides:
  rpm:
    recommends:
      - ca-certificates
      - openssh-clients
      - restic
contents:
  - src: dist/build/linux-${ARCH}/requeen
    dst: /usr/bin/requeen
    file_info: { mode: 0755 }
    expand: true
  - dst: /usr/lib/requeen
    type: dir
    file_info: { mode: 0755 }
  - src: dist/build/linux-${ARCH}/requeen-linux-* # for hosts of the other architecture
    dst: /usr/lib/requeen/
    file_info: { mode: 0755 }
    expand: true
  - src: dist/build/linux-${ARCH}/requeen-host-linux-*
    dst: /usr/lib/requeen/
    file_info: { mode: 0755 }
    expand: true
  - src: dist/build/share/man1/*.1.gz
    dst: /usr/share/man/man1/
  - src: dist/build/share/requeen.bash
    dst: /usr/share/bash-completion/completions/requeen
  - src: dist/build/share/requeen.fish
    dst: /usr/share/fish/vendor_completions.d/requeen.fish
  - src: dist/build/share/_requeen
    dst: /usr/share/zsh/vendor-completions/_requeen
    packager: deb
  - src: dist/build/share/_requeen
    dst: /usr/share/zsh/site-functions/_requeen
    packager: rpm
  - src: LICENSE
    dst: /usr/share/doc/requeen/copyright
    file_info: { mode: 0644 }
    packager: deb
  - src: LICENSE
    dst: /usr/share/licenses/requeen/LICENSE
    file_info: { mode: 0644 }
    packager: rpm
    type: license
