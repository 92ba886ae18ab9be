# `make verify` changes nothing. `make fix` rewrites.
.PHONY: verify format lint dependencies advisories workflows documentation crates parts packages models simulator seeds fix test fuzz model sim mutants footprint benches rocksdb

# Links this machine's RocksDB, if there is one: see `make rocksdb`.
CARGO = . scripts/env; cargo
# Always the same packages: others would have other features, and compile what is theirs once more.
CRATES = --workspace --exclude simulation

# All that needs no real Hadoop and no server; `scripts/test` runs the steps one by one.
verify: format lint documentation crates

format:
	cargo fmt --all --check

lint:
	$(CARGO) clippy --workspace --all-targets --all-features -- -D warnings
	$(CARGO) clippy --workspace --test '*' --all-features -- -D warnings
	scripts/lint-scripts

# Licences, sources and duplicate versions of the dependencies: see deny.toml.
dependencies:
	deny="$$(scripts/tool cargo-deny)" && "$$deny" --locked check licenses sources bans

# Known vulnerabilities of the dependencies. Needs the internet, so only the GitHub workflow runs it.
advisories:
	deny="$$(scripts/tool cargo-deny)" && "$$deny" --locked check advisories

workflows:
	actionlint="$$(scripts/tool actionlint)" && "$$actionlint"

documentation:
	export RUSTDOCFLAGS="-D warnings"; $(CARGO) doc --workspace --no-deps --quiet

crates:
	$(CARGO) test $(CRATES) --quiet
	$(CARGO) test $(CRATES) --test processes --quiet

# Parts of the daemons beside a real sshd and KDC, and the corpus of the fuzzers.
parts:
	$(CARGO) test $(CRATES) --test fence --test fuzz --test kerberos --quiet

packages:
	scripts/package/test

# The larger models of the quorum and of the election, and a simulation of many seeds.
models:
	$(CARGO) test $(CRATES) --lib --quiet -- --ignored model_tests::larger
simulator:
	$(CARGO) test --package simulation --test seeds --quiet --no-run
seeds:
	$(CARGO) test --package simulation --test seeds --quiet

fix:
	cargo fmt --all
	$(CARGO) clippy --workspace --all-targets --all-features --fix --allow-dirty --allow-staged

# Everything, real Hadoop included.
test:
	scripts/test all

# A decoder of bytes from outside: make fuzz TARGET=edits SECONDS=600. See `scripts/fuzz list`.
fuzz:
	scripts/fuzz $(TARGET) $(SECONDS)

# Both models in the largest bounds: minutes.
model:
	$(CARGO) test --package journalnode --package failover --lib -- --include-ignored --nocapture --test-threads=1 model_tests

# Switches on one known bug after the other: a test must fail for each.
mutants:
	scripts/mutants

# Simulations: `make sim SEEDS=10000`, or one seed with its trace: `make sim SEED=7`.
SEEDS ?= 1000
FIRST ?= 0
sim:
	$(CARGO) run --package simulation --bin sim -- \
	  $(if $(SEED),--seed $(SEED),--seeds $(SEEDS) --first $(FIRST))

# Memory and start-up time beside Java's, in one run.
footprint:
	scripts/footprint

# The engine, the scanner and the frames alone, without disk and network: five minutes with the build.
benches:
	$(CARGO) bench --package journalnode --package hadoop-ipc \
	  --bench acceptor --bench scanner --bench frames

# RocksDB's library, outside the target folders.
rocksdb:
	scripts/rocksdb
