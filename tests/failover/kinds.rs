use system_tests::hadoop::FailoverControllerKind::{self, Java, Rust};

/// Returns the controller kinds for a cluster in which nn1 and nn2 both run `zkfc-rs`.
pub(crate) fn rust() -> [FailoverControllerKind; 2] {
    [or_java(Rust); 2]
}

/// Returns `kind`, unless `FAILOVER_KINDS=java` asks for Java everywhere.
pub(crate) fn or_java(kind: FailoverControllerKind) -> FailoverControllerKind {
    match std::env::var("FAILOVER_KINDS").as_deref() {
        Ok("java") => Java,
        Ok(other) => panic!("FAILOVER_KINDS={other}: only java is known"),
        Err(_) => kind,
    }
}
