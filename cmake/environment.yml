# The compiler and the libraries for a system that lacks them. scripts/setup installs these into build/conda.
channels:
  - conda-forge
  - nodefaults
dependencies:
  - gcc=16
  - gxx=16
  - conda-gcc-specs
  - sysroot_linux-64=2.28  # the oldest glibc that the sources build with
  - binutils
  - cmake=4
  - ninja
  - pkg-config
  - ccache
  - capnproto=1
  - libprotobuf=7.35
  - rocksdb=10
  - openssl=3
  - asio=1.36
  - cli11=2.7
  - spdlog=1.17
  - nlohmann_json=3
  - libnghttp2
  - xxhash
  - zlib
  - libxcrypt
  - jemalloc
  - gtest
  - gmock
  # for scripts and tests
  - python=3.13
  - git
  - curl
  - procps-ng
  - util-linux
