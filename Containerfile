# The tools for scripts/quickstart, scripts/test and scripts/package/build. See "Use a container" in CONTRIBUTING.md.
# The images of the daemons are built by scripts/package/image instead.
ARG RUST_IMAGE=docker.io/library/rust:1.100-bookworm
ARG MICROMAMBA_IMAGE=docker.io/mambaorg/micromamba:2.3.2

FROM ${MICROMAMBA_IMAGE} AS micromamba

FROM ${RUST_IMAGE}
COPY --from=micromamba /bin/micromamba /usr/local/bin/
RUN (cargo fmt --version && cargo clippy --version) || rustup component add rustfmt clippy

COPY Cargo.toml .python-version /opt/prepare/
COPY scripts/prepare scripts/toolchains /opt/prepare/scripts/
RUN programs="$(HDFS_HA_QUORUM_CACHE=/opt /opt/prepare/scripts/toolchains)" && ln -s "$programs"/* /usr/local/bin/
RUN /opt/prepare/scripts/prepare && apt-get install -y -qq --no-install-recommends tini && apt-get clean

# The mounted clone belongs to another user.
RUN git config --system --add safe.directory '*'
# Downloads and build results stay in a volume, separate from those of the host.
ENV CARGO_HOME=/cache/cargo CARGO_TARGET_DIR=/cache/target XDG_CACHE_HOME=/cache MAVEN_OPTS=-Dmaven.repo.local=/cache/maven
WORKDIR /src
# The tests wait for killed daemons to disappear, so an init process must reap orphans.
ENTRYPOINT ["tini", "--"]
CMD ["bash"]
