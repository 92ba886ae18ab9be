/// Describes an error in one human-readable line.
pub fn reason(error: &ClientError) -> String {
    match error {
        _ if error.is_ticket_late() => {
            "the request for a Kerberos ticket has timed out; check the KDC and reverse DNS"
                .to_owned()
        }
        ClientError::Remote(remote) => {
            let message = remote.exception.message.lines().next().unwrap_or_default();
            format!("{}: {message}", remote.exception.simple_name())
        }
        ClientError::Connect { source, .. } => {
            format!("cannot connect: {}", without_error_codes(&source.to_string()))
        }
        ClientError::Timeout { after, .. } => format!("no response within {after:?}"),
        other => other.to_string().lines().next().unwrap_or_default().to_owned(),
    }
}

/// Whether the server lacks the called method. Some methods exist only in this project's daemons or
/// in newer Hadoop releases.
pub fn is_unknown_method(error: &ClientError) -> bool {
    matches!(error, ClientError::Remote(remote) if remote.exception.class == RPC_NO_SUCH_METHOD)
}
