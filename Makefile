# `make verify` only checks the sources. `make fix` modifies them.
.PHONY: verify format lint dependencies advisories workflows playbooks documentation compile crates each-crate parts reloads packages models seeds fix test fuzz model sim mutants rocksdb

# Links against the cached RocksDB library, if there is one. See `make rocksdb`.
CARGO = . scripts/env; cargo
# Always select the same packages. A different selection enables different features, which recompiles dependencies.
CRATES = --workspace --exclude simulation

# All checks that need neither Hadoop nor a server. `scripts/test all lint` includes them.
verify: format lint documentation crates

format:
	cargo fmt --all --check

lint:
	$(CARGO) clippy --workspace --all-targets --all-features -- -D warnings
	$(CARGO) clippy --workspace --test '*' --all-features -- -D warnings
	scripts/lib/lint-scripts

# Checks the dependencies' licences, sources and duplicate versions. See deny.toml.
dependencies:
	deny="$$(scripts/lib/tool cargo-deny)" && "$$deny" --locked check licenses sources bans

# Checks the dependencies for known vulnerabilities. This needs internet access, so only the GitHub workflow runs it.
advisories:
	deny="$$(scripts/lib/tool cargo-deny)" && "$$deny" --locked check advisories

workflows:
	actionlint="$$(scripts/lib/tool actionlint)" && "$$actionlint"

# Lints the Ansible collection, and checks that it can be installed and has the version in Cargo.toml.
playbooks:
	lint="$$(scripts/lib/tool ansible-lint)" && cd scripts/ansible && LC_ALL=C.UTF-8 PATH="$${lint%/*}:$$PATH" "$$lint" -q </dev/null
	scripts/deployment/test-ansible galaxy

documentation:
	export RUSTDOCFLAGS="-D warnings"; $(CARGO) doc --workspace --no-deps --quiet
	$(CARGO) test $(CRATES) --doc --quiet

# Compiles the crates' tests and the test targets that match TESTS. A single build keeps all cores busy.
TESTS ?= *
compile:
	$(CARGO) test $(CRATES) --no-run --quiet --lib --bins --test '$(TESTS)'

crates:
	$(CARGO) test $(CRATES) --tests --quiet

# Checks that `cargo test -p CRATE` compiles. In a workspace build, one crate can enable a feature that another lacks.
each-crate:
	for crate in hadoop-proto hadoop-process hadoop-conf hadoop-security hadoop-ipc hadoop-peers hadoop-health gss-credentials shared-heaps journalnode-log journalnode-client journalnode-backup journalnode-changes journalnode failover journalnode-test-support; do \
	  $(CARGO) check --package $$crate --all-targets --quiet || exit; \
	done

# Tests the journalnode process, tests components against a real sshd and KDC, and replays the fuzzing corpus.
# Also runs the crates' tests that `cargo test` ignores because they need root or a KDC.
parts:
	$(CARGO) test $(CRATES) --test processes --test fence --test fuzz --test kerberos --quiet
	$(CARGO) test $(CRATES) --lib --quiet -- --ignored lab:: namespaces::host_faults:: kdc_starts
	$(CARGO) test $(CRATES) --test rpc --quiet -- --ignored

# Reloads journalnode between the latest release and this build.
reloads:
	$(CARGO) test $(CRATES) --test processes --quiet -- --ignored handover::latest_release

packages:
	scripts/package/test

# The larger quorum and election models, and the tests of the simulations.
models:
	$(CARGO) test $(CRATES) --lib --quiet -- --ignored model_tests::larger
seeds:
	scripts/sim test

fix:
	cargo fmt --all
	$(CARGO) clippy --workspace --all-targets --all-features --fix --allow-dirty --allow-staged

# Runs all tests, including those against real Hadoop.
test:
	scripts/test all ops lint long sim packages

# Fuzzes a decoder of untrusted input: make fuzz TARGET=edits SECONDS=600. `scripts/fuzz list` shows the targets.
fuzz:
	scripts/fuzz $(TARGET) $(SECONDS)

# Checks all models, including those with the largest bounds.
model:
	$(CARGO) test $(CRATES) --lib -- --include-ignored --nocapture --test-threads=1 model_tests

# Mutation testing: enables one known bug at a time, and checks that a test fails for each.
mutants:
	scripts/mutants

# Runs the journal simulation: `make sim SEEDS=10000`, or `make sim SEED=7` for a single seed with its trace.
SEEDS ?= 1000
FIRST ?= 0
sim:
	scripts/sim journal $(if $(SEED),--seed $(SEED),--seeds $(SEEDS) --first $(FIRST))

# Installs the RocksDB library in the cache, outside the target directories.
rocksdb:
	scripts/rocksdb
